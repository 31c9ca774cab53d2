// Active series as bytes: the content of the file `active-series`, and what a member gets from the others when it starts or its partitions
// change (docs/formats/active-series.md).
import { ByteReader, ByteWriter, holdsPartition, TimbalaError } from '../../base/index.ts';
import { type MetricCount, roundMs, type SeriesCounts } from './series-counts.ts';
import { ageMax, partitionOfKey, shardsCount } from './active-table.ts';

const version = 1;

/** One of `count` equal shares of the series, and of those only the ones in a bitmap of partitions. */
export interface SeriesShare {
  readonly index: number;
  readonly count: number;
  readonly partitions: Uint8Array;
}

export function encodeCounts(counts: SeriesCounts, nowMs: number, share?: SeriesShare): Uint8Array<ArrayBuffer> {
  const { index = 0, count = 1, partitions } = share ?? {};
  const writer = new ByteWriter();
  writer.u8(version);
  writer.varint(Math.floor(nowMs));
  const numbers = new Map<number, number>();
  const write = (key: number, id: number, age: number): void => {
    if (partitions && !holdsPartition(partitions, partitionOfKey(key))) return;
    writer.u16(partitionOfKey(key));
    writer.u32(key >>> 0);
    const number = numbers.get(id);
    writer.uvarint(8 * (number ?? numbers.size) + age);
    if (number !== undefined) return;
    numbers.set(id, numbers.size);
    const { tenant, name, gainedCount } = counts.metricWithId(id);
    writer.string(tenant.name);
    writer.string(name);
    writer.uvarint(Math.round(gainedCount));
  };
  const bound = (at: number): number => Math.min(shardsCount, Math.floor((at * shardsCount) / count));
  counts.table.visit(write, bound(index), bound(index + 1));
  return writer.view();
}

/** Adds the series to `counts`. With `nowMs`, they have aged since they were encoded. Throws ACTIVE_SERIES_VERSION, DECODE_…. */
export function mergeCounts(counts: SeriesCounts, encoded: Uint8Array, nowMs = Number.NEGATIVE_INFINITY): void {
  const reader = new ByteReader(encoded);
  const passedRounds = Math.max(0, Math.round((nowMs - readTimeMs(reader)) / roundMs));
  readSeries(reader, counts, passedRounds <= ageMax, (key, metric, savedAge) => {
    const age = savedAge + passedRounds;
    if (age <= ageMax && !counts.table.touch(key, age)) counts.add(key, metric, age, false);
  });
}

/** How many series of this node's partitions each metric had. `mergeCounts` must have accepted the bytes. */
export function ownCountsIn(encoded: Uint8Array, counts: SeriesCounts): Map<MetricCount, number> {
  const reader = new ByteReader(encoded);
  const ownCounts = new Map<MetricCount, number>();
  readTimeMs(reader);
  readSeries(reader, counts, false, (key, metric) => {
    if (counts.isOwn(key)) ownCounts.set(metric, (ownCounts.get(metric) ?? 0) + 1);
  });
  return ownCounts;
}

function readTimeMs(reader: ByteReader): number {
  const found = reader.u8();
  if (found !== version)
    throw new TimbalaError('ACTIVE_SERIES_VERSION', `active series have the version ${found}, not ${version}`);
  return reader.varint();
}

function readSeries(
  reader: ByteReader,
  counts: SeriesCounts,
  takesGains: boolean,
  visit: (key: number, metric: MetricCount, age: number) => void,
): void {
  const metrics: MetricCount[] = [];
  while (reader.remaining > 0) {
    const key = reader.u16() * 2 ** 32 + reader.u32();
    const packed = reader.uvarint();
    const number = Math.floor(packed / 8);
    if (number === metrics.length) {
      const metric = counts.metricOf(reader.string(), reader.string());
      const missedCount = reader.uvarint() - metric.gainedCount;
      if (takesGains && missedCount >= 1) metric.note(missedCount, 0);
      metrics.push(metric);
    }
    const metric = metrics[number];
    if (!metric) throw new TimbalaError('DECODE_RANGE', `the metric ${number} of an active series is not defined`);
    visit(key, metric, packed % 8);
  }
}
