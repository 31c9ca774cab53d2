// Tells counters from gauges by how their values move. A block has no types, and Thanos needs none: it chooses the aggregate by
// the function of a query. A counter rises, and now and then begins again near zero. A gauge also falls a little, or often.
import type { FloatAggregates } from './aggregates.ts';
import { counterWindows } from './floats.ts';

export type Kind = 'counter' | 'gauge';

/** Some counters of kernels step back now and then, so a few dips prove nothing. */
const dipsFractionMin = 1 / 10;
/** A counter of what a program does at its start is soon back at its value, so its restart looks like a dip. */
const dipsCountMin = 5;
/** A program in a crash loop swings too, but not for most of its history. */
const swingsFractionMin = 1 / 2;
/** A gauge that is only ever 0 or 1 "resets" in half of its changes. So does a counter of very rare events. */
const resetsFractionMax = 1 / 4;

/** Counts the windows in which values have changed, of one series or of several. */
export class Behaviour {
  /** Without a fall. */
  #risesCount = 0;
  /** With one fall, to half of the value or less. */
  #resetsCount = 0;
  /** With several such falls. */
  #swingsCount = 0;
  /** With a smaller fall, or with values that no counter has. */
  #dipsCount = 0;

  addChunk(aggregates: FloatAggregates): void {
    const windows = counterWindows(aggregates);
    if (!windows) this.#dipsCount += aggregates.timesMs.length;
    for (const { from, to, peaksSum, minimum, top } of windows ?? []) {
      if (peaksSum === 0) this.#risesCount += Number(to > from);
      else if (minimum > top / 2) this.#dipsCount++;
      else if (peaksSum > top) this.#swingsCount++;
      else this.#resetsCount++;
    }
  }

  add(other: Behaviour): void {
    this.#risesCount += other.#risesCount;
    this.#resetsCount += other.#resetsCount;
    this.#swingsCount += other.#swingsCount;
    this.#dipsCount += other.#dipsCount;
  }

  get changesCount(): number {
    return this.#risesCount + this.#resetsCount + this.#swingsCount + this.#dipsCount;
  }

  /** Undefined: both kinds behave like this. */
  get kind(): Kind | undefined {
    const { changesCount } = this;
    if (changesCount === 0) return undefined;
    if (
      this.#dipsCount >= Math.max(dipsCountMin, dipsFractionMin * changesCount) ||
      this.#swingsCount > swingsFractionMin * changesCount
    )
      return 'gauge';
    const deepFallsCount = this.#resetsCount + this.#swingsCount;
    return deepFallsCount <= resetsFractionMax * changesCount && this.#dipsCount <= deepFallsCount
      ? 'counter'
      : undefined;
  }
}
