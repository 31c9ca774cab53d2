// Remembers which series of a head a selector matches. A head never removes a series, and registers each with a higher reference. So a
// selector reads the postings once, and afterwards tests only the series that are new. Half of a head may have `job="kubelet"`.
import { LRUCache } from 'lru-cache';
import type { Check } from '../../base/index.ts';
import { type Matcher, metricNameLabel, type ValueReader } from '../../model/index.ts';
import type { RefSet } from '../../wasm/index.ts';

/** To test one series costs as much as to read so many postings. */
const postingsPerTest = 32;
const entryBytes = 256;
/** A selector with more series than this fraction of the cache would displace too many others. */
const entryFractionMax = 1 / 4;

/** The series that a selector matches among the first `seriesCount` of the head, ascending. */
interface Matches {
  readonly seriesCount: number;
  readonly refs: Uint32Array;
}

/** Reads one label of some series. Undefined if no series of the head has it. */
type ValuesOf = (refs: Uint32Array, name: string) => ValueReader | undefined;

export class HeadMatches {
  readonly #valuesOf: ValuesOf;
  readonly #known: LRUCache<string, Matches>;

  constructor(valuesOf: ValuesOf, bytesMax: number) {
    this.#valuesOf = valuesOf;
    this.#known = new LRUCache({
      maxSize: bytesMax,
      sizeCalculation: ({ refs }, key) => entryBytes + key.length + refs.byteLength,
    });
  }

  /** Adds the matching series to an empty set. Otherwise it calls `search`, which must do that by the postings. */
  fill(set: RefSet, matchers: readonly Matcher[], check: Check, search: () => void): void {
    const key = matchers.join();
    const known = this.#known.get(key);
    const seriesCount = set.refsCount;
    if (known && postingsPerTest * (seriesCount - known.seriesCount) <= seriesCount) {
      const refs = known.seriesCount < seriesCount ? this.#extended(known, seriesCount, matchers, check) : known.refs;
      if (known.seriesCount < seriesCount) this.#known.set(key, { seriesCount, refs });
      return set.addRefs(refs);
    }
    search();
    if (Uint32Array.BYTES_PER_ELEMENT * set.count() > entryFractionMax * this.#known.maxSize) this.#known.delete(key);
    else this.#known.set(key, { seriesCount, refs: set.refs() });
  }

  #extended(known: Matches, seriesCount: number, matchers: readonly Matcher[], check: Check): Uint32Array {
    let added = new Uint32Array(seriesCount - known.seriesCount).map((_, i) => known.seriesCount + i);
    // A metric name leaves the fewest series for the other matchers.
    for (const matcher of matchers.toSorted((a, b) => Number(isOfName(b)) - Number(isOfName(a)))) {
      const valueAt = this.#valuesOf(added, matcher.name);
      let previous = '';
      let isMatch = matcher.matchesEmpty;
      added = added.filter((_, index) => {
        const value = valueAt?.(index) ?? '';
        if (value === previous) return isMatch;
        // A large regular expression takes milliseconds for one value.
        check();
        return (isMatch = matcher.matches((previous = value)));
      });
      if (added.length === 0) return known.refs;
    }
    const refs = new Uint32Array(known.refs.length + added.length);
    refs.set(known.refs);
    refs.set(added, known.refs.length);
    return refs;
  }
}

const isOfName = ({ name }: Matcher): boolean => name === metricNameLabel;
