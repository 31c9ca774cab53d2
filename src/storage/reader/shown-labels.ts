// The names and values of labels in a part, without those that only deleted series have. A part may keep deleted series for years.
import type { Check } from '../../base/index.ts';
import { Matcher } from '../../model/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import type { Part, TimeInterval } from '../part/index.ts';
import type { Deletions } from './deletions.ts';
import { lookUpInPart } from './member-lookup.ts';

type Matchers = readonly Matcher[];

export class ShownLabels {
  readonly #part: Part;
  readonly #range: TimeInterval;
  readonly #check: Check;
  /** Positions of the series whose samples in the range are all deleted. */
  readonly #gone: ReadonlySet<number> = new Set();
  /** Selectors that cover those series. */
  readonly #deleted: readonly Matchers[] = [];

  constructor(part: Part, entry: PartEntry, deletions: Deletions, range: TimeInterval, check: Check) {
    this.#part = part;
    this.#range = range;
    this.#check = check;
    const startMs = Math.max(range.startMs, entry.minTimeMs);
    const endMs = Math.min(range.endMs, entry.maxTimeMs);
    const pending = deletions.pending(entry).filter((each) => each.startMs <= endMs && each.endMs >= startMs);
    if (pending.length === 0) return;
    // Most deletes cover all of the time, and then no series needs to be looked at.
    const whole = pending.filter((each) => each.startMs <= startMs && each.endMs >= endMs);
    const partial = pending.filter((each) => !whole.includes(each));
    const gone = new Set(deletions.hiddenIn(part, whole, check));
    const lookUp = lookUpInPart(part, deletions.ofPart(entry));
    for (const position of deletions.hiddenIn(part, partial, check)) {
      check();
      if (!gone.has(position) && lookUp.isDeleted(position, range)) gone.add(position);
    }
    this.#gone = gone;
    this.#deleted = pending.flatMap((each) => (each.fingerprints.length > 0 ? [[]] : deletions.selectorsOf(each)));
  }

  /** Sorted by UTF-8 bytes. */
  names(matchers: Matchers = []): string[] {
    const names = this.#part.labelNames(matchers, this.#range, this.#check);
    if (this.#gone.size === 0) return names;
    const ofDeleted = new Set(
      this.#deleted.flatMap((selector) => this.#part.labelNames(selector, undefined, this.#check)),
    );
    return names.filter((name) => !ofDeleted.has(name) || this.#shows([...matchers, new Matcher(name, '!=', '')]));
  }

  /** In the same order. With `limit`, at least that many of the first ones. */
  values(name: string, matchers: Matchers = [], limit?: number): string[] {
    // Each deleted series has one value at most.
    const values = this.#part.labelValues(name, matchers, this.#range, limit && limit + this.#gone.size, this.#check);
    if (this.#gone.size === 0) return values;
    const ofDeleted = new Set(
      this.#deleted.flatMap((selector) => this.#part.labelValues(name, selector, undefined, undefined, this.#check)),
    );
    return values.filter((value) => !ofDeleted.has(value) || this.#shows([...matchers, new Matcher(name, '=', value)]));
  }

  #shows(matchers: Matchers): boolean {
    const isShown = (position: number): boolean => !this.#gone.has(position) && this.#part.holds(position, this.#range);
    return this.#part.select(matchers, undefined, this.#check).some(isShown);
  }
}
