// The users of the OpenID Connect provider: their tokens, and their logins in a browser (docs/operating/sign-on.md). Permissions always
// come from the current file: a cookie says only which grants its user matches, and ends if their claims change. A cached token ends
// with the file that judged it.
import { LRUCache } from 'lru-cache';
import { ApiError, redirectBytesMax, type ProviderLogIn, toApiError } from '../../api/index.ts';
import { hourMs, minuteMs, present, secondMs } from '../../base/index.ts';
import type { Hashes, HttpRequest } from '../../ports/index.ts';
import { cookie, cookiesOf, Signer, type SigningKeys } from '../cookies.ts';
import type { OidcSettings } from '../oidc-config.ts';
import type { Identity } from '../permissions.ts';
import type { BrowserSession } from '../session-cookies.ts';
import { UserClaims } from './claims.ts';
import type { FlowOptions, LoginSecrets } from './code-flow.ts';
import { type Account, Grants, nameOf } from './grants.ts';
import { Provider, type ProviderPorts } from './provider.ts';
import { SignedValues } from './signed-values.ts';
import { type VerifiedToken, verifyToken } from './verify-token.ts';

const cachedCountMax = 10_000;
const exchangesCountMax = 16;
const loginMs = 8 * hourMs;
const attemptMs = 10 * minuteMs;
/** Only a login shows whether the provider's other endpoints respond, and the next one may be days away. */
const loginFailureMs = 15 * minuteMs;

export interface SignOnPorts extends ProviderPorts {
  readonly hashes: Hashes;
}

/** Where the provider sends browsers back to. */
export interface Callback {
  readonly url: URL;
  readonly isSecure: boolean;
}

export interface EndedLogin {
  /** As in ProviderLogIn. */
  readonly to: string | undefined;
  readonly session: BrowserSession;
  readonly cookies: readonly string[];
}

/** All that depends on one reading of the file. */
interface InEffect {
  readonly settings: OidcSettings;
  readonly provider: Provider;
  readonly grants: Grants;
  /** By the SHA-256 of a token. Refusals are not cached, because new keys or time may end them. */
  readonly cached: LRUCache<
    string,
    { readonly who: Identity; readonly endMs: number; readonly keys: VerifiedToken['keys'] }
  >;
}

/** Each attempt has a cookie of its own, so that several tabs can log in at once. */
const attemptCookie = (state: string): string => `timbala-attempt-${state}`;

/** The client and its scopes decide which claims the provider sends. So an attempt or a login is valid only while they stay the same. */
const contextOf = ({ provider, login }: Pick<FlowOptions, 'provider' | 'login'>): string =>
  JSON.stringify([provider.issuer, login.id, login.scopes.toSorted()]);

export class SignOn {
  readonly #ports: SignOnPorts;
  readonly #settings: () => OidcSettings | undefined;
  readonly #logins: SignedValues<Account>;
  readonly #attempts: SignedValues<Omit<LoginSecrets, 'state'> & { readonly to?: string | undefined }>;
  #inEffect: InEffect | undefined;
  #exchangesCount = 0;
  #loginFailure: { readonly reason: string; readonly endMs: number } | undefined;

  /** `settings` gives those of the current file. */
  constructor(settings: () => OidcSettings | undefined, keys: SigningKeys, ports: SignOnPorts) {
    const { clock, hashes } = ports;
    this.#ports = ports;
    this.#settings = settings;
    this.#logins = new SignedValues(clock, new Signer(hashes, keys, 'logins at a provider'), loginMs);
    this.#attempts = new SignedValues(clock, new Signer(hashes, keys, 'attempts to log in at a provider'), attemptMs);
  }

