// A capture is what a real Prometheus has sent, because real values compress as no generated ones do. The file is compressed by zstd.
// It has the bodies of remote write 1.0 requests in the order of their arrival, each after its length (4 bytes, little-endian).
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteReader, mib } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { FieldReader, unwrapSnappy } from '../../src/wire/index.ts';
import { externalData } from './external-data.ts';

export const defaultCapture = externalData('data/capture-15s.rw.zst');

const lengthBytes = 4;
const requestBytesMax = 64 * mib;
const fields = { series: 1, label: 1, sample: 2, labelName: 1, labelValue: 2 } as const;
/** Field 1 of a sample, with eight bytes. The only other field is its timestamp. */
const sampleValueTag = 9;

export interface CapturedSample {
  readonly labels: Labels;
  readonly timeMs: number;
  /** The bits of the value, because a number may not preserve a stale marker. */
  readonly bits: bigint;
}

export function encodeCapture(bodies: readonly Uint8Array[]): Uint8Array {
  const pieces = bodies.flatMap((body) => {
    const length = Buffer.alloc(lengthBytes);
    length.writeUInt32LE(body.length);
    return [length, body];
  });
  return zstdCompressSync(Buffer.concat(pieces));
}

/** Returns the bodies, ready to be sent. */
export function decodeCapture(file: Uint8Array): Uint8Array[] {
  const bytes = zstdDecompressSync(file);
  const bodies: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + lengthBytes;
    at = start + bytes.readUInt32LE(at);
    bodies.push(bytes.subarray(start, at));
  }
  return bodies;
}

function contentsOf(message: Uint8Array, field: number): Uint8Array[] {
  const contents: Uint8Array[] = [];
  for (const reader = FieldReader.of(message); reader.next();) {
    if (reader.field === field) contents.push(reader.bytes());
    else reader.skip();
  }
  return contents;
}

function decodeLabel(label: Uint8Array): [name: string, value: string] {
  const textOf = (field: number): string => Buffer.concat(contentsOf(label, field)).toString();
  return [textOf(fields.labelName), textOf(fields.labelValue)];
}

function decodeSample(message: Uint8Array, labels: Labels): CapturedSample {
  const sample = { labels, timeMs: 0, bits: 0n };
  for (const reader = new ByteReader(message); reader.remaining > 0;) {
    if (reader.uvarint() === sampleValueTag) sample.bits = Buffer.from(reader.bytes(8)).readBigUInt64LE();
    else sample.timeMs = reader.uvarint();
  }
  return sample;
}

const seriesOf = (body: Uint8Array): Uint8Array[] => contentsOf(unwrapSnappy(body, requestBytesMax), fields.series);

/** Counts the float samples of one body, without decoding labels. Throws if it is malformed. */
export const countSamples = (body: Uint8Array): number =>
  seriesOf(body).reduce((sum, series) => sum + contentsOf(series, fields.sample).length, 0);

/** The float samples of one body. Throws if it is malformed. */
export function samplesOf(body: Uint8Array): CapturedSample[] {
  return seriesOf(body).flatMap((series) => {
    const labels = Labels.of(contentsOf(series, fields.label).map(decodeLabel));
    return contentsOf(series, fields.sample).map((sample) => decodeSample(sample, labels));
  });
}
