// The users of the OpenID Connect provider: their tokens, and their logins in a browser (docs/operating/sign-on.md). Permissions always
// come from the current file: a cookie says only which claims its user has, and a cached token ends with the file that judged it.
import { LRUCache } from 'lru-cache';
import { ApiError, type ProviderLogIn } from '../../../api/index.ts';
import { hourMs, minuteMs, secondMs } from '../../../base/index.ts';
import type { Hashes, HttpRequest } from '../../../ports/index.ts';
import { cookie, cookieOf, sessionCookie, Signer, type SigningKeys } from '../cookies.ts';
import type { OidcSettings } from '../oidc-config.ts';
import type { Identity } from '../permissions.ts';
import type { FlowOptions, LoginSecrets } from './code-flow.ts';
import { type Account, Grants } from './grants.ts';
import { Provider, type ProviderPorts } from './provider.ts';
import { SignedValues } from './signed-values.ts';
import { type VerifiedToken, verifyToken } from './verify-token.ts';

const cachedCountMax = 10_000;
const exchangesCountMax = 16;
const loginMs = 8 * hourMs;
const attemptMs = 10 * minuteMs;
/** Browsers drop a cookie above 4,096 bytes. */
const returnBytesMax = 2600;

export interface SignOnPorts extends ProviderPorts {
  readonly hashes: Hashes;
}

/** Where browsers reach the nodes. */
export interface Site {
  /** It ends with a slash. */
  readonly url: URL;
  readonly isSecure: boolean;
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

export class SignOn {
  readonly #ports: SignOnPorts;
  readonly #settings: () => OidcSettings | undefined;
  readonly #logins: SignedValues<Account>;
  readonly #attempts: SignedValues<Omit<LoginSecrets, 'state'> & { readonly to: string }>;
  #inEffect: InEffect | undefined;
  #exchangesCount = 0;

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
    const [settings, before] = [this.#settings(), this.#inEffect];
    if (settings === before?.settings) return before;
    const kept = before?.provider.issuer === settings?.issuer ? before?.provider : void before?.provider.close();
    if (!settings) return (this.#inEffect = undefined);
    const provider = kept ?? new Provider(settings, this.#ports);
    provider.connection = settings.connection;
    const grants = new Grants(settings.grants, this.#ports.hashes);
    return (this.#inEffect = { settings, provider, grants, cached: new LRUCache({ max: cachedCountMax }) });
  }

  /** Undefined: the file no longer has a provider. Throws ApiError. */
  async userOfToken(token: string, sha256: string): Promise<Identity | undefined> {
    const [inEffect, { clock }] = [this.follow(), this.#ports];
    if (!inEffect) return undefined;
    const { settings, provider, grants, cached } = inEffect;
    const known = cached.get(sha256);
    if (known && clock.nowMs() < known.endMs && known.keys === provider.facts?.keys) return known.who;
    const { claims, keys } = await verifyToken(token, settings.audiences, provider, clock);
    if (this.follow() !== inEffect) return this.userOfToken(token, sha256);
    const who = grants.identityOf(grants.accountOf(claims));
    cached.set(sha256, { who, endMs: claims.exp * secondMs, keys });
    return who;
  }

  /** Undefined: it is not a valid login at the provider. Throws ApiError. */
  userOfSession(session: string): Identity | undefined {
    const inEffect = this.follow();
    const account = inEffect?.settings.login && this.#logins.read(session, inEffect.settings.issuer);
    return account && inEffect?.grants.identityOf(account);
  }

  /** As in ProviderLogIn. */
  async begin(to: string, site: Site): ReturnType<ProviderLogIn['begin']> {
    const flow = this.#flowAt(site);
    const { url, secrets } = await (await import('./code-flow.ts')).beginFlow(flow);
    const { state, ...others } = secrets;
    const attempt = { ...others, to: Buffer.byteLength(JSON.stringify(to)) <= returnBytesMax ? to : '' };
    const written = this.#attempts.write(attempt, `${state} ${flow.provider.issuer}`);
    const scope = { isSecure: site.isSecure, path: flow.callbackUrl.pathname };
    return { location: url.href, cookies: [cookie(attemptCookie(state), written, attemptMs, scope)] };
  }

  /** As in ProviderLogIn. */
  async end(request: HttpRequest, site: Site): ReturnType<ProviderLogIn['end']> {
    const { endFlow, loginRefusal } = await import('./code-flow.ts');
    const [flow, { clock, log }] = [this.#flowAt(site), this.#ports];
    const { provider, login, callbackUrl } = flow;
    const state = new URLSearchParams(request.queryText).get('state') ?? '';
    const attempt = this.#attempts.read(cookieOf(request, attemptCookie(state)), `${state} ${provider.issuer}`);
    if (!attempt)
      throw loginRefusal(
        'this browser has begun no login with this state in the last ten minutes, or has ended it already',
      );
    if (this.#exchangesCount >= exchangesCountMax)
      throw new ApiError('unavailable', 'LOG_IN_BUSY: too many logins wait for the provider; load this page again');
    this.#exchangesCount++;
    const idToken = await endFlow(flow, request.queryText, { ...attempt, state }).finally(() => this.#exchangesCount--);
    const { claims } = await verifyToken(idToken, [login.id], provider, clock);
    const { grants } = this.#withLogin();
    const account = grants.accountOf(claims);
    log.info('oidc-login', { user: grants.identityOf(account).name, displayName: account.displayName });
    const cookies = [
      cookie(sessionCookie, this.#logins.write(account, provider.issuer), loginMs, site),
      cookie(attemptCookie(state), '', 0, { isSecure: site.isSecure, path: callbackUrl.pathname }),
    ];
    return { to: attempt.to, cookies };
  }

  #withLogin(): InEffect & Pick<FlowOptions, 'login'> {
    const inEffect = this.follow();
    const login = inEffect?.settings.login;
    if (!inEffect || !login)
      throw new ApiError('not_found', 'LOG_IN_REFUSED: timbala.oidc.login has just been removed');
    return { ...inEffect, login };
  }

  /** The URL of the callback never comes from the header Host, which the sender of a request chooses. */
  #flowAt({ url }: Site): FlowOptions {
    const { provider, login } = this.#withLogin();
    return { provider, login, callbackUrl: new URL('oidc-callback', url), http: this.#ports.client };
  }
}
