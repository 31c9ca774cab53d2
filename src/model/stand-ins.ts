// Storage of histograms and exemplars (docs/formats/histograms.md). Each sample of a companion (companions.ts) stands
// for one histogram, or for all exemplars at its timestamp. Its value is made from their count and a checksum of their
// canonical bytes. The bytes themselves are stored and sent beside the samples.
import { crc32 } from 'node:zlib';
import { firstNotBefore, reportIfBug } from '../base/index.ts';
import { areExemplars, encodedExemplarsCount } from './exemplars.ts';
import { decodeHistogram, encodedCount, encodeHistogram } from './histogram-bytes.ts';

/** The upper half of the largest finite double, so that a stand-in is never a NaN. */
const countHighMax = 0x7fefffff;

interface WithBodies {
  bodies: SampleBodies | undefined;
}

interface Body {
  readonly timestampMs: number;
  readonly encoded: Uint8Array;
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

/**
 * The same histogram with other signs of the zeros in its threshold and its bounds. In the parts of releases up to 0.4.0, a histogram
 * has the signs of the first one of its run.
 */
function withOtherZeros(encoded: Uint8Array): Uint8Array[] {
  if (areExemplars(encoded)) return [];
  const turned = (value: number): number => (value === 0 ? -value : value);
  try {
    const histogram = decodeHistogram(encoded);
    const zeroThreshold = turned(histogram.zeroThreshold);
    const customBounds = histogram.customBounds.map(turned);
    const changes = [{ customBounds }, { zeroThreshold }, { customBounds, zeroThreshold }];
    return changes.map((change) => encodeHistogram({ ...histogram, ...change }));
  } catch (error) {
    return reportIfBug(error) ?? [];
  }
}

interface SampleColumns {
  readonly timestampsMs: Float64Array;
  readonly valueHalves: Uint32Array;
}

/** Canonical bytes by timestamp, for the samples of a buffer. There may be more of them than samples. */
export class SampleBodies {
  /** Usually one for each timestamp; conflicts and copies are rare. In time order, if `#isSorted`. */
  readonly #bodies: Body[] = [];
  #isSorted = true;
  /** The place after the last body that was found. Most callers ask for one sample after another. */
  #next = 0;

  add(body: Body): void {
    const bodies = this.#bodies;
    if (bodies.length > 0 && body.timestampMs < (bodies[bodies.length - 1] as Body).timestampMs) this.#isSorted = false;
    bodies.push(body);
  }

  addAll(other: SampleBodies): void {
    if (other !== this) for (const body of other.#bodies) this.add(body);
  }

  /** The canonical bytes that a sample of a SampleBuffer stands for. Undefined if they are missing here. */
  of({ timestampsMs, valueHalves }: SampleColumns, index: number): Uint8Array | undefined {
    const timestampMs = timestampsMs[index] as number;
    const bodies = this.#bodies;
    for (let at = this.#placeOf(timestampMs); at < bodies.length; at++) {
      const { timestampMs: foundMs, encoded } = bodies[at] as Body;
      if (foundMs !== timestampMs) break;
      const { high, low } = standInOf(encoded);
      if (high !== valueHalves[2 * index + 1]) continue;
      const checksum = valueHalves[2 * index];
      const found = low === checksum ? encoded : withOtherZeros(encoded).find((other) => crc32(other) === checksum);
      if (!found) continue;
      this.#next = at + 1;
      return found;
    }
    return undefined;
  }

  /** The place of the first body at this time or later. */
  #placeOf(timestampMs: number): number {
    const bodies = this.#bodies;
    if (!this.#isSorted) bodies.sort((a, b) => a.timestampMs - b.timestampMs);
    this.#isSorted = true;
    const isBefore = (at: number): boolean => (bodies[at] as Body).timestampMs < timestampMs;
    const next = this.#next;
    if (next > 0 && next < bodies.length && isBefore(next - 1) && !isBefore(next)) return next;
    return firstNotBefore(0, bodies.length, isBefore);
  }
}

/** Adds bodies to a SampleBuffer. */
export function addBodies(into: WithBodies, found: Iterable<Body>): void {
  for (const body of found) (into.bodies ??= new SampleBodies()).add(body);
}

/** Adds the bodies of another SampleBuffer. */
export function uniteBodies(into: WithBodies, other: WithBodies): void {
  if (!other.bodies) return;
  if (into.bodies) into.bodies.addAll(other.bodies);
  else into.bodies = other.bodies;
}
