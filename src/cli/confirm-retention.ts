// `timbala config set limits`: shows what new or shorter entries of retention would hide, and asks.
import { TimbalaError } from '../base/index.ts';
import { limitsName } from '../documents/index.ts';
import { formatDuration } from '../promql/numbers/index.ts';
import type { RetentionPreview, ShownHiding } from '../server/index.ts';
import { askApi } from './ask-api.ts';
import type { AskedNode } from './asked-node.ts';
import { count } from './progress.ts';

export interface ConfirmPorts {
  readonly print: (text: string) => void;
  /** Resolves with the line that is typed. Undefined: there is no terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
}

const timeText = (timeMs: number, length: number): string =>
  new Date(timeMs).toISOString().slice(0, length).replace('T', ' ');

async function describe(node: AskedNode, { tenant, match, keepMs, hiddenBeforeMs }: ShownHiding): Promise<string> {
  const asked = new URLSearchParams({
    match,
    tenant: tenant ?? '',
    before: `${hiddenBeforeMs / 1000}`,
    partial_response: 'false',
  });
  const preview = await askApi<RetentionPreview>(node, 'admin/retention/preview', asked);
  const { sampledShare, seriesCount, metricsCount, metrics, firstDayMs } = preview;
  const entry = `${match || 'all series'}${tenant === null ? '' : ` of the tenant ${tenant}`}, kept for ${formatDuration(keepMs)}`;
  if (firstDayMs === null) return `${entry}: hides nothing yet.\n`;
  const series = `${sampledShare < 1 ? 'about ' : ''}${seriesCount.toLocaleString('en')} series of ${count(metricsCount, 'metric')}`;
  const rows = metrics.map((each) => `  ${each.seriesCount.toLocaleString('en').padStart(10)}  ${each.metric}\n`);
  const range = `from ${timeText(firstDayMs, 10)} to ${timeText(hiddenBeforeMs, 16)} UTC`;
  return `${entry}: hides the samples of ${series}, ${range}.\n${rows.join('')}`;
}

/** Throws COMMAND_INVALID unless the user agrees, and the errors of the node. */
export async function confirmRetention(
  node: AskedNode,
  text: string,
  isConfirmed: boolean,
  { print, ask }: ConfirmPorts,
): Promise<void> {
  const trial = { documents: [{ name: limitsName, text }], isTrial: true };
  const { hides = [] } = await askApi<{ hides?: readonly ShownHiding[] }>(node, 'documents', trial, 'admin');
  if (hides.length === 0) return;
  for (const entry of hides) print(await describe(node, entry));
  print(
    'Hidden samples come back if you remove or lengthen their entry within a day. After that they are removed for ever.\n',
  );
  if (isConfirmed) return;
  if (!ask) throw new TimbalaError('COMMAND_INVALID', 'nothing was changed; add --yes to apply this retention');
  if (!/^y(?:es)?$/i.test((await ask('Apply this retention? [y/N] ')).trim()))
    throw new TimbalaError('COMMAND_INVALID', 'nothing was changed');
}
