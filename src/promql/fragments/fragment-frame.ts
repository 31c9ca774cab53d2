// Encodes and decodes the answer to a fragment request (docs/formats/fragments.md): the states of the groups, annotations and counts. The
// decoder checks every length. Before it allocates columns, it counts them against the limit of the query.
import { ByteReader, ByteWriter, mib, TimbalaError } from '../../base/index.ts';
import type { Labels } from '../../model/index.ts';
import type { PlacedAnnotation } from '../annotations.ts';
import { appendRun, forEachRun, type StepRuns, runsBytes, stepsCountOf } from '../operators/runs.ts';
import type { QueryControl } from '../queryable.ts';
import { corrupt, readLabels, readList, writeLabels, writeList } from './fields.ts';
import { type HistogramColumns, layoutColumnsCount, readLayout, writeLayout } from './histogram-columns.ts';
import type { PartialSeries } from './partials.ts';

export interface Fragment {
  /** The evaluated steps: `stepsCount` of the requested ones, from `firstStep` on. */
  readonly firstStep: number;
  readonly stepsCount: number;
  readonly samplesLoadedCount: number;
  readonly seriesLoadedCount: number;
  /**
   * The name, type and unit that were removed from all series, as one text; '' if nothing was removed. If fragments differ in it, they may
   * have series that are equal without it, which can be an error of the query.
   */
  readonly namesTaken: string;
  readonly annotations: readonly PlacedAnnotation[];
  readonly series: readonly PartialSeries[];
  /** Of `sum` and `avg`, beside the floats in `series`. Left out: there are none. */
  readonly histograms?: readonly HistogramColumns[];
}

/** A fragment of this size fits into one frame between nodes. */
const fragmentBytesMax = 60 * mib;
/** Version 2 adds histograms. It is only used if there are any. */
const versions = { floats: 1, withHistograms: 2 };

const constantColumn = 0;
const plainColumn = 1;
const integerColumn = 2;

/** Throws FRAGMENT_TOO_LARGE. */
export function encodeFragment(fragment: Fragment): Uint8Array<ArrayBuffer> {
  const valuesCount = fragment.series.reduce((sum, { columns }) => sum + columns.length * (columns[0]?.length ?? 0), 0);
  // Eight bytes a value, and one more as a guess for labels and gaps: growing would copy everything.
  const writer = new ByteWriter(Math.min(fragmentBytesMax, 4096 + 9 * valuesCount));
  const { histograms } = fragment;
  writer.u8(histograms ? versions.withHistograms : versions.floats);
  const { firstStep, stepsCount, samplesLoadedCount, seriesLoadedCount, annotations, series } = fragment;
  for (const count of [firstStep, stepsCount, samplesLoadedCount, seriesLoadedCount]) writer.uvarint(count);
  writer.string(fragment.namesTaken);
  writer.uvarint(annotations.length);
  for (const { kind, text, site, offset } of annotations) {
    writer.u8(kind === 'warning' ? 0 : 1);
    writer.uvarint(site);
    writer.uvarint(offset);
    writer.string(text);
  }
  writeList(writer, series, (each) => writeSeries(writer, each, false));
  if (histograms) {
    writeList(writer, histograms, (each) => {
      writeLayout(writer, each.layout);
      writeSeries(writer, each.series, true);
    });
  }
  return writer.view();
}

/** `mayPack`: the reader knows columns of integers. */
function writeSeries(writer: ByteWriter, { labels, first, runs, columns }: PartialSeries, mayPack: boolean): void {
  writeLabels(writer, labels);
  writeLabels(writer, first);
  const spanStart = runs[0] as number;
  const spanEnd = runs.at(-1) as number;
  const gapsCount = spanEnd - spanStart - stepsCountOf(runs);
  writer.uvarint(spanStart);
  writer.uvarint(spanEnd - spanStart);
  writer.uvarint(gapsCount);
  if (gapsCount > 0) writer.bytes(bitmapOf(runs, spanStart, spanEnd));
  for (const values of columns) {
    const isConstant = areAllEqual(values);
    if (!isConstant && mayPack && values.every(isNatural)) {
      writer.u8(integerColumn);
      for (const value of values) writer.uvarint(value);
      continue;
    }
    writer.u8(isConstant ? constantColumn : plainColumn);
    writer.bytes(new Uint8Array(values.buffer, values.byteOffset, (isConstant ? 1 : values.length) * 8));
  }
  demandSmall(writer);
}

const isNatural = (value: number): boolean => Number.isSafeInteger(value) && (value > 0 || Object.is(value, 0));

function areAllEqual(values: Float64Array): boolean {
  const first = values[0] as number;
  for (let i = 1; i < values.length; i++) if (!Object.is(values[i], first)) return false;
  return true;
}

export interface ExpectedFragment {
  readonly firstStep: number;
  readonly stepsCount: number;
  readonly columnsCount: number;
}

