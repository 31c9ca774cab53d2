// Turns the selectors of a query worker into notes for the record. It tells only what is new to this worker today, so a repeated query
// costs a lookup.
import { dayMs, kib } from '../../base/index.ts';
import { type Matcher, metricNameLabel, type Tenants, tenantsText } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import { nameLengthMax, type NotedRead } from './record.ts';

/** Of the keys that a worker remembers. */
const toldLengthMax = 512 * kib;
/** A longer list of names counts as a pattern. */
const alternativesMax = 1000;
const shownLengthMax = 300;

function namesOf(ofName: readonly Matcher[]): readonly string[] | undefined {
  const equal = ofName.find(({ operator }) => operator === '=');
  if (equal) return [equal.value];
  return ofName.find(
    ({ operator, alternatives }) => operator === '=~' && alternatives && alternatives.length <= alternativesMax,
  )?.alternatives;
}

export class ReadNoter {
  readonly #clock: Clock;
  readonly #tell: (read: NotedRead) => void;
  readonly #told = new Set<string>();
  #toldLength = 0;
  #day = 0;

  constructor(clock: Clock, tell: (read: NotedRead) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** The `onRead` of a view. */
  listenerOf(tenants: Tenants, user: string): (matchers: readonly Matcher[], of: 'samples' | 'labels') => void {
    const scope = tenantsText(tenants);
    return (matchers, of) => {
      const ofName = matchers.filter(({ name }) => name === metricNameLabel);
      const names = namesOf(ofName)?.filter((name) => name.length <= nameLengthMax && this.#isNew(`${scope} ${name}`));
      if (names) return names.length > 0 ? this.#tell({ kind: 'names', tenants, names }) : undefined;
      const isBroad = ofName.every(({ operator, value }) => operator === '=~' && /^\.[*+]$/.test(value));
      // Editors list the labels of all metrics all the time, and no drop of a metric would break them.
      if (isBroad && of === 'labels') return;
      const selector = `{${matchers.join(', ')}}`.slice(0, shownLengthMax).toWellFormed();
      if (!this.#isNew(`${scope}\n${user}\n${isBroad ? selector : ofName.join()}`)) return;
      const pattern = ofName.map(({ name, operator, value }) => [name, operator, value] as const);
      this.#tell(
        isBroad ? { kind: 'broad', tenants, selector, user } : { kind: 'pattern', tenants, pattern, selector, user },
      );
    };
  }

  #isNew(key: string): boolean {
    const day = Math.floor(this.#clock.nowMs() / dayMs);
    if (day !== this.#day || this.#toldLength > toldLengthMax) {
      this.#told.clear();
      [this.#day, this.#toldLength] = [day, 0];
    }
    if (this.#told.has(key)) return false;
    this.#toldLength += key.length + 32;
    // A copy, because a substring would keep its whole query in memory.
    this.#told.add(structuredClone(key));
    return true;
  }
}
