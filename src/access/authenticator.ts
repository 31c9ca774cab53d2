// Finds out who a request is from. A credential is a password, a token, a JWT, a browser's session, or proof of the key or
// of the local secret.
//
// Whatever can expire is judged at a given time. So a request that is under way can be identified again after a change, and does not
// end merely because its credential has expired since it arrived.
import { ApiError } from '../api/index.ts';
import type { Hashes, HttpRequest } from '../ports/index.ts';
import type { BrowserLogIns } from './browser-log-ins.ts';
import type { FileUsers } from './file-users.ts';
import { keyCredentialPrefix, type KeyCredentials } from './key-credential.ts';
import type { KnownTokens } from './known-tokens.ts';
import type { LazySignOn } from './lazy-sign-on.ts';
import { localCredentialPrefix, type LocalCredentials } from './local-credential.ts';
import type { Identity } from './permissions.ts';
import { tokensNotCurrent, unknownToken } from './refusals.ts';
import { tokenPrefix } from './stored-tokens.ts';

export interface CredentialSources {
  readonly hashes: Hashes;
  readonly tokens: KnownTokens;
  readonly users: FileUsers;
  readonly keyCredentials: KeyCredentials;
  readonly signOn: LazySignOn;
  readonly browsers: BrowserLogIns;
  hasProvider(): boolean;
  /** Undefined on a node that has no local admins. */
  localCredentials(): LocalCredentials | undefined;
}

interface SentSecret {
  /** Undefined for a bearer token. */
  readonly user?: string;
  readonly secret: string;
}

const keyHolder: Identity = { name: 'key-file', roles: ['admin'] };
const localAdmin: Identity = { name: 'local-admin', roles: ['admin'] };

/** What the header Authorization has. Undefined for other schemes, and if it is malformed. */
export function secretIn(request: HttpRequest): SentSecret | undefined {
  const [, scheme = '', credentials = ''] = /^(\w+) +(\S+)\s*$/.exec(request.header('authorization') ?? '') ?? [];
  // A header is read as Latin-1, so a byte-order mark arrives as three characters.
  if (scheme.toLowerCase() === 'bearer') return { secret: credentials.replace(/^\xEF\xBB\xBF/, '\uFEFF') };
  if (scheme.toLowerCase() !== 'basic') return undefined;
  const [, user, secret = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(credentials, 'base64').toString()) ?? [];
  return user === undefined ? undefined : { user, secret };
}

export class Authenticator {
  readonly #sources: CredentialSources;

  constructor(sources: CredentialSources) {
    this.#sources = sources;
  }

  /**
   * Undefined: the request has no valid log-in. A session counts if the header Authorization is of no use: a proxy may add one of its
   * own, and a browser may remember an old password. Throws LOG_IN_BUSY, and ApiError for an unknown token or a user of the provider.
   */
  async identify(request: HttpRequest, atMs: number): Promise<Identity | undefined> {
    const { browsers, hasProvider } = this.#sources;
    // Grafana sends this header beside an access token, or beside credentials of its own that may see more.
    const idToken = hasProvider() ? request.header('x-id-token') : undefined;
    if (idToken !== undefined) return this.#ofJwt(idToken, atMs);
    const sent = secretIn(request);
    let who: Identity | undefined;
    try {
      who = sent && (this.#sources.tokens.withSecret(sent.secret) ?? (await this.#ofOtherSecret(sent, request, atMs)));
    } catch (error) {
      who = await browsers.userOf(request, atMs);
      if (!who) throw error;
    }
    return who ?? browsers.userOf(request, atMs);
  }

  async #ofOtherSecret(
    { user, secret }: SentSecret,
    request: HttpRequest,
    atMs: number,
  ): Promise<Identity | undefined> {
    const { tokens, users } = this.#sources;
    const who = await (user === undefined
      ? this.#ofBearer(secret.trim(), request, atMs)
      : users.withPassword(user, secret));
    if (who || !secret.trim().startsWith(tokenPrefix)) return who;
    if (!(await tokens.stored.catchUp())) throw tokensNotCurrent();
    const token = tokens.withSecret(secret);
    if (token) return token;
    throw new ApiError('unauthorized', unknownToken);
  }

  async #ofBearer(secret: string, request: HttpRequest, atMs: number): Promise<Identity | undefined> {
    if (secret.startsWith(localCredentialPrefix)) {
      const { serverAddress } = request;
      return serverAddress && this.#sources.localCredentials()?.isValid(secret, serverAddress) ? localAdmin : undefined;
    }
    if (secret.startsWith(keyCredentialPrefix))
      return this.#sources.keyCredentials.isValid(secret, atMs) ? keyHolder : undefined;
    return secret.includes('.') ? this.#ofJwt(secret, atMs) : undefined;
  }

  async #ofJwt(token: string, atMs: number): Promise<Identity | undefined> {
    const { signOn, hashes } = this.#sources;
    return (await signOn.loaded)?.userOfToken(token, hashes.plain(token), atMs);
  }
}
