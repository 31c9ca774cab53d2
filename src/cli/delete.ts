// `timbala delete SELECTOR…`: shows what a delete would remove, asks, and deletes exactly that range.
import { count, timeText } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { askApi, tenantNode } from '../client/index.ts';
import { type ConfirmPorts, demandYes } from './confirm.ts';
import type { DeleteCommand } from './delete-arguments.ts';
import { demandCertainRange } from './time-option.ts';

type DeletePorts = ConfirmPorts & { readonly clock: Pick<Clock, 'nowMs'> };

/** The answer of /api/v1/admin/tsdb/delete_series/preview. */
interface Preview {
  readonly endMs: number;
  readonly rewrittenSelectors?: readonly string[];
  readonly sampledShare: number;
  readonly seriesCount: number;
  readonly seriesReadCount: number;
  readonly samplesCount: number;
  readonly metricsCount: number;
  readonly metrics: readonly { readonly metric: string; readonly seriesCount: number }[];
  readonly series: readonly Readonly<Record<string, string>>[];
}

const path = 'admin/tsdb/delete_series';
const seriesText = (seriesCount: number): string => `${seriesCount.toLocaleString('en')} series`;

/** Throws COMMAND_INVALID, CLUSTER_NOT_REACHED, TENANT_REFUSED, and the errors of the node. */
export async function runDeleteCommand(command: DeleteCommand, ports: DeletePorts): Promise<void> {
  const { selectors, startMs, endMs, isConfirmed, isDryRun } = command;
  demandCertainRange(command.options, ports.clock.nowMs());
  const node = await tenantNode(command);
  const form = new URLSearchParams(selectors.map((selector): [string, string] => ['match[]', selector]));
  if (startMs !== undefined) form.set('start', new Date(startMs).toISOString());
  if (endMs !== undefined) form.set('end', new Date(endMs).toISOString());
  // A preview that lacks series would show less than the delete removes.
  const preview = await askApi<Preview>(node, `${path}/preview?partial_response=false`, form);
  const range = `from ${startMs === undefined ? 'the oldest sample' : timeText(startMs)} to ${timeText(preview.endMs)}`;
  if (preview.seriesCount === 0) return ports.print(`No series matches ${range}. Nothing was deleted.\n`);
  ports.print(previewText(preview, range));
  if (isDryRun) return ports.print('Nothing was deleted.\n');
  if (!isConfirmed) await demandYes(ports, 'delete these samples permanently', 'nothing was deleted');
  // Samples that have arrived during the question were not shown.
  form.set('end', new Date(preview.endMs).toISOString());
  await askApi(node, path, form, 'admin');
  ports.print('Deleted.\n');
}

function previewText(preview: Preview, range: string): string {
  const { sampledShare, seriesCount, seriesReadCount, samplesCount, metricsCount, metrics, series } = preview;
  const about = (isEstimate: boolean): string => (isEstimate ? 'about ' : '');
  const samples = about(seriesReadCount < seriesCount) + count(samplesCount, 'sample');
  const more = (hiddenCount: number): string[] =>
    hiddenCount > 0 ? [`  and ${hiddenCount.toLocaleString('en')} more`] : [];
  const lines = [
    `This would delete ${samples} of ${about(sampledShare < 1)}${seriesText(seriesCount)}, ${range}.`,
    ...(preview.rewrittenSelectors ?? []).map(
      (selector) => `A prometheus_replica without a last number stands for all servers that add one: ${selector}`,
    ),
    'Metrics:',
    ...metrics.map(({ metric, seriesCount: own }) => `  ${metric}: ${seriesText(own)}`),
    ...more(metricsCount - metrics.length),
    'Series:',
    ...series.map((labels) => `  ${Labels.of(Object.entries(labels))}`),
    ...more(seriesCount - series.length),
  ];
  // Names come from senders, and must not move the cursor of the terminal.
  return lines.map((line) => `${line.replaceAll(/\p{Cc}/gu, ' ')}\n`).join('');
}
