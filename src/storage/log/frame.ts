// The byte layout of the WAL (docs/formats/log.md): segment headers and frames. This file does no input or output; the writer and the
// reader do.
//
// A checksum covers the segment's random id and the frame's offset, so a frame is only valid where it was written. Blocks of an older file
// that reappear after a crash, and frames moved within a file, are recognized as invalid.
import { crc32 } from 'node:zlib';
import { newerFormat } from '../newer-format.ts';

export const segmentHeaderBytes = 48;
export const frameHeaderBytes = 32;
/** A frame holds at most one request. A longer one is damaged, even if its checksum is valid. */
export const framePayloadBytesMax = 256 * 1024 * 1024;

export const frameTypes = {
  /** Series that the generation uses for the first time: reference, fingerprint and canonical labels. */
  series: 1,
  /** Samples of one request as columns (docs/formats/log-samples.md). */
  samples: 2,
  /** The generation was closed properly, and every earlier frame is durable. No payload. */
  end: 3,
  /** Like `samples`, but sent by another node of the cluster, not by a client. */
  copiedSamples: 4,
  /** Like `series`, but compressed. Only in segments of version 2. */
  packedSeries: 5,
} as const;

/** A generation with lanes has version 2. */
export type LogVersion = 1 | 2;
const versions: readonly LogVersion[] = [1, 2];
export const newestLogVersion = 2;

export interface SegmentHeader {
  readonly version: LogVersion;
  /** Random; part of every checksum in the file. */
  readonly fileId: bigint;
  readonly generation: number;
  readonly ingester: number;
  readonly segment: number;
  /** As in frames. Written when the segment is created, and updated while it grows, but not synced for that. */
  readonly durable: number;
}

export interface FrameHeader {
  readonly type: number;
  readonly generation: number;
  readonly ingester: number;
  /**
   * Number of the ingester's frame. The first one of a generation is generation × 2³² + 1, so the number rises over generations and
   * restarts.
   */
  readonly sequence: number;
  /** The highest sequence number of this run that was known to be on disk when the frame was written; 0 if there was none. */
  readonly durable: number;
  readonly payloadBytes: number;
}

const magic = new Uint8Array([0x54, 0x4d, 0x42, 0x4c, 0x4c, 0x4f, 0x47]); // TMBLLOG

const segmentName = /^(\d+)-(\d+)-(\d+)$/;

export function segmentPath(generation: number, ingester: number, segment: number): string {
  return `log/${generation}-${ingester}-${segment}`;
}

/** Parses a file name in log/. Returns undefined if it is not the name of a segment. */
export function parseSegmentName(name: string): { generation: number; ingester: number; segment: number } | undefined {
  const match = segmentName.exec(name);
  if (!match) return undefined;
  return { generation: Number(match[1]), ingester: Number(match[2]), segment: Number(match[3]) };
}

/** The number before the first frame of a generation. */
export function firstSequence(generation: number): number {
  return generation * 2 ** 32;
}

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(segmentHeaderBytes);
  const view = new DataView(bytes.buffer);
  bytes.set([...magic, header.version]);
  view.setBigUint64(8, header.fileId, true);
  view.setUint32(16, header.generation, true);
  view.setUint32(20, header.segment, true);
  view.setUint16(24, header.ingester, true);
  view.setBigUint64(32, BigInt(header.durable), true);
  view.setUint32(44, crc32(bytes.subarray(0, 44)), true);
  return bytes;
}

/**
 * Returns undefined if the bytes are not a valid segment header. Throws LOG_VERSION for a newer version. A damaged version number is not a
 * newer version: with the right number, the rest of the header is valid.
 */
export function decodeSegmentHeader(bytes: Uint8Array, path: string): SegmentHeader | undefined {
  if (bytes.length < segmentHeaderBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, segmentHeaderBytes);
  const isWhole = (header: Uint8Array): boolean => view.getUint32(44, true) === crc32(header.subarray(0, 44));
  const version = versions.find((each) => each === bytes[7]);
  if (version === undefined && bytes[7] !== 0 && magic.every((byte, index) => bytes[index] === byte)) {
    if (versions.some((known) => isWhole(bytes.subarray(0, segmentHeaderBytes).with(7, known)))) return undefined;
    throw newerFormat({ kind: 'LOG', path, found: `format version ${bytes[7]}`, known: newestLogVersion });
  }
  if (version === undefined || !isWhole(bytes)) return undefined;
  return {
    version,
    fileId: view.getBigUint64(8, true),
    generation: view.getUint32(16, true),
    segment: view.getUint32(20, true),
    ingester: view.getUint16(24, true),
    durable: Number(view.getBigUint64(32, true)),
  };
}

/** The start value for the checksums of a segment's frames. */
export function seedOf(fileId: bigint): number {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, fileId, true);
  return crc32(bytes);
}

/** Computes and verifies the checksums of one segment's frames. */
export class FrameCodec {
  readonly #seed: number;
  readonly #place = new DataView(new ArrayBuffer(8));
  readonly #placeBytes = new Uint8Array(this.#place.buffer);

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Writes the header of a frame. Its payload must follow the header in `bytes`. `offset` is the frame's offset in the file. */
  seal(bytes: Uint8Array, at: number, offset: number, header: FrameHeader): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset + at, frameHeaderBytes);
    view.setUint32(0, header.payloadBytes, true);
    view.setUint8(8, header.type);
    view.setUint8(9, 0);
    view.setUint16(10, header.ingester, true);
    view.setUint32(12, header.generation, true);
    view.setBigUint64(16, BigInt(header.sequence), true);
    view.setBigUint64(24, BigInt(header.durable), true);
    view.setUint32(4, this.#checksum(bytes, at, offset, header.payloadBytes), true);
  }

  /** Returns the header at `at`, if `bytes` contains a complete, valid frame there that was written at `offset`. */
  open(bytes: Uint8Array, at: number, offset: number): FrameHeader | undefined {
    if (bytes.length - at < frameHeaderBytes) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset + at, frameHeaderBytes);
    const payloadBytes = view.getUint32(0, true);
    if (payloadBytes > bytes.length - at - frameHeaderBytes) return undefined;
    if (view.getUint32(4, true) !== this.#checksum(bytes, at, offset, payloadBytes)) return undefined;
    return {
      type: view.getUint8(8),
      ingester: view.getUint16(10, true),
      generation: view.getUint32(12, true),
      sequence: Number(view.getBigUint64(16, true)),
      durable: Number(view.getBigUint64(24, true)),
      payloadBytes,
    };
  }

  #checksum(bytes: Uint8Array, at: number, offset: number, payloadBytes: number): number {
    this.#place.setBigUint64(0, BigInt(offset), true);
    const seeded = crc32(this.#placeBytes, this.#seed);
    const length = crc32(bytes.subarray(at, at + 4), seeded);
    return crc32(bytes.subarray(at + 8, at + frameHeaderBytes + payloadBytes), length);
  }
}