  /** Takes up the current file. The keys of a provider outlive a reload, because it may be away. */
  follow(): InEffect | undefined {
    const settings = this.#settings();
    const before = this.#inEffect;
    if (settings === before?.settings) return before;
    this.#loginFailure = undefined;
    const kept = before?.provider.issuer === settings?.issuer ? before?.provider : void before?.provider.close();
    if (!settings) return (this.#inEffect = undefined);
    kept?.connectBy(settings.connection);
    const provider = kept ?? new Provider(settings, this.#ports);
    const grants = new Grants(settings.grants, this.#ports.hashes);
    return (this.#inEffect = { settings, provider, grants, cached: new LRUCache({ max: cachedCountMax }) });
  }

  /** Undefined: the file no longer has a provider. Throws ApiError. */
  async userOfToken(token: string, sha256: string, atMs: number): Promise<Identity | undefined> {
    const inEffect = this.follow();
    if (!inEffect) return undefined;
    const { settings, provider, grants, cached } = inEffect;
    const known = cached.get(sha256);
    if (known && atMs < known.endMs && known.keys === provider.facts?.keys) return known.who;
    const { claims, keys } = await verifyToken(token, settings, provider, atMs);
    if (this.follow() !== inEffect) return this.userOfToken(token, sha256, atMs);
    const who = present(
      grants.identityOf(grants.accountOf(claims.sub, new UserClaims([claims]))),
      'a user of these grants',
    );
    cached.set(sha256, { who, endMs: claims.exp * secondMs, keys });
    return who;
  }

  /** Undefined: it is not a valid login at the provider, or the claims of the grants have changed since. */
  userOfSession(session: string, atMs: number): Identity | undefined {
    const account = this.#accountOf(session, atMs);
    return account && this.follow()?.grants.identityOf(account);
  }

  /** True also for a login of other grants, which would be valid again if the edit were taken back. */
  hasSigned(session: string): boolean {
    return this.#accountOf(session) !== undefined;
  }

  /** Why the provider can't be used now. Undefined if nothing is known against it. */
  get failure(): string | undefined {
    const provider = this.follow()?.provider;
    const ofLogin = this.#loginFailure;
    if (provider?.failure !== undefined) return `the provider's keys can't be fetched: ${provider.failure}`;
    return ofLogin && this.#ports.clock.monotonicMs() < ofLogin.endMs
      ? `the last login got ${ofLogin.reason}`
      : undefined;
  }

  /** As in ProviderLogIn. */
  async begin(to: string | undefined, callback: Callback): ReturnType<ProviderLogIn['begin']> {
    const flow = this.#flowTo(callback);
    const { url, secrets } = await (await import('./code-flow.ts')).beginFlow(flow);
    const { state, ...others } = secrets;
    const scope = { isSecure: callback.isSecure, path: callback.url.pathname };
    const cookieOf = (attempt: typeof others & { to?: string | undefined }): string =>
      cookie(attemptCookie(state), this.#attempts.write(attempt, `${state} ${contextOf(flow)}`), attemptMs, scope);
    const whole = cookieOf({ ...others, to });
    return {
      location: url.href,
      cookies: [url.href.length + whole.length <= redirectBytesMax ? whole : cookieOf(others)],
    };
  }

  /** `request` is that of the callback. Throws ApiError. */
  async end(request: HttpRequest, callback: Callback): Promise<EndedLogin> {
    const { loginRefusal, RefusalOfNode } = await import('./code-flow.ts');
    const flow = this.#flowTo(callback);
    const { clock, log } = this.#ports;
    const state = new URLSearchParams(request.queryText).get('state') ?? '';
    const written = cookiesOf(request, attemptCookie(state))[0]?.value;
    const attempt = this.#attempts.read(written, `${state} ${contextOf(flow)}`);
    if (!attempt)
      throw loginRefusal(
        'this browser has begun no login with this state in the last ten minutes, or has ended it already',
      );
    if (this.#exchangesCount >= exchangesCountMax)
      throw new ApiError('unavailable', 'LOG_IN_BUSY: too many logins wait for the provider; load this page again');
    this.#exchangesCount++;
    try {
      const account = await this.#askProvider(flow, request.queryText, { ...attempt, state });
      this.#loginFailure = undefined;
      log.info('oidc-login', { user: nameOf(account.subject), displayName: account.displayName });
      const session = { value: this.#logins.write(account, contextOf(flow)), lifeMs: loginMs };
      const scope = { isSecure: callback.isSecure, path: callback.url.pathname };
      return { to: attempt.to, session, cookies: [cookie(attemptCookie(state), '', 0, scope)] };
    } catch (error) {
      const { type, message: reason } = toApiError(error);
      log.warn('oidc-login-failed', { reason });
      if (type === 'unavailable' || error instanceof RefusalOfNode)
        this.#loginFailure = { reason, endMs: clock.monotonicMs() + loginFailureMs };
      throw error;
    } finally {
      this.#exchangesCount--;
    }
  }

  async #askProvider(flow: FlowOptions, queryText: string, secrets: LoginSecrets): Promise<Account> {
    const { exchangeCode, fetchUserInfo } = await import('./code-flow.ts');
    const { idToken, accessToken } = await exchangeCode(flow, queryText, secrets);
    const recipients = { audiences: [flow.login.id], clientIds: [] };
    const { claims } = await verifyToken(idToken, recipients, flow.provider, this.#ports.clock.nowMs());
    const userInfo = await fetchUserInfo(flow, accessToken, claims.sub).catch((error: unknown) => {
      // Without a claim, the user might skip a narrow grant and get a wider one. But some providers, such as AD FS, either put the
      // groups into the ID token or give a token for UserInfo.
      if (error instanceof ApiError && this.#withLogin().grants.areDecidedBy(new UserClaims([claims]))) return {};
      throw error;
    });
    return this.#withLogin().grants.accountOf(claims.sub, new UserClaims([claims, userInfo]));
  }

  #accountOf(session: string, atMs?: number): Account | undefined {
    const inEffect = this.follow();
    const login = inEffect?.settings.login;
    return login && this.#logins.read(session, contextOf({ provider: inEffect.provider, login }), atMs);
  }

  #withLogin(): InEffect & Pick<FlowOptions, 'login'> {
    const inEffect = this.follow();
    const login = inEffect?.settings.login;
    if (!inEffect || !login)
      throw new ApiError('not_found', 'LOG_IN_REFUSED: timbala.oidc.login has just been removed');
    return { ...inEffect, login };
  }

  #flowTo({ url }: Callback): FlowOptions {
    const { provider, login } = this.#withLogin();
    return { provider, login, callbackUrl: url, http: this.#ports.client };
  }
}
