// The store by time windows, the newest first. Old windows are longer: what a day takes is comparable, and has the bars.
import { zone } from '../../base/settings.ts';
import { shortNumber } from '../../base/numbers.ts';
import { roughSpan } from '../../base/spans.ts';
import { formatTime } from '../../base/time.ts';
import { type Column, Table } from '../../parts/table.tsx';
import type { ShownWindow } from '../../../src/api/status-pages.ts';

const dayMs = 86_400_000;

/** The newest window is not over: what counts is the time that its samples cover. */
const perDay = ({ minTimeMs, maxTimeMs, sizeBytes }: ShownWindow): number =>
  (sizeBytes * dayMs) / Math.max(maxTimeMs - minTimeMs, 3_600_000);
const perSample = ({ sizeBytes, samplesCount }: ShownWindow): number => sizeBytes / samplesCount;

export function WindowTable({ windows, nowMs }: { readonly windows: readonly ShownWindow[]; readonly nowMs: number }) {
  const most = Math.max(...windows.map(perDay));
  const inBucket: Column<ShownWindow> = {
    title: 'In the bucket',
    cell: ({ bucketBytes }) => (bucketBytes > 0 ? shortNumber(bucketBytes, 'bytes', 3) : '–'),
    compare: (a, b) => a.bucketBytes - b.bucketBytes,
    isNumber: true,
  };
  const columns: Column<ShownWindow>[] = [
    {
      title: 'From',
      cell: ({ startMs }) => <time>{formatTime(startMs, zone.value).slice(0, 16)}</time>,
      compare: (a, b) => a.startMs - b.startMs,
    },
    { title: 'Length', cell: ({ startMs, endMs }) => roughSpan(endMs - startMs), isExtra: true },
    { title: 'Age', cell: ({ startMs }) => roughSpan(nowMs - startMs), isExtra: true },
    {
      title: 'Size',
      cell: ({ sizeBytes }) => shortNumber(sizeBytes, 'bytes', 3),
      compare: (a, b) => a.sizeBytes - b.sizeBytes,
      isNumber: true,
    },
    ...(windows.some(({ bucketBytes }) => bucketBytes > 0) ? [inBucket] : []),
    {
      title: 'Per day',
      cell: (window) => (
        <span class="storage-per-day">
          <span class="storage-per-day-bar" style={{ width: `${(100 * perDay(window)) / most}%` }} aria-hidden="true" />
          {shortNumber(perDay(window), 'bytes', 3)}
        </span>
      ),
      compare: (a, b) => perDay(a) - perDay(b),
      isNumber: true,
    },
    {
      title: 'Samples',
      cell: ({ samplesCount }) => shortNumber(samplesCount, '', 3),
      compare: (a, b) => a.samplesCount - b.samplesCount,
      isNumber: true,
      isExtra: true,
    },
    {
      title: 'Bytes per sample',
      cell: (window) => shortNumber(perSample(window), '', 3),
      compare: (a, b) => perSample(a) - perSample(b),
      isNumber: true,
      isExtra: true,
    },
    { title: 'Data files', cell: ({ partsCount }) => partsCount.toLocaleString('en'), isNumber: true, isExtra: true },
  ];
  return (
    <Table
      label="Disk by time window"
      columns={columns}
      rows={[...windows].reverse()}
      rowKey={({ startMs, endMs }) => `${startMs} ${endMs}`}
    />
  );
}
