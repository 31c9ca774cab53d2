// The proof of a rewrite: the digests of its inputs are those of its outputs, and of what it has left out on purpose
// (docs/decisions/0048-proved-rewrites.md). The outputs count by their stored digests, which reading them back has shown to be right.
import { errorText, hasCode, mib, type Steps, uncounted } from '../../base/index.ts';
import { decodeLabels, SampleBuffer, standsForBodies } from '../../model/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { PartCaches } from '../index/block-cache.ts';
import { partitionOf } from './digests.ts';
import { Mismatch, namesIn } from './mismatch.ts';
import { checkSamples, type Flaws, WrongSamples } from './part-check.ts';
import { openPart, type Part } from './part.ts';
import type { PartSeries } from './types.ts';

const readBackCacheBytes = 16 * mib;

/** Adds up hashes by partition. Inputs count as negative, so everything adds up to 0. */
export class Balance {
  readonly sums = new Map<number, bigint>();
  /** Samples without their histogram or exemplars: those of the outputs, less those of the inputs. */
  lackingCount = 0;
  /** The partitions of such samples in the outputs. */
  readonly withLacking: number[] = [];
  #isByPartition = true;

  add(partition: number, sum: bigint): void {
    this.sums.set(partition, (this.sums.get(partition) ?? 0n) + sum);
  }

  addSamples(kernel: PagesKernel, fingerprint: Uint8Array, { timestampsMs, values, count }: SampleBuffer): void {
    if (count > 0) this.add(partitionOf(fingerprint), kernel.digestOf(fingerprint, timestampsMs, values, count));
  }

  /** For a series of an input that has no digests. */
  takeSamples(kernel: PagesKernel, { labelBytes, fingerprint, samples }: PartSeries): void {
    const hasBodies = standsForBodies(decodeLabels(labelBytes));
    const { timestampsMs, values, count, bodies } = samples;
    this.add(partitionOf(fingerprint), -kernel.digestOf(fingerprint, timestampsMs, values, count));
    if (!hasBodies) return;
    for (let i = 0; i < count; i++) if (!bodies?.of(samples, i)) this.lackingCount--;
  }

  addOutput(part: Part): void {
    for (const { partition, sum } of part.digests()) this.add(partition, sum);
    const lackingCount = part.lackingCount();
    this.lackingCount += lackingCount;
    if (lackingCount > 0) this.withLacking.push(...part.partitionsWithLacking());
  }

  /** `digests`: of those samples of the part that were to be rewritten, or only their total. */
  takeInput(part: Part, digests: bigint | Iterable<{ readonly partition: number; readonly sum: bigint }>): void {
    if (typeof digests === 'bigint') {
      this.#isByPartition = false;
      this.add(0, -digests);
    } else for (const { partition, sum } of digests) this.add(partition, -sum);
    this.lackingCount -= part.lackingCount();
  }

  get total(): bigint {
    return BigInt.asUintN(
      128,
      this.sums.values().reduce((total, sum) => total + sum, 0n),
    );
  }

  /** Throws Mismatch. It looks for the names of the series in `named`. */
  settle(named: readonly Part[]): void {
    const isEven = this.total === 0n;
    if (isEven && this.lackingCount <= 0) return;
    const uneven = [...this.sums].flatMap(([partition, sum]) =>
      this.#isByPartition && BigInt.asUintN(128, sum) !== 0n ? partition : [],
    );
    const partitions = isEven ? this.withLacking : uneven;
    const what = isEven
      ? 'histograms or exemplars got lost'
      : 'the new data files have other samples than their inputs';
    throw new Mismatch('source', what + namesIn(named, partitions), partitions);
  }
}

/** Reads a part that was just written, with fresh caches. `kernel` must be another one than that of its writer. Throws Mismatch. */
export function* readBack(disk: Disk, directory: string, kernel: PagesKernel): Steps<Flaws> {
  try {
    using part = openPart(disk, directory, kernel, new PartCaches({ bytesMax: readBackCacheBytes }));
    return yield* checkNew(part);
  } catch (error) {
    if (!hasCode(error, 'PART_CORRUPT')) throw error;
    throw new Mismatch('writer', `the new data file can't be read (${errorText(error)})`);
  }
}

function* checkNew(part: Part): Steps<Flaws> {
  try {
    const flaws = yield* uncounted(checkSamples(part));
    if (flaws.derived)
      throw new Mismatch('writer', `in the new data file, ${flaws.derived.reason}`, flaws.derived.ofRollups);
    return flaws;
  } catch (error) {
    if (!(error instanceof WrongSamples)) throw error;
    const { partitions } = error;
    throw new Mismatch(
      'writer',
      `the new data file has other samples than were written${namesIn([part], partitions)}`,
      partitions,
    );
  }
}

/**
 * Reads all samples of some partitions of a part, and compares them with its digests. `sumOf` gets each series, and returns the sum of its
 * hashes. `partitions` must be ascending. Throws what `Part.readAll` throws.
 */
export function* readProved(
  part: Part,
  partitions: Uint32Array,
  sumOf = (fingerprint: Uint8Array, { timestampsMs, values, count }: SampleBuffer): bigint =>
    part.kernel.digestOf(fingerprint, timestampsMs, values, count),
): Steps<void> {
  const balance = new Balance();
  const stored = part.digestsOf(partitions);
  for (const { partition, sum } of stored) balance.add(partition, -sum);
  const positions = part.positionsIn(Uint32Array.from(stored, ({ partition }) => partition));
  const samples = new SampleBuffer();
  for (const [index, position] of positions.entries()) {
    const fingerprint = part.fingerprint(position);
    samples.clear();
    part.readAll(position, samples, () => positions.subarray(index + 1));
    balance.add(partitionOf(fingerprint), sumOf(fingerprint, samples));
    yield;
  }
  if (balance.total !== 0n) throw part.corrupt('its samples are not those of its digests');
}
