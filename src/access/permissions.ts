// What a user, a token or a grant may do, and the keys with which the web configuration file says it.
import * as z from 'zod';
import type { ConfigFile } from '../documents/yaml/index.ts';
import { selectorShape } from '../limits/index.ts';
import {
  isTenantName,
  joinSelectors,
  matchersOf,
  type Permitted,
  tenantNameExpected,
  type Tenants,
} from '../model/index.ts';
import { type Role, roleNames } from './roles.ts';

export interface Permissions {
  readonly roles: readonly Role[];
  /** Undefined: it is not bound. */
  readonly tenants?: Tenants | undefined;
  /** Undefined: it is not restricted. Otherwise its only role is `read`. */
  readonly permitted?: Permitted | undefined;
}

export interface Identity extends Permissions {
  readonly name: string;
  /** What people call a user of the OpenID Connect provider. Undefined for the users and tokens of the file. */
  readonly displayName?: string;
}

const rolesExpected = 'expected a list of at least one role: read, write, import, backup, rules or admin';
const tenantsExpected = "expected a list of at least one tenant, or ['*']";
export const seriesExpected = `expected a list of at least one selector, such as ['{namespace="shop"}']`;

const restriction = selectorShape.refine(
  (selector) => matchersOf(selector).some(({ matchesEmpty }) => !matchesEmpty),
  'it would also permit all series without these labels; add a matcher that needs a value',
);

export const permissionKeys = {
  roles: z.array(z.enum(roleNames), rolesExpected).min(1, rolesExpected),
  tenants: z
    .array(
      z.string(tenantNameExpected).refine((name) => name === '*' || isTenantName(name), tenantNameExpected),
      tenantsExpected,
    )
    .min(1, tenantsExpected)
    .transform((names): Tenants => (names.includes('*') ? 'all' : [...new Set(names)].sort())),
  series: z.array(restriction, seriesExpected).min(1, seriesExpected).transform(joinSelectors),
};

/** Other roles would reach the hidden series: rules and backups read all, and writes could forge them. `at`: the entry of `series`. */
export function checkRestriction({ roles, permitted }: Permissions, file: ConfigFile, at: readonly string[]): void {
  if (permitted && roles.some((role) => role !== 'read'))
    throw file.mistake(at, 'needs roles: [read] and no other role, because other roles reach all series');
}
