// Decodes chunks of floats in Prometheus's encodings XOR and XOR2. Timestamps are stored as differences of differences,
// values as the bits that changed. Prometheus's repository describes the format in tsdb/docs/format/chunks.md.
import { isStaleMarker, type SampleBuffer, staleMarkerHigh, staleMarkerLow } from '../../model/index.ts';
import { BitReader } from './bit-reader.ts';
import { DoubleColumn } from './columns.ts';
import { chunkEncoding, chunkSamplesMax, corruptChunk } from './encodings.ts';
import { StartColumn } from './start-column.ts';

/** Widths of a timestamp's difference, by the number of ones in its prefix. */
const xorWidths = [0, 14, 17, 20, 64];

export class FloatChunkDecoder {
  readonly #reader = new BitReader();
  readonly #value = new DoubleColumn();

  /**
   * Appends the samples to `into`. Its `startsMs` may end before the samples do: the other starts are unknown. Throws
   * CHUNK_CORRUPT.
   */
  decode(encoding: number, data: Uint8Array, into: SampleBuffer): void {
    if (data.length < 3) throw corruptChunk('it is too short');
    const reader = this.#reader;
    reader.open(data);
    const samplesCount = reader.bits(16);
    into.reserve(samplesCount);
    this.#value.reset();
    if (encoding === chunkEncoding.xor) this.#decodeXor(samplesCount, into);
    else this.#decodeXor2(samplesCount, into);
    if (reader.isPastEnd) throw corruptChunk('it ends in the middle of a sample');
  }

  #decodeXor(samplesCount: number, into: SampleBuffer): void {
    const reader = this.#reader;
    const value = this.#value;
    let timeMs = 0;
    let deltaMs = 0;
    for (let i = 0; i < samplesCount; i++) {
      if (i === 0) {
        timeMs = reader.varint();
        value.readFirst(reader);
      } else {
        if (i === 1) deltaMs = reader.uvarint();
        else deltaMs += this.#difference(xorWidths[reader.ones(4)] as number);
        timeMs += deltaMs;
        if (reader.bits(1) === 1) value.readChange(reader, reader.bits(1) === 1);
      }
      append(into, timeMs, value.high, value.low);
      if (reader.isPastEnd) return;
    }
  }

  /**
   * Like XOR, but timestamp and value share a prefix, and the value after a stale marker is compared with the one
   * before it.
   */
  #decodeXor2(samplesCount: number, into: SampleBuffer): void {
    const reader = this.#reader;
    const value = this.#value;
    const starts = new StartColumn(reader.bits(8));
    let timeMs = 0;
    let deltaMs = 0;
    for (let i = 0; i < samplesCount; i++) {
      let isStale = false;
      if (i === 0) {
        timeMs = reader.varint();
        value.readFirst(reader);
        isStale = isStaleMarker(value.high, value.low);
        if (isStale) value.reset();
      } else if (i === 1) {
        deltaMs = reader.uvarint();
        isStale = this.#changeValue2();
      } else {
        const control = reader.ones(5);
        if (control === 1) value.readChange(reader, reader.bits(1) === 1);
        else if (control === 5) isStale = true;
        else if (control > 1) {
          deltaMs += twosComplement(reader, [13, 20, 64][control - 2] as number);
          isStale = this.#changeValue2();
        }
      }
      if (i > 0) timeMs += deltaMs;
      const startMs = starts.read(reader, timeMs);
      if (startMs !== 0) setNextStart(into, startMs);
      if (isStale) append(into, timeMs, staleMarkerHigh, staleMarkerLow);
      else append(into, timeMs, value.high, value.low);
      if (reader.isPastEnd) return;
    }
  }

  /** Reads a difference. The range of n bits is −(2ⁿ⁻¹ − 1) to 2ⁿ⁻¹. */
  #difference(width: number): number {
    if (width === 0) return 0;
    if (width === 64) return twosComplement(this.#reader, 64);
    const value = this.#reader.bits(width);
    return value > 1 << (width - 1) ? value - (1 << width) : value;
  }

  /** Reads XOR2's prefix of a value: unchanged, changed, or a stale marker (returns true). */
  #changeValue2(): boolean {
    const kind = this.#reader.ones(3);
    if (kind === 3) return true;
    if (kind > 0) this.#value.readChange(this.#reader, kind === 2);
    return false;
  }
}

function append(into: SampleBuffer, timeMs: number, high: number, low: number): void {
  const at = into.count++;
  into.timestampsMs[at] = timeMs;
  into.valueHalves[2 * at] = low;
  into.valueHalves[2 * at + 1] = high;
}

function setNextStart(into: SampleBuffer, startMs: number): void {
  let { startsMs } = into;
  if (!startsMs || startsMs.length <= into.count) {
    const grown = new Float64Array(2 * into.count + chunkSamplesMax);
    if (startsMs) grown.set(startsMs);
    startsMs = into.startsMs = grown;
  }
  startsMs[into.count] = startMs;
}

function twosComplement(reader: BitReader, width: number): number {
  if (width === 64) return (reader.bits(32) | 0) * 2 ** 32 + reader.bits(32);
  const value = reader.bits(width);
  return value >= 1 << (width - 1) ? value - (1 << width) : value;
}
