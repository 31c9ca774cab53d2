// What the web configuration file says. Its parser is apart, because a node without the file does not load that.
import type { Permitted, Tenants } from '../model/index.ts';
import type { HttpTls } from '../ports/index.ts';
import type { OidcSettings } from './oidc-config.ts';
import type { Identity } from './permissions.ts';
import type { Role } from './roles.ts';

export interface ApiToken extends Identity {
  readonly sha256: string;
}

export interface RateLimit {
  /** Time after which one more request is accepted. */
  readonly intervalMs: number;
  /** Number of requests that are accepted at once. */
  readonly burst: number;
}

export interface WebConfig {
  /** Undefined: HTTP without TLS. */
  readonly tls: HttpTls | undefined;
  /** Added to every answer that does not set them itself. Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Hashes of bcrypt by the user's name. */
  readonly users: ReadonlyMap<string, string>;
  /** A user without an entry may read and write. */
  readonly roles: ReadonlyMap<string, readonly Role[]>;
  /** The roles of a client that has a verified certificate, and no other credential. Undefined: it may read and write. */
  readonly certificateRoles: readonly Role[] | undefined;
  /** Only users that are bound. */
  readonly tenants: ReadonlyMap<string, Tenants>;
  /** Only users that may read no more than some series. */
  readonly series: ReadonlyMap<string, Permitted>;
  readonly tokens: readonly ApiToken[];
  readonly oidc: OidcSettings | undefined;
  readonly rateLimit: RateLimit | undefined;
  /** The file, and the line of an entry. */
  placeOf(at: readonly string[]): string;
}

export const hasLogIn = ({ users, tokens, oidc }: WebConfig): boolean =>
  users.size + tokens.length > 0 || oidc !== undefined;

/** For a node without the file. */
export const noWebConfig: WebConfig = {
  tls: undefined,
  headers: {},
  users: new Map(),
  roles: new Map(),
  certificateRoles: undefined,
  tenants: new Map(),
  series: new Map(),
  tokens: [],
  oidc: undefined,
  rateLimit: undefined,
  placeOf: () => '--web-config-file',
};

/** Whether the file alone keeps strangers out: by a log-in, or by the certificates of clients. */
export const authenticates = (config: WebConfig): boolean => hasLogIn(config) || config.tls?.clients === 'verified';
