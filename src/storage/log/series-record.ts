// The payload of a series frame (docs/formats/log.md). It lists the series that a generation uses for the first time. Each has a reference
// (u32), a fingerprint (16 bytes), a length (u32) and the canonical label bytes. Neighbours share most labels, so a record
// compresses to about an eighth.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { kib, TimbalaError } from '../../base/index.ts';
import { framePayloadBytesMax } from './frame.ts';

const fixedBytes = 24;
/** A shorter record is not worth a call of zstd. */
const packedBytesMin = kib;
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

/** Calls `visit` for each series. The views are only valid during the call. Throws LOG_SERIES_CORRUPT. */
export function readSeriesRecord(
  payload: Uint8Array,
  visit: (ref: number, fingerprint: Uint8Array, labels: Uint8Array) => void,
): void {
  const { buffer, byteOffset } = payload;
  const view = new DataView(buffer, byteOffset, payload.byteLength);
  let at = 0;
  while (at < payload.length) {
    const left = payload.length - at;
    const labelsBytes = left < fixedBytes ? 0 : view.getUint32(at + 20, true);
    if (left < fixedBytes || labelsBytes > left - fixedBytes) {
      throw new TimbalaError('LOG_SERIES_CORRUPT', `series record ends within a series, ${left} bytes before its end`);
    }
    const labelsAt = at + fixedBytes;
    // `subarray` is slower, above all that of a Buffer.
    visit(
      view.getUint32(at, true),
      new Uint8Array(buffer, byteOffset + at + 4, 16),
      new Uint8Array(buffer, byteOffset + labelsAt, labelsBytes),
    );
    at = labelsAt + labelsBytes;
  }
}

/** The compressed record; undefined if it should stay as it is. */
export function packSeries(record: Uint8Array): Uint8Array | undefined {
  const isWorthwhile = record.length >= packedBytesMin && record.length <= framePayloadBytesMax;
  return isWorthwhile ? zstdCompressSync(record, packOptions) : undefined;
}

/** Throws LOG_SERIES_CORRUPT. */
export function unpackSeries(packed: Uint8Array): Uint8Array {
  try {
    return zstdDecompressSync(packed, { maxOutputLength: framePayloadBytesMax });
  } catch (cause) {
    throw new TimbalaError('LOG_SERIES_CORRUPT', `series record of ${packed.length} bytes: not zstd`, { cause });
  }
}
