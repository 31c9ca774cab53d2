// The sums of histograms as a fragment has them (docs/formats/fragments.md): for each group and layout, a column of steps for each bucket.
// So the bounds travel once, and a bucket costs no more than the sum of a classic one.
import type { ByteReader, ByteWriter } from '../../base/index.ts';
import { type Buckets, customBoundsSchema, schemaMax, schemaMin } from '../../model/index.ts';
import { joinHints } from '../histograms/add.ts';
import { type FloatHistogram, withoutEmpty } from '../histograms/float-histogram.ts';
import { appendRun, stepsIn } from '../operators/runs.ts';
import type { QueryControl } from '../queryable.ts';
import { corrupt, readList, writeList } from './fields.ts';
import { type HistogramGroup, type HistogramPartial, resetHints } from './histogram-sums.ts';
import type { PartialSeries } from './partials.ts';

/** What the histograms of a group share at some steps. */
export interface Layout extends Pick<FloatHistogram, 'schema' | 'zeroThreshold' | 'customBounds'> {
  /** As in HistogramPartial. */
  readonly hints: number;
  /** The indexes of all buckets that are filled at one of the steps, ascending. */
  readonly positive: readonly number[];
  readonly negative: readonly number[];
}

/** Columns: the number of terms, count, sum, zero count, the positive buckets, the negative ones. */
export interface HistogramColumns {
  readonly layout: Layout;
  readonly series: PartialSeries;
}

const totalsCount = 4;

export function layoutColumnsCount({ positive, negative }: Layout): number {
  return totalsCount + positive.length + negative.length;
}

export function toColumns({ labels, first, partials }: HistogramGroup, control: QueryControl): HistogramColumns[] {
  control.check();
  const filled = Array.from(partials, ([step, partial]) => ({ step, ...partial })).sort((a, b) => a.step - b.step);
  const byLayout = Map.groupBy(filled, ({ hints, histogram: { schema, zeroThreshold, customBounds } }) =>
    [hints, schema, zeroThreshold, customBounds].join(),
  );
  return Array.from(byLayout.values(), (steps) => {
    const layout = layoutOf(steps);
    control.addBytes(8 * steps.length * layoutColumnsCount(layout));
    const runs: number[] = [];
    const columns = Array.from({ length: layoutColumnsCount(layout) }, () => new Float64Array(steps.length));
    for (const [at, { step, histogram, termsCount }] of steps.entries()) {
      const { count, sum, zeroCount, positive, negative } = histogram;
      const values = [termsCount, count, sum, zeroCount].concat(
        countsAt(layout.positive, positive),
        countsAt(layout.negative, negative),
      );
      for (const [i, column] of columns.entries()) column[at] = values[i] as number;
      appendRun(runs, step, step + 1);
    }
    return { layout, series: { labels, first, runs, columns } };
  });
}

function layoutOf(partials: readonly HistogramPartial[]): Layout {
  const { hints, histogram } = partials[0] as HistogramPartial;
  const { schema, zeroThreshold, customBounds } = histogram;
  const indexesOf = (side: 'positive' | 'negative'): number[] =>
    [...new Set(partials.flatMap((each) => each.histogram[side].indexes))].sort((a, b) => a - b);
  return {
    hints,
    schema,
    zeroThreshold,
    customBounds,
    positive: indexesOf('positive'),
    negative: indexesOf('negative'),
  };
}

/** `all` has the indexes of the buckets, and maybe more. */
function countsAt(all: readonly number[], { indexes, counts }: Buckets): number[] {
  let next = 0;
  return all.map((index) => (indexes[next] === index ? (counts[next++] as number) : 0));
}

export function fromColumns({ layout, series: { labels, first, runs, columns } }: HistogramColumns): HistogramGroup {
  const { hints, schema, zeroThreshold, customBounds } = layout;
  const hint = resetHints.filter((_, i) => (hints & (1 << i)) !== 0).reduce((a, b) => joinHints(a, b).hint);
  const partials = stepsIn(runs).map((step, at): [number, HistogramPartial] => {
    const [termsCount = 0, count = 0, sum = 0, zeroCount = 0, ...counts] = columns.map(
      (column) => column[at] as number,
    );
    const positive = withoutEmpty(layout.positive, counts.slice(0, layout.positive.length));
    const negative = withoutEmpty(layout.negative, counts.slice(layout.positive.length));
    const histogram = { schema, hint, count, sum, zeroThreshold, zeroCount, customBounds, positive, negative };
    return [step, { histogram, termsCount, hints }];
  });
  return { labels, first, partials: new Map(partials) };
}

export function writeLayout(writer: ByteWriter, layout: Layout): void {
  writer.u8(layout.hints);
  writer.varint(layout.schema);
  writer.f64(layout.zeroThreshold);
  writeList(writer, layout.customBounds, (bound) => writer.f64(bound));
  for (const indexes of [layout.positive, layout.negative]) writeList(writer, indexes, (index) => writer.varint(index));
}

export function readLayout(reader: ByteReader): Layout {
  const hints = reader.u8();
  const schema = reader.varint();
  const zeroThreshold = reader.f64();
  const customBounds = readList(reader, () => reader.f64());
  const positive = readIndexes(reader);
  const negative = readIndexes(reader);
  if (hints === 0 || hints >= 1 << resetHints.length) throw corrupt(`histograms with the hints ${hints}`);
  if (schema !== customBoundsSchema && (schema < schemaMin || schema > schemaMax))
    throw corrupt(`histograms of schema ${schema}`);
  return { hints, schema, zeroThreshold, customBounds, positive, negative };
}

function readIndexes(reader: ByteReader): number[] {
  const indexes = readList(reader, () => reader.varint());
  if (indexes.some((index, i) => index <= (indexes[i - 1] ?? -Infinity))) throw corrupt('buckets out of order');
  return indexes;
}
