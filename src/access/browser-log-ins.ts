// How a browser begins, shows and ends a session: with a password, with a token, or at the OpenID Connect provider.
import { ApiError, type ProviderLogIn } from '../api/index.ts';
import { errorMessage } from '../base/index.ts';
import type { Clock, Hashes, HttpRequest } from '../ports/index.ts';
import type { SigningKeys } from './cookies.ts';
import type { FileUsers } from './file-users.ts';
import type { KnownTokens } from './known-tokens.ts';
import type { LazySignOn } from './lazy-sign-on.ts';
import type { SignOn } from './oidc/sign-on.ts';
import type { Identity } from './permissions.ts';
import { type RefusedCredential, tooOftenText, wrongCredential } from './refusals.ts';
import { type BrowserSession, replaceSession, sessionCookiesOf, sessionNameOf, type Site } from './session-cookies.ts';
import { claimOf, Sessions } from './sessions.ts';
import type { ApiToken, WebConfig } from './web-settings.ts';

export interface LogInSources {
  readonly clock: Clock;
  readonly hashes: Hashes;
  readonly keys: SigningKeys;
  readonly tokens: KnownTokens;
  readonly users: FileUsers;
  readonly signOn: LazySignOn;
  config(): WebConfig;
  isLogInOn(): boolean;
  /** Counts a request against `rate_limit`. */
  isWithinRate(): boolean;
  onRefused(request: HttpRequest, refused: RefusedCredential): void;
}

const tokenUserPrefix = 'token:';

/** The user of a token's session. Names of tokens are not unique, and a name in basic authentication has no colon. */
const sessionUserOf = ({ sha256 }: ApiToken): string => `${tokenUserPrefix}${sha256.slice(0, 16)}`;

export class BrowserLogIns {
  readonly #sources: LogInSources;
  readonly #sessions: Sessions;

  constructor(sources: LogInSources) {
    this.#sources = sources;
    this.#sessions = new Sessions(sources.clock, sources.hashes, sources.keys);
  }

  /** Undefined: the name or the password is wrong. A token counts as the password of any name. Throws LOG_IN_BUSY. */
  async logIn(user: string, password: string, request: HttpRequest): Promise<BrowserSession | undefined> {
    const { tokens, users, config, onRefused } = this.#sources;
    const token = tokens.withSecret(password);
    if (token) return this.#sessions.open(sessionUserOf(token), token.sha256);
    if (!(await users.withPassword(user, password))) return void onRefused(request, wrongCredential(config(), user));
    return this.#sessions.open(user, config().users.get(user) ?? '');
  }

  /** Undefined unless browsers can log in at a provider. */
  atProvider(site: Site): ProviderLogIn | undefined {
    const { signOn, config, isWithinRate, onRefused } = this.#sources;
    const { loaded } = signOn;
    const { oidc } = config();
    const { url, isSecure } = site;
    if (!loaded || !oidc?.login || !url) return undefined;
    // It never comes from the header Host, which the sender of a request chooses.
    const callback = { url: new URL('oidc-callback', url), isSecure };
    const admitted = (): Promise<SignOn> =>
      isWithinRate() ? loaded : Promise.reject(new ApiError('unavailable', tooOftenText));
    return {
      name: new URL(oidc.issuer).host,
      siteUrl: url,
      begin: async (to) => (await admitted()).begin(to, callback),
      end: async (request) => {
        const { to, session, cookies } = await (await admitted()).end(request, callback).catch((error: unknown) => {
          onRefused(request, { user: '', reason: errorMessage(error) });
          throw error;
        });
        return { to, cookies: [...(await this.replaceSession(request, session, site)), ...cookies] };
      },
    };
  }

  /** The cookies that end the sessions of this browser, and begin `session`. */
  async replaceSession(request: HttpRequest, session: BrowserSession, site: Site): Promise<string[]> {
    const { clock, hashes } = this.#sources;
    const signOn = await this.#sources.signOn.loaded;
    const isOwn = (value: string): boolean =>
      this.#ofOwnSession(value, clock.nowMs()) !== undefined || signOn?.hasSigned(value) === true;
    return replaceSession(request, session, site, { hashes, isOwn });
  }

  /** Undefined if the request has no session that is valid at this time. */
  async userOf(request: HttpRequest, atMs: number): Promise<Identity | undefined> {
    // Nobody could log out of such a session.
    if (!this.#sources.isLogInOn()) return undefined;
    for (const { value } of sessionCookiesOf(request)) {
      const who = this.#ofOwnSession(value, atMs) ?? (await this.#sources.signOn.loaded)?.userOfSession(value, atMs);
      if (who) return who;
    }
    return undefined;
  }

  /**
   * Why the session that the browser has from this site is no longer valid. Undefined if it has none, or a valid one. Anybody can forge
   * an invalid cookie, so the reason must not depend on which users and tokens exist. `hasKey`: sessions outlast a restart.
   */
  async whyEnded(request: HttpRequest, site: Site, hasKey: boolean): Promise<string | undefined> {
    const { clock, hashes } = this.#sources;
    const ownName = sessionNameOf(request, site, hashes);
    const session = sessionCookiesOf(request).find(({ name }) => name === ownName)?.value;
    if (!session || (await this.userOf(request, clock.nowMs()))) return undefined;
    const claim = claimOf(session);
    if (claim && claim.endMs <= clock.nowMs()) return 'it has expired';
    const ofKey = hasKey ? 'the key of the node has changed' : 'the node has restarted';
    if (!claim) return `it has expired, an operator has changed the grants, or ${ofKey}`;
    if (claim.user.startsWith(tokenUserPrefix)) return `its token was revoked, or ${ofKey}`;
    return `your password was changed, your user was removed, or ${ofKey}`;
  }

  /** For a session that has begun with a password or a token. */
  #ofOwnSession(session: string, atMs: number): Identity | undefined {
    const { tokens, users, config } = this.#sources;
    const hashes = config().users;
    const tokenOf = (user: string) =>
      hashes.has(user) ? undefined : tokens.find((each) => sessionUserOf(each) === user);
    const user = this.#sessions.userOf(session, atMs, (name) => hashes.get(name) ?? tokenOf(name)?.sha256);
    return user === undefined ? undefined : (tokenOf(user) ?? users.identityOf(user));
  }
}
