// The metrics of each thread of a node.
import type { ThreadUsage } from '../../ports/index.ts';
import type { MetricFamily } from './registry.ts';

type Row = readonly [name: string, help: string, valueOf: (thread: ThreadUsage) => number | undefined];

const rows: readonly Row[] = [
  ['timbala_thread_cpu_seconds_total', 'CPU time of a thread.', ({ cpuSeconds }) => cpuSeconds],
  ['timbala_thread_heap_bytes', 'JavaScript heap that a thread uses.', ({ running }) => running?.heapBytes],
  [
    'timbala_thread_heap_limit_bytes',
    'The most JavaScript heap that a thread may use.',
    ({ running }) => running?.heapBytesMax,
  ],
  [
    'timbala_thread_event_loop_delay_seconds',
    'The longest time that new work has waited for a thread, of the last 30 to 60 seconds.',
    ({ running }) => running?.delaySeconds,
  ],
];

export function threadFamilies(threads: readonly ThreadUsage[]): MetricFamily[] {
  return rows.map(([name, help, valueOf]) => ({
    name,
    help,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: threads.flatMap((thread) => {
      const value = valueOf(thread);
      const labels = ['thread', thread.role, 'number', String(thread.number)];
      return value === undefined ? [] : { suffix: '', labels, value };
    }),
  }));
}
