// Writes small blocks and WALs in Prometheus's formats. Test-only. test/e2e/import-wal.long.test.ts has real ones.
import { zstdCompressSync } from 'node:zlib';
import { ByteWriter } from '../base/index.ts';
import { BlockWriter } from '../export/tsdb/block-writer.ts';
import { SampleBuffer } from '../model/index.ts';
import type { Disk, ObjectStore } from '../ports/index.ts';
import { crc32c, wrapSnappy } from '../wire/index.ts';
import { FloatChunkEncoder, type PrometheusChunk } from '../wire/prometheus-chunks/index.ts';
import { type BlockMeta, isNamedAsBlock } from './block-meta.ts';
import { join, readWhole } from './file-window.ts';
import { planImport } from './plan.ts';

export type TestSample = readonly [timeMs: number, value: number];
type TestLabels = Readonly<Record<string, string>>;

const sorted = (labels: TestLabels): [string, string][] =>
  Object.entries(labels).toSorted(([a], [b]) => (a < b ? -1 : 1));

/** Creates the folders above the file, and replaces an existing one. */
export function putFile(disk: Disk, path: string, contents: Uint8Array | string): void {
  makeFolders(disk, path);
  if (disk.exists(path)) disk.removeFile(path);
  const file = disk.open(path, 'create');
  file.write(Buffer.from(contents), 0);
  file.close();
}

/** Copies all files of a folder and below it. A link is taken for a folder if it is named like a block. */
export async function upload(disk: Disk, objects: ObjectStore, folder = ''): Promise<void> {
  for (const { name, isDirectory } of disk.list(folder)) {
    const path = join(folder, name);
    if (isDirectory || isNamedAsBlock(name)) await upload(disk, objects, path);
    else await objects.put(path, readWhole(disk, path));
  }
}

