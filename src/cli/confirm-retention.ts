// Before `limits` is set: shows what new or shorter entries of retention would hide, and asks.
import { count, dayText, minuteText } from '../base/index.ts';
import { limitsName } from '../documents/index.ts';
import { formatDuration } from '../promql/numbers/index.ts';
import type { RetentionPreview, ShownHiding } from '../server/index.ts';
import { askApi, type AskedNode } from '../client/index.ts';
import { readStoredLimits, voidEntriesOf } from '../limits/index.ts';
import { type ConfirmPorts, demandYes } from './confirm.ts';

/** The entries that are new or shorter. Throws LIMITS_INVALID. */
async function hidingsOf(node: AskedNode, text: string): Promise<readonly ShownHiding[]> {
  const trial = { documents: [{ name: limitsName, text }], isTrial: true };
  return (await askApi<{ hides?: readonly ShownHiding[] }>(node, 'documents', trial, 'admin')).hides ?? [];
}

function previewOf(node: AskedNode, { tenant, match, hiddenBeforeMs }: ShownHiding): Promise<RetentionPreview> {
  const asked = new URLSearchParams({
    match,
    tenant: tenant ?? '',
    before: `${hiddenBeforeMs / 1000}`,
    partial_response: 'false',
  });
  return askApi(node, 'admin/retention/preview', asked);
}

/** A node refuses to review entries that never apply, but a backup of an earlier release may have some. They hide nothing. */
function withoutVoidEntries(text: string): string {
  type Scope = { retention: unknown[]; tenants: Record<string, Scope> };
  const { limits, content } = readStoredLimits(text, limitsName);
  const copy = structuredClone(content) as Scope;
  for (const { tenant, index } of voidEntriesOf(limits).reverse())
    (tenant === undefined ? copy : copy.tenants[tenant])?.retention.splice(index, 1);
  return JSON.stringify(copy);
}

/**
 * Whether these limits would hide a stored sample at `nowMs`. A node counts ages from its newest sample, which after a restore may be old.
 * The first write would end that.
 */
export async function wouldHide(node: AskedNode, text: string, nowMs: number): Promise<boolean> {
  for (const entry of await hidingsOf(node, withoutVoidEntries(text))) {
    const hiddenBeforeMs = Math.max(entry.hiddenBeforeMs, nowMs - entry.keepMs);
    if ((await previewOf(node, { ...entry, hiddenBeforeMs })).firstDayMs !== null) return true;
  }
  return false;
}

async function describe(node: AskedNode, hiding: ShownHiding): Promise<string> {
  const { tenant, match, keepMs, hiddenBeforeMs } = hiding;
  const preview = await previewOf(node, hiding);
  const { sampledShare, seriesCount, metricsCount, metrics, firstDayMs } = preview;
  const entry = `${match || 'all series'}${tenant === null ? '' : ` of the tenant ${tenant}`}, kept for ${formatDuration(keepMs)}`;
  if (firstDayMs === null) return `${entry}: hides nothing yet.\n`;
  const series = `${sampledShare < 1 ? 'about ' : ''}${seriesCount.toLocaleString('en')} series of ${count(metricsCount, 'metric')}`;
  const rows = metrics.map((each) => `  ${each.seriesCount.toLocaleString('en').padStart(10)}  ${each.metric}\n`);
  const range = `from ${dayText(firstDayMs)} to ${minuteText(hiddenBeforeMs)}`;
  return `${entry}: hides the samples of ${series}, ${range}.\n${rows.join('')}`;
}

/** Throws COMMAND_INVALID unless the user agrees, and the errors of the node. */
export async function confirmRetention(
  node: AskedNode,
  text: string,
  isConfirmed: boolean,
  ports: ConfirmPorts,
): Promise<void> {
  const { print } = ports;
  const hides = await hidingsOf(node, text);
  if (hides.length === 0) return;
  for (const entry of hides) print(await describe(node, entry));
  print(
    'Hidden samples come back if you remove or lengthen their entry within a day. After that they are deleted permanently.\n',
  );
  if (!isConfirmed) await demandYes(ports, 'apply this retention', 'nothing was changed');
}
