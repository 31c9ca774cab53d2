// The digests that a node tells for an agreement: one for each partition in each *slice* of time (docs/formats/answer.md, "Digests").
// Slices are counted back from the end of their segment, because each node cuts its beginning at its own retention.
import { ByteReader, ByteWriter, holdsPartition, TimbalaError } from '../../base/index.ts';
import type { ReadSegment } from '../../model/index.ts';

const entryBytes = 10;

export class Slice implements ReadSegment {
  readonly fromMs: number;
  readonly toMs: number;
  readonly partitions: Uint8Array;
  /** Two words for each partition. Both are 0 if it has no samples. */
  readonly sums: Int32Array;

  constructor({ fromMs, toMs, partitions }: ReadSegment) {
    this.fromMs = fromMs;
    this.toMs = toMs;
    this.partitions = partitions;
    this.sums = new Int32Array(2 * 8 * partitions.length);
  }

  /** Adds two words of the digest of a series' samples in this slice. */
  add(partition: number, low: number, high: number): void {
    this.sums[2 * partition] = (this.sums[2 * partition] as number) + low;
    this.sums[2 * partition + 1] = (this.sums[2 * partition + 1] as number) + high;
  }
}

export function* slicesOf(segments: readonly ReadSegment[], sliceMs: number): Generator<Slice> {
  for (const { fromMs, toMs: lastMs, partitions } of segments) {
    for (let toMs = lastMs; toMs >= fromMs; toMs -= sliceMs)
      yield new Slice({ fromMs: Math.max(fromMs, toMs - sliceMs + 1), toMs, partitions });
  }
}

export function encodeSlices(slices: readonly Slice[]): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  for (const { toMs, sums } of slices) {
    const filled: number[] = [];
    for (let at = 0; at < sums.length; at += 2) if (sums[at] !== 0 || sums[at + 1] !== 0) filled.push(at);
    if (filled.length === 0) continue;
    writer.i64(toMs);
    writer.u32(filled.length);
    for (const at of filled) {
      writer.u16(at / 2);
      writer.u32((sums[at] as number) >>> 0);
      writer.u32((sums[at + 1] as number) >>> 0);
    }
  }
  return writer.copy();
}

/** What one node was asked for, and its answer. */
export interface ToldDigests {
  readonly segments: readonly ReadSegment[];
  /** Undefined or empty if it has no samples. */
  readonly frame: Uint8Array | undefined;
}

/** A slice, and the partitions whose nodes have different samples in it. */
export interface Dispute {
  readonly fromMs: number;
  readonly toMs: number;
  readonly partitions: readonly number[];
}

export interface SliceComparison {
  readonly disputes: readonly Dispute[];
  /** The partitions with samples, in the slice that has the most. */
  readonly filledCount: number;
}

/** A partition is agreed in a slice if all nodes that were asked for it tell the same digest, or none. Throws ANSWER_CORRUPT, DECODE_…. */
export function compareSlices(told: readonly ToldDigests[], sliceMs: number): SliceComparison {
  const tables = told.flatMap(({ frame }) => (frame ? [...tablesOf(frame)] : []));
  const disputes: Dispute[] = [];
  let filledCount = 0;
  for (const [toMs, ofSlice] of Map.groupBy(tables, (table) => table.toMs)) {
    const asked = told.flatMap(({ segments }) => segments.filter((each) => each.fromMs <= toMs && toMs <= each.toMs));
    const { filled, equalCounts } = tally(ofSlice, 8 * (asked[0]?.partitions.length ?? 0));
    const partitions = filled.filter((partition) => equalCounts[partition] !== holdersCount(asked, partition));
    if (partitions.some((partition) => holdersCount(asked, partition) === 0)) throw notAskedFor();
    const fromMs = Math.max(toMs - sliceMs + 1, Math.min(...asked.map((each) => each.fromMs)));
    if (partitions.length > 0) disputes.push({ fromMs, toMs, partitions });
    filledCount = Math.max(filledCount, filled.length);
  }
  return { disputes, filledCount };
}

const notAskedFor = (): TimbalaError =>
  new TimbalaError('ANSWER_CORRUPT', 'a node tells a digest that was not asked for');

/** The entries of one node for one slice. */
interface Table {
  readonly toMs: number;
  readonly entries: DataView;
}

function* tablesOf(frame: Uint8Array): Generator<Table> {
  for (const reader = new ByteReader(frame); reader.remaining > 0;) {
    const toMs = reader.i64();
    const { buffer, byteOffset, length } = reader.bytes(entryBytes * reader.u32());
    yield { toMs, entries: new DataView(buffer, byteOffset, length) };
  }
}

/** For each partition, how many nodes tell the digest that the first one tells. */
function tally(tables: readonly Table[], partitionsCount: number): { filled: number[]; equalCounts: Uint16Array } {
  const firsts = new Int32Array(2 * partitionsCount);
  const equalCounts = new Uint16Array(partitionsCount);
  const filled: number[] = [];
  for (const { entries } of tables) {
    for (let at = 0; at < entries.byteLength; at += entryBytes) {
      const partition = entries.getUint16(at, true);
      const low = entries.getInt32(at + 2, true);
      const high = entries.getInt32(at + 6, true);
      const count = equalCounts[partition];
      if (count === undefined) throw notAskedFor();
      if (count === 0) {
        firsts[2 * partition] = low;
        firsts[2 * partition + 1] = high;
        filled.push(partition);
      }
      if (firsts[2 * partition] === low && firsts[2 * partition + 1] === high) equalCounts[partition] = count + 1;
    }
  }
  return { filled, equalCounts };
}

function holdersCount(segments: readonly ReadSegment[], partition: number): number {
  let count = 0;
  for (const { partitions } of segments) if (holdsPartition(partitions, partition)) count++;
  return count;
}
