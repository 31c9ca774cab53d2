// The payload of a series frame (docs/formats/log.md). It lists the series that a generation uses for the first time. Each has a reference
// (u32), a fingerprint (16 bytes), a length (u32) and the canonical label bytes. Neighbours share most labels, so a record
// compresses to about an eighth.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { kib, mib, TimbalaError } from '../../base/index.ts';
import { framePayloadBytesMax } from './frame.ts';

const fixedBytes = 24;
/** A shorter record is not worth a call of zstd. */
const packedBytesMin = kib;
const unpackedFactorUsual = 12;
const packOptions = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** Collects series for a record. The object and its buffer are reused. */
export class SeriesRecordWriter {
  #bytes = new Uint8Array(64 * 1024);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;

  clear(): void {
    this.#length = 0;
  }

  add(ref: number, fingerprint: Uint8Array, labels: Uint8Array): void {
    const end = this.#length + fixedBytes + labels.length;
    if (end > this.#bytes.length) this.#grow(end);
    this.#view.setUint32(this.#length, ref, true);
    this.#bytes.set(fingerprint, this.#length + 4);
    this.#view.setUint32(this.#length + 20, labels.length, true);
    this.#bytes.set(labels, this.#length + fixedBytes);
    this.#length = end;
  }

  /** Adds series that have the form of a record already. */
  addEntries(entries: Uint8Array): void {
    const end = this.#length + entries.length;
    if (end > this.#bytes.length) this.#grow(end);
    this.#bytes.set(entries, this.#length);
    this.#length = end;
  }

  #grow(sizeBytes: number): void {
    const grown = new Uint8Array(Math.max(sizeBytes, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }

  /** A view, valid until the next `add` or `clear`. */
  payload(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }
}

/** Calls `visit` with the start and the end of each series. Throws LOG_SERIES_CORRUPT. */
function walk(payload: Uint8Array, visit: (ref: number, start: number, end: number) => void): void {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  for (let at = 0; at < payload.length;) {
    const left = payload.length - at;
    const labelsBytes = left < fixedBytes ? 0 : view.getUint32(at + 20, true);
    if (left < fixedBytes || labelsBytes > left - fixedBytes) {
      throw new TimbalaError('LOG_SERIES_CORRUPT', `series record ends within a series, ${left} bytes before its end`);
    }
    visit(view.getUint32(at, true), at, (at += fixedBytes + labelsBytes));
  }
}

/** Calls `visit` for each series. The views are only valid during the call. Throws LOG_SERIES_CORRUPT. */
export function readSeriesRecord(
  payload: Uint8Array,
  visit: (ref: number, fingerprint: Uint8Array, labels: Uint8Array) => void,
): void {
  // `subarray` is slower, above all that of a Buffer.
  const viewOf = (start: number, end: number): Uint8Array =>
    new Uint8Array(payload.buffer, payload.byteOffset + start, end - start);
  walk(payload, (ref, start, end) => visit(ref, viewOf(start + 4, start + 20), viewOf(start + fixedBytes, end)));
}

/** Throws LOG_SERIES_CORRUPT, unless the record is whole. */
export function refsOfRecord(payload: Uint8Array): number[] {
  const refs: number[] = [];
  walk(payload, (ref) => refs.push(ref));
  return refs;
}

/** The compressed record; undefined if it should stay as it is. */
export function packSeries(record: Uint8Array): Uint8Array | undefined {
  const isWorthwhile = record.length >= packedBytesMin && record.length <= framePayloadBytesMax;
  return isWorthwhile ? zstdCompressSync(record, packOptions) : undefined;
}

/** Throws LOG_SERIES_CORRUPT. */
export function unpackSeries(packed: Uint8Array): Uint8Array {
  try {
    // A record that fits into one chunk is not copied again.
    const chunkSize = Math.min(mib, kib + unpackedFactorUsual * packed.length);
    return zstdDecompressSync(packed, { maxOutputLength: framePayloadBytesMax, chunkSize });
  } catch (cause) {
    throw new TimbalaError('LOG_SERIES_CORRUPT', `series record of ${packed.length} bytes: not zstd`, { cause });
  }
}
