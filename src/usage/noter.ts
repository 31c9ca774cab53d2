// Turns selectors into notes for the record. It tells only what is new to it today, so a repeated query costs a lookup.
import { dayMs, kib } from '../base/index.ts';
import { Matcher, metricNameLabel, plainSelectorOf, type Tenants, tenantsText } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import type { ReadListener } from '../promql/index.ts';
import { isRecordable, type NotedRead } from './record.ts';

/** In the place of a user's name. */
export const ruleReader = 'a rule';
/** Previews have a matcher for this label, which no series has. Grafana's Metrics Drilldown has begun that. */
const previewLabel = '__ignore_usage__';
/** Of the keys that it remembers. */
const toldLengthMax = 512 * kib;
/** A longer selector is cut. It then counts as a broad read that may need any metric. */
const selectorLengthMax = 64 * kib;

function namesOf(ofName: readonly Matcher[]): readonly string[] | undefined {
  const equal = ofName.find(({ operator }) => operator === '=');
  if (equal) return [equal.value];
  return ofName.find(({ operator, alternatives }) => operator === '=~' && alternatives)?.alternatives;
}

const takesAnyName = ({ name, operator, value }: Matcher): boolean =>
  name === metricNameLabel && (operator === '=~' ? /^\.[*+]$/.test(value) : operator === '!=' && value === '');

export class ReadNoter {
  readonly #clock: Clock;
  readonly #tell: (read: NotedRead) => void;
  /** For each key, the number of the request that has had it first today. */
  readonly #told = new Map<string, number>();
  #toldLength = 0;
  #day = 0;
  #requestsCount = 0;

  constructor(clock: Clock, tell: (read: NotedRead) => void) {
    this.#clock = clock;
    this.#tell = tell;
  }

  /** For one request. */
  listenerOf(tenants: Tenants, user: string): ReadListener {
    const scope = tenantsText(tenants);
    const request = this.#requestsCount++;
    const noteBroad = (selector: string): void => {
      const key = `${scope}\n${user}\n${selector}`;
      const isFirst = this.#isNew(key, request);
      if (isFirst || (this.#told.get(key) !== request && this.#isNew(`${key}\nagain`, request)))
        this.#tell({ kind: 'broad', tenants, selector, user, isRepeated: !isFirst });
    };
    return (matchers, lookup) => {
      if (lookup?.label === metricNameLabel) return;
      // A rule needs its metric even if its expression was copied from a preview.
      if (user !== ruleReader && matchers.some(({ name }) => name === previewLabel)) return;
      const ofName = matchers.filter(({ name }) => name === metricNameLabel);
      const names = namesOf(ofName)?.filter((name) => isRecordable(name) && this.#isNew(`${scope} ${name}`, request));
      if (names) return names.length > 0 ? this.#tell({ kind: 'names', tenants, names }) : undefined;
      const isBroad = ofName.every(takesAnyName);
      // Editors list all labels, and all values of a label, all the time.
      if (isBroad && lookup && (lookup.label === undefined || matchers.every(takesAnyName))) return;
      // The values of a label come only from series that have it.
      const needed = lookup?.label === undefined ? matchers : [...matchers, new Matcher(lookup.label, '!=', '')];
      const selector = `{${needed.join(', ')}}`.slice(0, selectorLengthMax);
      const patternText = ofName.join();
      if (isBroad || patternText.length > selectorLengthMax) return noteBroad(selector);
      if (!this.#isNew(`${scope}\n${patternText}`, request)) return;
      const pattern = plainSelectorOf(ofName);
      this.#tell({ kind: 'pattern', tenants, pattern, selector, user });
    };
  }

  #isNew(key: string, request: number): boolean {
    const day = Math.floor(this.#clock.nowMs() / dayMs);
    if (day !== this.#day || this.#toldLength > toldLengthMax) {
      this.#told.clear();
      this.#day = day;
      this.#toldLength = 0;
    }
    if (this.#told.has(key)) return false;
    this.#toldLength += key.length + 32;
    // A copy, because a substring would keep its whole query in memory.
    this.#told.set(structuredClone(key), request);
    return true;
  }
}
