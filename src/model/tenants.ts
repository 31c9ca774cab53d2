// Tenants share one storage, and are kept apart by a label that no sender may use. The series of `default` do not have it, so all that was
// stored without tenants belongs to `default`.
import type { Labels } from './labels.ts';
import { Matcher } from './matcher.ts';

export const tenantLabel = '__tenant__';
export const defaultTenant = 'default';

/** A list is never empty, and has no name twice. */
export type Tenants = readonly string[] | 'all';

export const defaultTenants: Tenants = [defaultTenant];

export const tenantNameExpected = 'expected 1 to 64 letters, digits, - and _';
export const isTenantName = (name: string): boolean => /^[\w-]{1,64}$/.test(name);

export const tenantOf = (stored: Labels): string => stored.get(tenantLabel) || defaultTenant;

/** The value of the label. */
export const storedTenant = (tenant: string): string => (tenant === defaultTenant ? '' : tenant);

export const hasTenant = (tenants: Tenants, tenant: string): boolean => tenants === 'all' || tenants.includes(tenant);

/** Selects the stored series of these tenants. */
export function tenantMatcher(tenants: readonly string[]): Matcher {
  const values = tenants.map(storedTenant);
  return new Matcher(tenantLabel, values.length === 1 ? '=' : '=~', values.join('|'));
}

/** Undefined if they are several. */
export const onlyTenant = (tenants: Tenants): string | undefined =>
  tenants !== 'all' && tenants.length === 1 ? tenants[0] : undefined;

export const hasAllTenants = (tenants: Tenants, others: Tenants): boolean =>
  others === 'all' ? tenants === 'all' : others.every((tenant) => hasTenant(tenants, tenant));

/** As in the header X-Scope-OrgID, or `*`. */
export const tenantsText = (tenants: Tenants): string => (tenants === 'all' ? '*' : tenants.join('|'));

const noTenant = new Matcher(tenantLabel, '=', '|');

/**
 * A reader's matchers, for the stored series. A reader of one tenant sees no series with the label, so a matcher of theirs on it holds for
 * all series or for none.
 */
export function ofTenants(matchers: readonly Matcher[], tenants: Tenants): readonly Matcher[] {
  if (tenants === 'all') return matchers;
  if (tenants.length > 1) return [...matchers, tenantMatcher(tenants)];
  const isPossible = matchers.every((matcher) => matcher.name !== tenantLabel || matcher.matchesEmpty);
  return [
    ...matchers.filter(({ name }) => name !== tenantLabel),
    tenantMatcher(tenants),
    ...(isPossible ? [] : [noTenant]),
  ];
}

/** For people: the matchers without the one that selects `default`. */
export const withoutDefaultTenant = (matchers: readonly Matcher[]): Matcher[] =>
  matchers.filter(({ name, operator, value }) => name !== tenantLabel || operator !== '=' || value !== '');
