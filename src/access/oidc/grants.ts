// Gives the users of the provider their permissions. The first matching grant decides roles and tenants. If it names series, later ones
// with the same add those that they name. So the admin of one tenant never becomes that of another, and no later grant lifts a restriction.
//
// An earlier grant may be the narrower one. So no grant decides unless every earlier one is known not to match.
import { ApiError } from '../../api/index.ts';
import { joinSelectors } from '../../model/index.ts';
import type { Hashes } from '../../ports/index.ts';
import type { ClaimCondition, Grant } from '../oidc-config.ts';
import type { Identity } from '../permissions.ts';
import type { Outcome, UserClaims } from './claims.ts';

/** The cookie of a login must hold their positions. */
const matchingCountMax = 100;

/** What the claims of a user come to. It says nothing of permissions, so it stays valid when only those change. */
export interface Account {
  readonly subject: string;
  readonly displayName: string;
  /** The hash of the claims of all grants, in their order. Nothing is known about a grant that the user was not tested against. */
  readonly testedHash: string;
  /** The positions of the matching grants, in ascending order. At least one. */
  readonly positions: readonly number[];
}

interface KnownGrant extends Grant {
  /** Equal for grants with the same roles and tenants. */
  readonly scope: string;
  /** Each with the JSON of its path. */
  readonly conditions: readonly (readonly [ClaimCondition, string])[];
}

export const nameOf = (subject: string): string => `oidc:${subject}`;
const refusal = (what: string): ApiError => new ApiError('forbidden', what);

function outcomeOf({ conditions }: KnownGrant, claims: UserClaims): Outcome {
  const outcomes = conditions.map(([condition, key]) => claims.test(condition, key));
  return outcomes.includes('fails') ? 'fails' : outcomes.includes('doubt') ? 'doubt' : 'holds';
}

/** Only the user's own values: the values of grants would tell which teams exist. */
function shownClaims(grants: readonly KnownGrant[], claims: UserClaims): string {
  const paths = new Map(grants.flatMap(({ conditions }) => conditions.map(([{ path }, key]) => [key, path])));
  return [...paths.values()]
    .slice(0, 20)
    .map((path) => claims.shown(path))
    .join(', ');
}

export class Grants {
  readonly #grants: readonly KnownGrant[];
  readonly #hash: string;

  constructor(grants: readonly Grant[], hashes: Hashes) {
    this.#grants = grants.map((grant) => ({
      ...grant,
      scope: JSON.stringify([[...new Set(grant.roles)].sort(), grant.tenants]),
      conditions: grant.claims.map((condition) => [condition, JSON.stringify(condition.path)]),
    }));
    this.#hash = hashes.plain(JSON.stringify(grants.map(({ claims }) => claims))).slice(0, 32);
  }

  /** Whether these claims have a verified value for each one that a grant names. */
  areDecidedBy(claims: UserClaims): boolean {
    return this.#grants.every(({ conditions }) => conditions.every(([{ path }, key]) => claims.has(path, key)));
  }

  /** Throws ApiError if no grant matches, or too many, or if it is unknown which one is the first. */
  accountOf(subject: string, claims: UserClaims): Account {
    const outcomes = this.#grants.map((grant) => outcomeOf(grant, claims));
    const positions = [...outcomes.keys()].filter((position) => outcomes[position] === 'holds');
    const user = JSON.stringify(nameOf(subject));
    const doubtAt = outcomes.indexOf('doubt');
    const [first] = positions;
    if (first === undefined)
      throw refusal(
        `GRANT_MISSING: no grant matches ${user}, with ${shownClaims(this.#grants, claims)}; ask an operator for one`,
      );
    if (doubtAt >= 0 && doubtAt < first) {
      const shown = shownClaims(this.#grants.slice(doubtAt, doubtAt + 1), claims);
      const what = `GRANT_UNCERTAIN: it is unknown whether timbala.oidc.grants.${doubtAt} matches ${user}, with ${shown}`;
      throw refusal(`${what}, so no later grant may decide; ask an operator to make the provider send this claim`);
    }
    if (positions.length > matchingCountMax) {
      const what = `GRANTS_TOO_MANY: ${positions.length} grants match ${user}, and at most ${matchingCountMax} may`;
      throw refusal(`${what}; ask an operator to combine them`);
    }
    const displayName = (claims.textOf('preferred_username', 'email', 'name') ?? subject).slice(0, 64).toWellFormed();
    return { subject, displayName, testedHash: this.#hash, positions };
  }

  /** Undefined if the account was tested against other grants. */
  identityOf({ subject, displayName, testedHash, positions }: Account): Identity | undefined {
    const matching = testedHash === this.#hash ? positions.flatMap((position) => this.#grants[position] ?? []) : [];
    const [first] = matching;
    if (!first) return undefined;
    const alike = matching.filter(({ scope }) => scope === first.scope);
    const permitted = first.permitted && joinSelectors(alike.flatMap((grant) => grant.permitted ?? []));
    return { name: nameOf(subject), displayName, roles: first.roles, tenants: first.tenants, permitted };
  }
}
