// Tenants share one storage, and are kept apart by a label that no sender may use. The series of `default` do not have it, so all that was
// stored without tenants belongs to `default`.
import type { Labels } from './labels.ts';
import { Matcher } from './matcher.ts';

export const tenantLabel = '__tenant__';
export const defaultTenant = 'default';

/** A list is never empty, and has no name twice. */
export type Tenants = readonly string[] | 'all';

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
