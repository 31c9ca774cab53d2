// Stores the histograms and exemplars for which samples of a part stand, in a tree ordered by series and time (docs/formats/part.md,
// "Histograms"). Parts without any have no such tree.
import { ByteReader, ByteWriter, kib } from '../../base/index.ts';
import type { SampleBuffer } from '../../model/index.ts';
import { type BlockFileWriter, blockKind } from '../index/block-file.ts';
import { type BlockTree, BlockTreeWriter, type Leaf } from '../index/block-tree.ts';
import { type HistogramRun, readHistogramRuns, writeHistogramRuns } from './histogram-columns.ts';
import type { TreeRoot } from './meta.ts';

/** A leaf ends when the canonical bytes of its histograms reach this size. As columns, they take about a third of it. */
const leafBytesMax = 192 * kib;

/** A key that sorts by position, then by time. */
function keyOf(position: number, timestampMs: number): Uint8Array {
  const key = new Uint8Array(12);
  const view = new DataView(key.buffer);
  view.setUint32(0, position);
  // The flipped sign bit puts times before 1970 first.
  view.setBigUint64(4, BigInt.asUintN(64, BigInt(timestampMs)) ^ (1n << 63n));
  return key;
}

export const positionOfKey = (key: Uint8Array): number => new DataView(key.buffer, key.byteOffset).getUint32(0);

export class HistogramWriter {
  readonly #tree: BlockTreeWriter;
  /** The series in the present leaf: position, then runs. */
  readonly #entries = new ByteWriter(4096);
  #seriesInLeaf = 0;
  #countInLeaf = 0;
  #bytesInLeaf = 0;
  #firstKey = keyOf(0, 0);
  #count = 0;

  constructor(file: BlockFileWriter, kind = blockKind.histograms) {
    this.#tree = new BlockTreeWriter(file, kind);
  }

  /**
   * Adds the histograms or exemplars of a series, or those at `indexes`. Series must come in ascending order of position. A sample
   * without its body stays so; the balance of a rewrite tells whether it had none before.
   */
  add(
    position: number,
    samples: SampleBuffer,
    { indexes, isPlain = false }: { indexes?: readonly number[]; isPlain?: boolean },
  ): void {
    const { bodies, timestampsMs, count } = samples;
    if (!bodies) return;
    let times: number[] = [];
    let encoded: Uint8Array[] = [];
    const put = (): void => {
      if (encoded.length > 0) this.#put(position, { timestampsMs: times, encoded }, isPlain);
      times = [];
      encoded = [];
    };
    for (let n = 0; n < (indexes?.length ?? count); n++) {
      const i = indexes?.[n] ?? n;
      const body = bodies.of(samples, i);
      if (!body) continue;
      times.push(timestampsMs[i] as number);
      encoded.push(body);
      this.#bytesInLeaf += body.length;
      if (this.#bytesInLeaf < leafBytesMax) continue;
      put();
      this.#cut();
    }
    put();
  }

  #put(position: number, run: HistogramRun, isPlain: boolean): void {
    if (this.#seriesInLeaf === 0) this.#firstKey = keyOf(position, run.timestampsMs[0] as number);
    this.#entries.uvarint(position);
    writeHistogramRuns(this.#entries, run, isPlain);
    this.#seriesInLeaf++;
    this.#countInLeaf += run.encoded.length;
  }

  #cut(): void {
    const payload = new ByteWriter(this.#entries.length + 8);
    payload.uvarint(this.#seriesInLeaf);
    payload.bytes(this.#entries.view());
    this.#tree.addLeaf(payload.view(), this.#count, this.#firstKey);
    this.#count += this.#countInLeaf;
    this.#entries.clear();
    this.#seriesInLeaf = this.#countInLeaf = this.#bytesInLeaf = 0;
  }

  /** Writes the last leaf, and the fences to `target`. Returns undefined if there was no histogram. */
  finish(target: BlockFileWriter): TreeRoot | undefined {
    if (this.#seriesInLeaf > 0) this.#cut();
    return this.#count === 0 ? undefined : { entriesCount: this.#count, root: this.#tree.finish(target) };
  }
}

export interface HistogramsLeaf extends Leaf {
  readonly series: readonly (HistogramRun & { readonly position: number })[];
}

export function decodeHistogramsLeaf(payload: Uint8Array, firstOrdinal: number): HistogramsLeaf {
  const reader = new ByteReader(payload);
  const series: HistogramsLeaf['series'][number][] = [];
  let count = 0;
  let sizeBytes = 0;
  for (let left = reader.uvarint(); left > 0; left--) {
    const run = { position: reader.uvarint(), ...readHistogramRuns(reader) };
    series.push(run);
    count += run.encoded.length;
    for (const encoded of run.encoded) sizeBytes += encoded.length + 100;
  }
  return { firstOrdinal, count, series, sizeBytes };
}

/** The histograms or exemplars of a series within [startMs, endMs], in time order. */
export function* findHistograms(
  { tree, entriesCount }: { readonly tree: BlockTree<HistogramsLeaf>; readonly entriesCount: number },
  position: number,
  startMs: number,
  endMs: number,
): Generator<{ readonly timestampMs: number; readonly encoded: Uint8Array }, void, undefined> {
  const first = tree.leafForKey(keyOf(position, Math.max(startMs, Number.MIN_SAFE_INTEGER)));
  for (const leaf of tree.leaves(first.firstOrdinal, entriesCount)) {
    for (const { position: found, timestampsMs, encoded } of leaf.series) {
      if (found > position || (found === position && (timestampsMs[0] as number) > endMs)) return;
      if (found < position) continue;
      for (const [i, timestampMs] of timestampsMs.entries()) {
        if (timestampMs >= startMs && timestampMs <= endMs) yield { timestampMs, encoded: encoded[i] as Uint8Array };
      }
    }
  }
}
