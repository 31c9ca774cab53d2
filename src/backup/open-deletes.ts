// The deletes about which a restore or a sync must ask: those whose samples the origin may still have.
import { dayMs, TimbalaError } from '../base/index.ts';
import { type Matcher, storedTenant, tenantLabel, withoutDefaultTenant } from '../model/index.ts';
import type { OriginFacts, RememberedDelete } from './contracts.ts';

/**
 * An origin that has only heard of a delete may have its samples, as a second site does that has missed it. But the destination has no
 * reason to ask if it has heard of the delete from this very origin, or if it is the origin itself.
 */
export function openDeletes(from: OriginFacts, to: OriginFacts): RememberedDelete[] {
  const made = new Set(from.deletes.map(({ id }) => id));
  const heard = new Set(from.heardDeletes?.map(({ id }) => id));
  const ofDestination = (to.heardDeletes ?? []).filter(
    (each) => !heard.has(each.id) || (each.from !== from.id && to.id !== from.id),
  );
  const unknown = distinct([...to.deletes, ...ofDestination, ...(from.laterDeletes ?? [])]).filter(
    ({ id }) => !made.has(id),
  );
  return [...unknown, ...(from.missedDeletes ?? [])];
}

/** Each id once, as its first entry has it. */
export function distinct<Entry extends RememberedDelete>(deletes: readonly Entry[]): Entry[] {
  return Array.from(Map.groupBy(deletes, ({ id }) => id).values(), ([first]) => first as Entry);
}

/** False if the delete is only about other tenants. */
export function mayConcern({ selectors }: RememberedDelete, tenant: string | undefined): boolean {
  const isForeign = (matcher: Matcher): boolean =>
    tenant !== undefined && matcher.name === tenantLabel && !matcher.matches(storedTenant(tenant));
  return selectors.length === 0 || selectors.some((matchers) => !matchers.some(isForeign));
}

export function deleteText({ selectors, startMs, endMs }: RememberedDelete): string {
  const time = (timeMs: number, otherwise: string): string =>
    Math.abs(timeMs) < 3_000_000 * dayMs ? new Date(timeMs).toISOString() : otherwise;
  const series =
    selectors.map((matchers) => `{${withoutDefaultTenant(matchers).join()}}`).join(' or ') || 'some series';
  return `${series} from ${time(startMs, 'the beginning')} to ${time(endMs, 'the end')}`;
}

export function undecided(deletes: readonly RememberedDelete[], originPlace: string): TimbalaError {
  return new TimbalaError(
    'RESTORE_DELETES',
    `${originPlace} may still have samples that were deleted:\n` +
      deletes.map((each) => `  ${deleteText(each)}\n`).join('') +
      'Add --deleted=skip to leave them out, or --deleted=restore to bring them back. A restored value replaces a smaller one that was ' +
      'written as its correction. A selector, --start and --end limit what is brought back',
  );
}
