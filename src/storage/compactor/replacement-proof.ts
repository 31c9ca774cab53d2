// Proves that other parts hold all samples of a part whose values cannot be read.
//
// The index of that part still has the timestamps of each series, and a digest of each partition. The other parts must have a sample at
// each of these timestamps, and those samples must give the digests. If a partition has hidden samples, nobody can give these back, so
// its digest cannot be computed and the timestamps must do.
import type { Steps } from '../../base/index.ts';
import { mergeSamples, SampleBuffer } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, mergeParts, type Part, partitionOf } from '../part/index.ts';
import { DigestSums } from '../partitions/correction.ts';
import type { Deletions } from '../reader/deletions.ts';
import { maskSamples } from '../tombstones.ts';

export interface OpenEntry {
  readonly entry: PartEntry;
  readonly part: Part;
}

export interface ProofRequest {
  readonly kernel: PagesKernel;
  readonly unreadable: OpenEntry;
  readonly others: readonly OpenEntry[];
  readonly deletions: Deletions;
  /** Earlier samples are past retention. */
  readonly fromMs: number;
  /** The others have the values that count, even if those differ: two values were written at one timestamp, and the part had the loser. */
  readonly areValuesConfirmed: boolean;
}

/** Throws PART_CORRUPT if the part does not even have its digests, and the errors of reading the others. */
export function* isReplaced(request: ProofRequest): Steps<boolean> {
  try {
    return yield* bySeries(request);
  } catch (error) {
    if (!isPartDamage(error)) throw error;
    return yield* byTimeRange(request);
  }
}

function* bySeries(request: ProofRequest): Steps<boolean> {
  const { kernel, unreadable, deletions, fromMs, areValuesConfirmed } = request;
  const { entry, part } = unreadable;
  const wanted = new SampleBuffer();
  const held = new HeldSamples(request);
  const sums = new DigestSums();
  const withHidden = new Set<number>();
  for (let position = 0; position < entry.seriesCount; position++) {
    const fingerprint = part.fingerprint(position);
    part.readTimestamps(position, wanted);
    const storedCount = wanted.count;
    const deleted = deletions.ofPart(entry)?.(fingerprint, () => part.labels(position)) ?? [];
    maskSamples(wanted, 0, [{ startMs: -Infinity, endMs: fromMs - 1 }, ...deleted]);
    if (wanted.count < storedCount) withHidden.add(partitionOf(fingerprint));
    if (wanted.count > 0) {
      if (!takeValues(wanted, held.of(part.labelBytes(position), fingerprint, part.timeRange(position)))) return false;
      const { timestampsMs, values, count } = wanted;
      const sum = kernel.digestOf(fingerprint, timestampsMs, values, count);
      sums.add(partitionOf(fingerprint), { samplesCount: count, sum });
    }
    yield;
  }
  return areValuesConfirmed || hasDigests(part, sums, withHidden);
}

/** For a part whose series or timestamps are damaged. This succeeds only if the others have nothing else in its time. */
function* byTimeRange({ kernel, unreadable: { entry, part }, others, deletions }: ProofRequest): Steps<boolean> {
  const entries = new Map(others.map((other) => [other.part.meta, other.entry]));
  const merged = mergeParts(
    others.map((other) => other.part),
    {
      range: { startMs: entry.minTimeMs, endMs: entry.maxTimeMs },
      deletedIntervals: (fingerprint, labels, meta) =>
        deletions.ofPart(entries.get(meta) as PartEntry)?.(fingerprint, labels) ?? [],
    },
  );
  const sums = new DigestSums();
  for (let series = merged.next(); series; series = merged.next()) {
    const { timestampsMs, values, count } = series.samples;
    const sum = kernel.digestOf(series.fingerprint, timestampsMs, values, count);
    sums.add(partitionOf(series.fingerprint), { samplesCount: count, sum });
    yield;
  }
  return hasDigests(part, sums, new Set());
}

function hasDigests(part: Part, sums: DigestSums, skipped: ReadonlySet<number>): boolean {
  return part.digests().every(({ partition, count, sum }) => {
    const found = sums.of(partition);
    return skipped.has(partition) || (found.samplesCount === count && found.sum === sum);
  });
}

/** Gives each timestamp of `wanted` its value in `held`. False if one has none. */
function takeValues(wanted: SampleBuffer, held: SampleBuffer): boolean {
  const into = wanted.valueHalves;
  const from = held.valueHalves;
  for (let i = 0, at = 0; i < wanted.count; i++) {
    while (at < held.count && (held.timestampsMs[at] as number) < (wanted.timestampsMs[i] as number)) at++;
    if (at === held.count || held.timestampsMs[at] !== wanted.timestampsMs[i]) return false;
    // As halves, which keeps the bits of a NaN.
    into[2 * i] = from[2 * at] as number;
    into[2 * i + 1] = from[2 * at + 1] as number;
  }
  return true;
}

/** Looks series up in the other parts. */
class HeldSamples {
  readonly #request: ProofRequest;
  readonly #united = new SampleBuffer();
  readonly #samples = new SampleBuffer();
  readonly #scratch = new SampleBuffer();

  constructor(request: ProofRequest) {
    this.#request = request;
  }

  /** Valid until the next call. */
  of(labelBytes: Uint8Array, fingerprint: Uint8Array, times: Pick<PartEntry, 'minTimeMs' | 'maxTimeMs'>): SampleBuffer {
    const { others, deletions } = this.#request;
    this.#united.clear();
    for (const { entry, part } of others) {
      const position = part.positionOf(labelBytes);
      if (position === undefined) continue;
      this.#samples.clear();
      part.read(position, times.minTimeMs, times.maxTimeMs, this.#samples);
      const deleted = deletions.ofPart(entry)?.(fingerprint, () => part.labels(position)) ?? [];
      maskSamples(this.#samples, 0, deleted);
      if (this.#samples.count > 0) mergeSamples(this.#united, this.#samples, this.#scratch);
    }
    return this.#united;
  }
}
