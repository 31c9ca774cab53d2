// Storage of histograms and exemplars (docs/formats/histograms.md). Each sample of a companion (companions.ts) stands
// for one histogram, or for all exemplars at its timestamp. Its value is made from their count and a checksum of their
// canonical bytes. The bytes themselves are stored and sent beside the samples.
import { crc32 } from 'node:zlib';
import { compareBytes } from '../base/index.ts';
import { areExemplars, encodedExemplarsCount } from './exemplars.ts';
import { encodedCount } from './histogram-bytes.ts';

/** The upper half of the largest finite double, so that a stand-in is never a NaN. */
const countHighMax = 0x7fefffff;

interface WithBodies {
  bodies: SampleBodies | undefined;
}

const scratch = new DataView(new ArrayBuffer(8));

/**
 * The value that stands for a histogram or for exemplars, as halves. At the same timestamp, the one with the larger
 * count wins in the merge order.
 */
export function standInOf(encoded: Uint8Array): { readonly high: number; readonly low: number } {
  scratch.setFloat64(0, areExemplars(encoded) ? encodedExemplarsCount(encoded) : encodedCount(encoded));
  return { high: Math.min(scratch.getUint32(0), countHighMax), low: crc32(encoded) };
}

/** The same as the bits of one value. */
export function standInBitsOf(encoded: Uint8Array): bigint {
  const { high, low } = standInOf(encoded);
  return (BigInt(high) << 32n) | BigInt(low);
}

interface SampleColumns {
  readonly timestampsMs: Float64Array;
  readonly valueHalves: Uint32Array;
}

/** Canonical bytes by timestamp, for the samples of a buffer. There may be more of them than samples. */
export class SampleBodies {
  /** Usually one for each timestamp; conflicts are rare. */
  readonly #byTime = new Map<number, Uint8Array | readonly Uint8Array[]>();

  add(timestampMs: number, encoded: Uint8Array): void {
    const known = this.#byTime.get(timestampMs);
    if (known === undefined) {
      this.#byTime.set(timestampMs, encoded);
      return;
    }
    const all = known instanceof Uint8Array ? [known] : known;
    if (!all.some((other) => compareBytes(other, encoded) === 0)) this.#byTime.set(timestampMs, [...all, encoded]);
  }

  addAll(other: SampleBodies): void {
    for (const [timestampMs, known] of other.#byTime) {
      for (const encoded of known instanceof Uint8Array ? [known] : known) this.add(timestampMs, encoded);
    }
  }

  /** The canonical bytes that a sample of a SampleBuffer stands for. Undefined if they are missing here. */
  of({ timestampsMs, valueHalves }: SampleColumns, index: number): Uint8Array | undefined {
    const known = this.#byTime.get(timestampsMs[index] as number);
    const isMeant = (encoded: Uint8Array): boolean => {
      const { high, low } = standInOf(encoded);
      return high === valueHalves[2 * index + 1] && low === valueHalves[2 * index];
    };
    if (known instanceof Uint8Array) return isMeant(known) ? known : undefined;
    return known?.find(isMeant);
  }
}

/** Adds bodies to a SampleBuffer. */
export function addBodies(
  into: WithBodies,
  found: Iterable<{ readonly timestampMs: number; readonly encoded: Uint8Array }>,
): void {
  for (const { timestampMs, encoded } of found) {
    into.bodies ??= new SampleBodies();
    into.bodies.add(timestampMs, encoded);
  }
}

/** Adds the bodies of another SampleBuffer. */
export function uniteBodies(into: WithBodies, other: WithBodies): void {
  if (!other.bodies) return;
  if (into.bodies) into.bodies.addAll(other.bodies);
  else into.bodies = other.bodies;
}
