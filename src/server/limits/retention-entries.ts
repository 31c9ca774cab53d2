// The entries of retention in the document `limits` as selectors of stored series, and the way back for people.
import type { ShownEntry, ShownKeep } from '../../api/index.ts';
import type { Limits, RetentionEntry } from '../../limits/index.ts';
import {
  defaultTenant,
  hasTenant,
  horizonTiming,
  type KeepEntry,
  noHorizonMs,
  storedTenant,
  tenantLabel,
  type Tenants,
} from '../../model/index.ts';
import { type CompactorReport, writtenMatchersOf } from '../../storage/index.ts';

/** By selector. Of entries with the same matchers, in whatever order, only the shortest is left. */
export function keepEntriesOf(limits: Limits | undefined): KeepEntry[] {
  const keeps = new Map<string, number>();
  const add = (entries: readonly RetentionEntry[], ...scope: RetentionEntry['match']): void => {
    for (const { match, keepMs } of entries) {
      const selector = JSON.stringify([...scope, ...match.toSorted()]);
      keeps.set(selector, Math.min(keepMs, keeps.get(selector) ?? Infinity));
    }
  };
  add(limits?.retention ?? []);
  for (const [name, { retention }] of limits?.tenants ?? []) add(retention, [tenantLabel, '=', storedTenant(name)]);
  return Array.from(keeps, ([selector, keepMs]) => ({ selector, keepMs })).sort((a, b) =>
    a.selector < b.selector ? -1 : 1,
  );
}

export function shownKeep(entry: KeepEntry): ShownKeep {
  const matchers = writtenMatchersOf(entry);
  const ofTenant = matchers.find(({ name }) => name === tenantLabel);
  const own = matchers.filter((matcher) => matcher !== ofTenant);
  return {
    tenant: ofTenant ? ofTenant.value || defaultTenant : null,
    match: own.length === 0 ? '' : `{${own.join(', ')}}`,
    keepMs: entry.keepMs,
  };
}

/** The entries in force that apply to these tenants. */
export function shownEntries({ entries, restEndMs }: CompactorReport['horizons'], tenants: Tenants): ShownEntry[] {
  return entries
    .map((entry) => {
      const { hiddenBeforeMs, restingBeforeMs, removedBeforeMs } = entry;
      // An entry that came during a rest takes part in the next one.
      const undoUntilMs = restEndMs + (restingBeforeMs === noHorizonMs ? horizonTiming.horizonRestMs : 0);
      return {
        ...shownKeep(entry),
        hiddenBeforeMs,
        removedBeforeMs: removedBeforeMs === noHorizonMs ? null : removedBeforeMs,
        undoUntilMs,
      };
    })
    .filter(({ tenant }) => tenant === null || hasTenant(tenants, tenant));
}
