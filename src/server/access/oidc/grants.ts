// Gives the users of the provider their permissions. The first matching grant decides roles and tenants. Later ones with the same only add
// series, so that the admin of one tenant never becomes that of another.
import { ApiError } from '../../../api/index.ts';
import { joinSelectors } from '../../../model/index.ts';
import type { Hashes } from '../../../ports/index.ts';
import type { Grant } from '../oidc-config.ts';
import type { Identity } from '../permissions.ts';
import type { TokenClaims } from './verify-token.ts';

/** The cookie of a login must hold their hashes. */
const matchingCountMax = 100;
const hashLength = 16;

/** What the claims of a user come to. It says nothing of permissions, so it stays valid when the file changes. */
export interface Account {
  readonly subject: string;
  readonly displayName: string;
  /** Of the claims of each matching grant. */
  readonly hashes: readonly string[];
}

interface KnownGrant extends Grant {
  readonly hash: string;
  /** Equal for grants with the same roles and tenants. */
  readonly scope: string;
  /** The conditions, with their paths as texts. */
  readonly named: readonly { readonly name: string; readonly value: string }[];
}

const nameOf = (subject: string): string => `oidc:${subject}`;

export class Grants {
  readonly #grants: readonly KnownGrant[];
  /** The claims that any grant looks at. */
  readonly #paths = new Map<string, readonly string[]>();

  constructor(grants: readonly Grant[], hashes: Hashes) {
    this.#grants = grants.map((grant) => {
      const named = grant.claims.map(({ path, value }) => {
        const name = JSON.stringify(path);
        this.#paths.set(name, path);
        return { name, value };
      });
      const hash = hashes
        .plain(
          named
            .map((each) => JSON.stringify(each))
            .sort()
            .join(),
        )
        .slice(0, hashLength);
      return { ...grant, named, hash, scope: JSON.stringify([[...new Set(grant.roles)].sort(), grant.tenants]) };
    });
  }

  /** Throws ApiError if no grant matches, or too many. */
  accountOf(claims: TokenClaims): Account {
    const values = new Map(Array.from(this.#paths, ([name, path]) => [name, valuesAt(claims, path)]));
    const matching = this.#grants.filter(({ named }) => named.every(({ name, value }) => values.get(name)?.has(value)));
    const user = JSON.stringify(nameOf(claims.sub));
    if (matching.length === 0)
      throw new ApiError(
        'forbidden',
        `GRANT_MISSING: no grant matches ${user}, with ${this.#shownClaims(claims)}; ask an operator for one`,
      );
    if (matching.length > matchingCountMax) {
      const what = `GRANTS_TOO_MANY: ${matching.length} grants match ${user}, and at most ${matchingCountMax} may`;
      throw new ApiError('forbidden', `${what}; ask an operator to combine them`);
    }
    const given = [claims['preferred_username'], claims['email'], claims['name']].find(
      (each) => typeof each === 'string' && each !== '',
    );
    const displayName = String(given ?? claims.sub)
      .slice(0, 64)
      .toWellFormed();
    return { subject: claims.sub, displayName, hashes: [...new Set(matching.map(({ hash }) => hash))] };
  }

  /** Throws ApiError if the file no longer has any of its grants. */
  identityOf({ subject, displayName, hashes }: Account): Identity {
    const [name, known] = [nameOf(subject), new Set(hashes)];
    const matching = this.#grants.filter(({ hash }) => known.has(hash));
    const [first] = matching;
    if (!first)
      throw new ApiError(
        'forbidden',
        `GRANT_MISSING: the grants of ${JSON.stringify(name)} have been removed; log in again`,
      );
    const alike = matching.filter(({ scope }) => scope === first.scope);
    const isRestricted = alike.every(({ permitted }) => permitted);
    const permitted = isRestricted ? joinSelectors(alike.flatMap((grant) => grant.permitted ?? [])) : undefined;
    return { name, displayName, roles: first.roles, tenants: first.tenants, permitted };
  }

  /** Only the user's own values: the values of grants would tell which teams exist. */
  #shownClaims(claims: TokenClaims): string {
    const shown = Array.from(this.#paths.values(), (path) => {
      const value = claimAt(claims, path);
      if (value === undefined) return `no claim ${path.join('.')}`;
      return `${path.join('.')}=${JSON.stringify(value).slice(0, 500)}${isUnverified(claims, path) ? ' (without email_verified)' : ''}`;
    });
    return shown.slice(0, 20).join(', ');
  }
}

const claimAt = (claims: TokenClaims, path: readonly string[]): unknown =>
  path.reduce<unknown>(
    (value, name) =>
      typeof value === 'object' && value !== null && Object.hasOwn(value, name) ? Reflect.get(value, name) : undefined,
    claims,
  );

/** At many providers, users can enter any address. Some providers send the flag as a text. */
const isUnverified = (claims: TokenClaims, [name]: readonly string[]): boolean =>
  name === 'email' && claims['email_verified'] !== true && claims['email_verified'] !== 'true';

/** As texts, because the file has only texts. */
function valuesAt(claims: TokenClaims, path: readonly string[]): ReadonlySet<string> {
  const values = isUnverified(claims, path) ? [] : [claimAt(claims, path)].flat();
  return new Set(values.filter((value) => ['string', 'number', 'boolean'].includes(typeof value)).map(String));
}
