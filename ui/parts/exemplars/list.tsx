// The exemplars of a graph as a table, for the keyboard, and to find the largest.
import { useMemo } from 'preact/hooks';
import { shortNumber } from '../../base/numbers.ts';
import { selectorOf } from '../../base/series.ts';
import { isDark, zone } from '../../base/settings.ts';
import { formatTime } from '../../base/time.ts';
import { Fold } from '../fold.tsx';
import { strokeOf } from '../graph/colours.ts';
import type { Exemplar } from '../graph/exemplars.ts';
import { countOf } from '../results/result.tsx';
import { SeriesName } from '../series-name.tsx';
import { type Column, Table } from '../table.tsx';

export function Diamond({ line }: Pick<Exemplar, 'line'>) {
  return <span style={{ color: strokeOf(line, isDark.value).colour }}>◆</span>;
}

type Row = Exemplar & { readonly key: number };

const columns: readonly Column<Row>[] = [
  {
    title: 'Value',
    cell: ({ value, line }) => (
      <span class="unbroken">
        {shortNumber(value, '', 6)} <Diamond line={line} />
      </span>
    ),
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

export function ExemplarList({ exemplars }: { readonly exemplars: readonly Exemplar[] }) {
  const rows = useMemo(
    () => exemplars.map((each, key) => ({ ...each, key })).sort((a, b) => b.value - a.value),
    [exemplars],
  );
  return (
    <Fold summary={`◆ ${countOf(rows.length, 'exemplar')}`}>
      <Table label="Exemplars" columns={columns} rows={rows} firstCount={20} rowKey={({ key }) => key} />
    </Fold>
  );
}
