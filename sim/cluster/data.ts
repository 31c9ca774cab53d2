// The data of simulated clusters: series with known fingerprints, samples with unique values, and their encoding.
import type { Digest } from '../../src/model/index.ts';
import { ByteReader, ByteWriter } from '../../src/base/index.ts';

export interface Sample {
  readonly series: number;
  readonly timestampMs: number;
  readonly value: number;
}

export interface DataSize {
  readonly partitionsCount: number;
  /** At most `seriesMax`. */
  readonly seriesCount: number;
}

/** The size unless a cluster is given another. It is so small that random faults often meet in one partition. */
export const partitionsCount = 8;
export const seriesCount = 24;

const seriesMax = 65_536;

export const keyOf = ({ series, timestampMs }: Sample): string => `${series}@${timestampMs}`;

const mask64 = (1n << 64n) - 1n;
const mask128 = (1n << 128n) - 1n;

function mix(value: bigint): bigint {
  let mixed = value & mask64;
  mixed = ((mixed ^ (mixed >> 30n)) * 0xbf58476d1ce4e5b9n) & mask64;
  mixed = ((mixed ^ (mixed >> 27n)) * 0x94d049bb133111ebn) & mask64;
  return mixed ^ (mixed >> 31n);
}

/** The first half (64 bits) of each series' fingerprint. */
const fingerprints: bigint[] = [];
const fingerprintOf = (series: number): bigint => (fingerprints[series] ??= mix(BigInt(series) + 1n));

export const fingerprintSumOf = (samples: readonly Sample[]): bigint =>
  samples.reduce((sum, { series }) => sum + fingerprintOf(series), 0n) & mask64;

export const partitionOf = (series: number, count = partitionsCount): number => series % count;

/** The first 32 bits of the fingerprint. A `FingerprintRange` refers to these. */
export const rangeBitsOf = (series: number): number => (rangeBits[series] ??= Number(fingerprintOf(series) >> 32n));
const rangeBits: number[] = [];

const rotate = (value: bigint, count: bigint): bigint => ((value << count) | (value >> (64n - count))) & mask64;
const hashes = new Map<number, bigint>();

/**
 * The hash of docs/formats/digests.md, for a fingerprint with two equal halves. Values are unique, so they are the key of the
 * cached hashes.
 */
export function hashOf({ series, timestampMs, value }: Sample): bigint {
  const key = value * seriesMax + series;
  let hash = hashes.get(key);
  if (hash === undefined) {
    const fingerprint = fingerprintOf(series);
    const a = mix(fingerprint + BigInt(timestampMs));
    const b = mix(fingerprint + BigInt(value));
    hash = (mix(b + rotate(a, 21n)) << 64n) | mix(a ^ rotate(b, 32n));
    hashes.set(key, hash);
    if (hashes.size > 1_000_000) hashes.clear();
  }
  return hash;
}

/** Count and sum modulo 2¹²⁸. */
export function digestOf(samples: readonly Sample[]): Digest {
  let sum = 0n;
  for (const sample of samples) sum = (sum + hashOf(sample)) & mask128;
  return { samplesCount: samples.length, sum };
}

/** `name` gives the number that is written for a series: its reference in payloads, and its own number elsewhere. */
export function encodeSamples(
  samples: readonly Sample[],
  name = (series: number): number => series,
): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(8 + samples.length * 16);
  writer.uvarint(samples.length);
  for (const { series, timestampMs, value } of samples) {
    writer.uvarint(name(series));
    writer.uvarint(timestampMs);
    writer.uvarint(value);
  }
  return writer.copy();
}

export function decodeSamples(bytes: Uint8Array, seriesOf = (name: number): number => name): Sample[] {
  const reader = new ByteReader(bytes);
  return Array.from({ length: reader.uvarint() }, () => ({
    series: seriesOf(reader.uvarint()),
    timestampMs: reader.uvarint(),
    value: reader.uvarint(),
  }));
}