/** Throws FRAGMENT_UNEXPECTED for other steps than expected, FRAGMENT_CORRUPT, DECODE_… and LABELS_CORRUPT. */
export function decodeFragment(bytes: Uint8Array, expected: ExpectedFragment, control: QueryControl): Fragment {
  const reader = new ByteReader(bytes);
  const found = [reader.u8(), reader.uvarint(), reader.uvarint()];
  const { firstStep, stepsCount } = expected;
  const hasHistograms = found[0] === versions.withHistograms;
  if ((found[0] !== versions.floats && !hasHistograms) || found[1] !== firstStep || found[2] !== stepsCount) {
    const wanted = ['1 or 2', firstStep, stepsCount].join();
    throw new TimbalaError('FRAGMENT_UNEXPECTED', `version, first step and steps ${found.join()}, not ${wanted}`);
  }
  const samplesLoadedCount = reader.uvarint();
  const seriesLoadedCount = reader.uvarint();
  const namesTaken = reader.string();
  const annotations = readList(reader, () => readAnnotation(reader));
  const series = readList(reader, () => readSeries(reader, expected, control));
  const histograms = hasHistograms && readList(reader, () => readHistograms(reader, expected, control));
  if (reader.remaining > 0) throw corrupt(`${reader.remaining} bytes behind the last series`);
  const counts = { firstStep, stepsCount, samplesLoadedCount, seriesLoadedCount };
  return { ...counts, namesTaken, annotations, series, ...(histograms && { histograms }) };
}

function readHistograms(reader: ByteReader, expected: ExpectedFragment, control: QueryControl): HistogramColumns {
  const layout = readLayout(reader);
  return { layout, series: readSeries(reader, { ...expected, columnsCount: layoutColumnsCount(layout) }, control) };
}

function readAnnotation(reader: ByteReader): PlacedAnnotation {
  const kind = reader.u8() === 0 ? 'warning' : 'info';
  return { kind, site: reader.uvarint(), offset: reader.uvarint(), text: reader.string() };
}

function readSeries(reader: ByteReader, expected: ExpectedFragment, control: QueryControl): PartialSeries {
  const { stepsCount, columnsCount } = expected;
  control.check();
  const labels = readLabels(reader);
  const first = readLabels(reader);
  const runs = readRuns(reader, stepsCount);
  const valuesCount = stepsCountOf(runs);
  control.addBytes(runsBytes(runs) + 8 * columnsCount * valuesCount);
  const columns = Array.from({ length: columnsCount }, () => readColumn(reader, valuesCount));
  return { labels, first, runs, columns };
}

/** The steps at which a series has values: `length` steps from `start` on, except for the gaps. */
function readRuns(reader: ByteReader, stepsCount: number): StepRuns {
  const start = reader.uvarint();
  const length = reader.uvarint();
  const gapsCount = reader.uvarint();
  if (length === 0 || start + length > stepsCount || gapsCount >= length) {
    throw corrupt(`${length} steps from ${start} on with ${gapsCount} gaps, of ${stepsCount} steps`);
  }
  if (gapsCount === 0) return [start, start + length];
  const bitmap = reader.bytes((length + 7) >> 3);
  const runs: number[] = [];
  for (let i = 0; i < length; i++) {
    if (((bitmap[i >> 3] as number) >> (i & 7)) & 1) appendRun(runs, start + i, start + i + 1);
  }
  const presentCount = stepsCountOf(runs);
  if (presentCount !== length - gapsCount) throw corrupt(`${presentCount} steps present, not ${length - gapsCount}`);
  return runs;
}

function readColumn(reader: ByteReader, valuesCount: number): Float64Array {
  const column = new Float64Array(valuesCount);
  const encoding = reader.u8();
  if (encoding === integerColumn) return column.map(() => reader.uvarint());
  if (encoding === constantColumn) return column.fill(reader.f64());
  if (encoding !== plainColumn) throw corrupt(`column of encoding ${encoding}`);
  new Uint8Array(column.buffer).set(reader.bytes(column.byteLength));
  return column;
}

function bitmapOf(runs: StepRuns, spanStart: number, spanEnd: number): Uint8Array {
  const bitmap = new Uint8Array((spanEnd - spanStart + 7) >> 3);
  forEachRun(runs, (first, end) => {
    for (let i = first - spanStart; i < end - spanStart; i++)
      bitmap[i >> 3] = (bitmap[i >> 3] as number) | (1 << (i & 7));
  });
  return bitmap;
}

/** The answer to a request that aggregates with a task. */
export interface NamingFragment {
  /** Of the task `alike`: the variants that the node has. With leads: the series without one of which it has a variant. */
  readonly named: readonly Labels[];
  /** Of `encodeFragment`. */
  readonly frame: Uint8Array;
}

export function encodeNamingFragment({ named, frame }: NamingFragment): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(frame.length + 256);
  writeList(writer, named, (labels) => writeLabels(writer, labels));
  writer.bytes(frame);
  demandSmall(writer);
  return writer.view();
}

export function decodeNamingFragment(bytes: Uint8Array): NamingFragment {
  const reader = new ByteReader(bytes);
  return { named: readList(reader, () => readLabels(reader)), frame: reader.bytes(reader.remaining) };
}

function demandSmall({ length }: ByteWriter): void {
  if (length <= fragmentBytesMax) return;
  throw new TimbalaError('FRAGMENT_TOO_LARGE', `over ${fragmentBytesMax} bytes of groups; ask for samples instead`);
}
