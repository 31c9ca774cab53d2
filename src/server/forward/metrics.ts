// The metrics of forwarding on one node. As in Prometheus, `remote_name` is the name of the entry.
import { hourMs, secondMs } from '../../base/index.ts';
import { type EntryReport, type ForwardReport, outcomesOf } from '../../forward/index.ts';
import { byLabel, family, type MetricFamily, single } from '../common/metric-registry.ts';

export function forwardFamilies(
  entries: readonly EntryReport[],
  { gaps, queueBytes }: ForwardReport,
  nowMs: number,
): MetricFamily[] {
  const ofEach = (name: string, help: string, valueOf: (entry: EntryReport) => number): MetricFamily =>
    family(
      name,
      help,
      entries.map((entry) => [valueOf(entry), 'remote_name', entry.name]),
    );
  // A counter would not do: the gap of a crash is there from the start, so it would never be seen to increase.
  const recentGaps = gaps.filter(({ reason, notedMs }) => reason !== 'rejected' && nowMs - notedMs < hourMs);
  return [
    family(
      'timbala_forward_samples_total',
      'Samples that were read from the queue, by their outcome.',
      entries.flatMap(({ name, counts }) => byLabel('outcome', outcomesOf(counts), 'remote_name', name)),
    ),
    ofEach('timbala_forward_retries_total', 'Requests that failed, and are retried.', (entry) => entry.retriesCount),
    ofEach(
      'timbala_forward_delay_seconds',
      'How long the oldest unsent sample has waited.',
      (entry) => entry.delayMs / secondMs,
    ),
    ofEach(
      'timbala_forward_recent_gaps',
      'Time ranges whose samples may not have been sent, found in the last hour.',
      ({ name }) => recentGaps.filter(({ entry }) => entry === name).length,
    ),
    single('timbala_forward_queue_bytes', 'Size of the queue of samples to forward.', queueBytes),
  ];
}