function makeFolders(disk: Disk, path: string): void {
  for (const { index } of path.matchAll(/\//g)) disk.makeDirectory(path.slice(0, index));
}

export function floatChunk(samples: readonly TestSample[]): PrometheusChunk {
  const buffer = new SampleBuffer(samples.length);
  buffer.timestampsMs.set(samples.map(([timeMs]) => timeMs));
  buffer.values.set(samples.map(([, value]) => value));
  const data = new FloatChunkEncoder().encode(buffer, 0, samples.length).slice();
  return { encoding: 1, minTimeMs: samples[0]?.[0] ?? 0, maxTimeMs: samples.at(-1)?.[0] ?? 0, data };
}

let blocksCount = 0;

export interface TestBlock {
  readonly folder?: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly series: readonly (readonly [TestLabels, ...PrometheusChunk[]])[];
  /** Further fields of `meta.json`. */
  readonly meta?: object;
}

/** Returns the directory of the block. */
export function putBlock(disk: Disk, { folder, startMs, endMs, series, meta }: TestBlock): string {
  const before = new Set(disk.list('').map(({ name }) => name));
  const writer = new BlockWriter(disk, { startMs, endMs, isRecent: false });
  for (const [labels, ...chunks] of series) writer.add(sorted(labels), chunks);
  writer.finish();
  const written = disk.list('').find(({ name }) => !before.has(name))?.name ?? '';
  const ulid = `01TEST${String(++blocksCount).padStart(20, '0')}`;
  const directory = folder === undefined ? ulid : `${folder}/${ulid}`;
  makeFolders(disk, directory);
  disk.rename(written, directory);
  const { stats } = JSON.parse(Buffer.from(readWhole(disk, `${directory}/meta.json`)).toString());
  putFile(disk, `${directory}/meta.json`, JSON.stringify({ ulid, minTime: startMs, maxTime: endMs, stats, ...meta }));
  return directory;
}

/** The blocks that an import would read. */
export function findBlocks(disk: Disk): BlockMeta[] {
  return planImport(disk, { labels: [], replicaLabels: [] }).blocks.map(({ meta }) => meta);
}

/** Writes Prometheus's big-endian numbers. */
class RecordWriter extends ByteWriter {
  override u32(value: number): void {
    this.bytes(new Uint8Array(Uint32Array.of(value).buffer).toReversed());
  }

  override i64(value: number): void {
    this.bytes(new Uint8Array(BigInt64Array.of(BigInt(value)).buffer).toReversed());
  }

  override f64(value: number): void {
    this.bytes(new Uint8Array(Float64Array.of(value).buffer).toReversed());
  }

  labels(labels: TestLabels): void {
    this.uvarint(Object.keys(labels).length);
    for (const text of sorted(labels).flat()) this.string(text);
  }
}

function record(type: number, write: (writer: RecordWriter) => void): Uint8Array {
  const writer = new RecordWriter();
  writer.u8(type);
  write(writer);
  return writer.copy();
}

/** A record of entries for one series. `write` adds the value of an entry. */
function timedRecord(
  type: number,
  ref: number,
  samples: readonly TestSample[],
  write: (writer: RecordWriter, value: number) => void,
): Uint8Array {
  return record(type, (writer) => {
    const baseMs = samples[0]?.[0] ?? 0;
    for (const base of [ref, baseMs]) writer.i64(base);
    for (const [timeMs, value] of samples) {
      for (const difference of [0, timeMs - baseMs]) writer.varint(difference);
      write(writer, value);
    }
  });
}

export const walRecords = {
  series: (ref: number, labels: TestLabels) =>
    record(1, (writer) => {
      writer.i64(ref);
      writer.labels(labels);
    }),
  floats: (ref: number, samples: readonly TestSample[]) =>
    timedRecord(2, ref, samples, (writer, value) => writer.f64(value)),
  floatWithStart: (ref: number, [timeMs, value]: TestSample, startMs: number) =>
    record(11, (writer) => {
      for (const each of [ref, timeMs, startMs]) writer.varint(each);
      writer.f64(value);
    }),
  /** Each has its value as the count of one bucket. */
  histograms: (ref: number, samples: readonly TestSample[]) =>
    timedRecord(7, ref, samples, (writer, count) => {
      writer.bytes(Uint8Array.of(0, 0));
      writer.f64(0);
      for (const each of [0, count]) writer.uvarint(each);
      writer.f64(count / 2);
      // One positive span of one bucket, no negative span, one positive count.
      writer.bytes(Uint8Array.of(1, 0, 1, 0, 1));
      writer.varint(count);
      writer.u8(0);
    }),
  exemplars: (ref: number, samples: readonly TestSample[], labels: TestLabels) =>
    timedRecord(4, ref, samples, (writer, value) => {
      writer.f64(value);
      writer.labels(labels);
    }),
  /** Without a range, it has the smallest and the largest int64. */
  tombstone: (ref: number, ...rangeMs: readonly [number, number] | readonly []) =>
    record(3, (writer) => {
      writer.i64(ref);
      for (const timeMs of rangeMs) writer.varint(timeMs);
      if (rangeMs.length === 0) writer.bytes(Buffer.from(`${'ff'.repeat(9)}01fe${'ff'.repeat(8)}01`, 'hex'));
    }),
  metadata: (ref: number, type: number, help: string) =>
    record(6, (writer) => {
      writer.uvarint(ref);
      writer.u8(type);
      writer.labels({ HELP: help, UNIT: '' });
    }),
};

export const compressions = {
  none: { flag: 0, compress: (bytes: Uint8Array): Uint8Array => bytes },
  snappy: { flag: 8, compress: wrapSnappy },
  zstd: { flag: 16, compress: (bytes: Uint8Array): Uint8Array => zstdCompressSync(bytes) },
};

export function walSegment(records: readonly Uint8Array[], { flag, compress } = compressions.none): Uint8Array {
  const [pageBytes, headerBytes] = [32_768, 7];
  const segment = new RecordWriter();
  for (const bytes of records.map((each) => compress(each))) {
    let at = 0;
    do {
      while (pageBytes - (segment.length % pageBytes) <= headerBytes) segment.u8(0);
      const data = bytes.subarray(at, at + pageBytes - (segment.length % pageBytes) - headerBytes);
      const isLast = at + data.length === bytes.length;
      const kind = at === 0 ? (isLast ? 1 : 2) : isLast ? 4 : 3;
      segment.bytes(Uint8Array.of(kind | flag, data.length >> 8, data.length & 255));
      segment.u32(crc32c(data));
      segment.bytes(data);
      at += data.length;
    } while (at < bytes.length);
  }
  return segment.copy();
}

/** A file of `chunks_head/`. */
export function headChunksFile(chunks: readonly (readonly [ref: number, PrometheusChunk])[]): Uint8Array {
  const file = new RecordWriter();
  for (const word of [0x0130bc91, 0x01000000]) file.u32(word);
  for (const [ref, { minTimeMs, maxTimeMs, encoding, data }] of chunks) {
    const start = file.length;
    for (const each of [ref, minTimeMs, maxTimeMs]) file.i64(each);
    file.u8(encoding);
    file.uvarint(data.length);
    file.bytes(data);
    file.u32(crc32c(file.view().subarray(start)));
  }
  file.bytes(new Uint8Array(100));
  return file.copy();
}
