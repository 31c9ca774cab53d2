// The exemplars of a graph as a table, for the keyboard, and to find the largest.
import { useMemo } from 'preact/hooks';
import { shortNumber } from '../../base/numbers.ts';
import { selectorOf } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { formatTime } from '../../base/time.ts';
import { Fold } from '../fold.tsx';
import type { Exemplar } from '../graph/exemplars.ts';
import { SeriesName } from '../series-name.tsx';
import { type Column, Table } from '../table.tsx';
import { countOf } from './result.tsx';

type Row = Exemplar & { readonly key: number };

const columns: readonly Column<Row>[] = [
  {
    title: 'Value',
    cell: ({ value }) => shortNumber(value, '', 6),
    compare: (a, b) => a.value - b.value,
    isNumber: true,
  },
  {
    title: 'Time',
    cell: ({ timeS }) => formatTime(timeS * 1000, zone.value),
    compare: (a, b) => a.timeS - b.timeS,
  },
  { title: 'Labels', cell: ({ labels }) => <bdi class="series-name">{selectorOf(labels)}</bdi> },
  { title: 'Series', cell: ({ series }) => <SeriesName labels={series} />, isExtra: true },
];

export default function ExemplarList({ exemplars }: { readonly exemplars: readonly Exemplar[] }) {
  const rows = useMemo(
    () => exemplars.map((each, key) => ({ ...each, key })).sort((a, b) => b.value - a.value),
    [exemplars],
  );
  if (rows.length === 0) return <p class="quiet-text">These series have no exemplars in this range.</p>;
  return (
    <Fold summary={`◆ ${countOf(rows.length, 'exemplar')}`}>
      <Table label="Exemplars" columns={columns} rows={rows} firstCount={20} rowKey={({ key }) => key} />
    </Fold>
  );
}
