// The metrics of each thread of a node.
import type { ThreadUsage } from '../../ports/index.ts';
import { familiesOf, type MetricFamily, type MetricRow } from '../common/metric-registry.ts';

const rows: readonly MetricRow<ThreadUsage>[] = [
  ['timbala_thread_cpu_seconds_total', 'CPU time of a thread.', ({ cpuSeconds }) => cpuSeconds],
  ['timbala_thread_heap_bytes', 'JavaScript heap that a thread uses.', ({ running }) => running?.heapBytes],
  [
    'timbala_thread_heap_limit_bytes',
    'The most JavaScript heap that a thread may use.',
    ({ running }) => running?.heapBytesMax,
  ],
  [
    'timbala_thread_event_loop_delay_seconds',
    'Longest event loop delay of a thread in the last 30 to 60 seconds.',
    ({ running }) => running?.delaySeconds,
  ],
];

export const threadFamilies = (threads: readonly ThreadUsage[]): MetricFamily[] =>
  familiesOf(rows, threads, ({ role, number }) => ['thread', role, 'number', String(number)]);
