// What the record says of the metrics of one tenant. Patterns are tried on the names only here, so that they also cover metrics that came
// after the read.
import type { Check } from '../base/index.ts';
import { matchersOf, type PlainSelector } from '../model/index.ts';
import { type LossCause, type PlainReads, repeats, type SelectorRead } from './plain-record.ts';

/** Of a tenant with fewer metrics, even a narrow pattern may match most. */
const broadMatchesMin = 10;

export interface KnownBroadRead extends SelectorRead {
  /** The metrics of a pattern that matches most, or else the whole selector. */
  readonly needs: ReadonlySet<string> | string;
}

export interface LastReads {
  readonly lostDay: number;
  readonly lostCause: LossCause | undefined;
  readonly cutDay: number;
  readonly dayOf: ReadonlyMap<string, number>;
  /** The repeated ones first, and then the newest. */
  readonly broad: readonly KnownBroadRead[];
}

/** `tables`: those of the tenant, and those that count for each. */
export function lastReadsOf(tables: readonly PlainReads[], metrics: readonly string[], check: Check): LastReads {
  const dayOf = new Map<string, number>();
  const mark = (metric: string, day: number): void => void dayOf.set(metric, Math.max(day, dayOf.get(metric) ?? 0));
  const broad: KnownBroadRead[] = [];
  for (const table of tables) {
    for (const [name, day] of table.names) mark(name, day);
    for (const [key, read] of table.broad) broad.push({ ...read, needs: (JSON.parse(key) as [string, string])[1] });
    for (const [key, read] of table.patterns) {
      const matchers = matchersOf(JSON.parse(key) as PlainSelector);
      const matching = metrics.filter((metric) => (check(), matchers.every((matcher) => matcher.matches(metric))));
      if (matching.length > Math.max(broadMatchesMin, metrics.length / 2))
        broad.push({ ...read, needs: new Set(matching) });
      else for (const metric of matching) mark(metric, read.day);
    }
  }
  const [{ lostDay = 0, lostCause = undefined } = {}] = tables.toSorted((a, b) => b.lostDay - a.lostDay);
  const cutDay = Math.max(0, ...tables.map((table) => table.cutDay ?? 0));
  broad.sort((a, b) => (b.repeats ?? repeats.never) - (a.repeats ?? repeats.never) || b.day - a.day);
  return { lostDay, lostCause, cutDay, dayOf, broad };
}
