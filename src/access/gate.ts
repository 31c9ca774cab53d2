// Checks the log-in of requests by the web configuration file: user and password, a token, a JWT, or a browser session. A
// password takes a tenth of a second to check, so the gate remembers earlier results, under a keyed hash of the header
// and not under the password itself.
import { LRUCache } from 'lru-cache';
import { reportIfBug } from '../base/index.ts';
import { ApiError, errorAnswer, type ProviderLogIn, toApiError } from '../api/index.ts';
import type { HttpAnswer, HttpRequest, Random, Workers } from '../ports/index.ts';
import type { SignOn, SignOnPorts } from './oidc/sign-on.ts';
import { Passwords } from './passwords.ts';
import type { Identity } from './permissions.ts';
import { RateLimiter } from './rate-limiter.ts';
import type { Role } from './roles.ts';
import { replaceSession, type BrowserSession, sessionCookiesOf, type Site } from './session-cookies.ts';
import { Sessions } from './sessions.ts';
import { hasLogIn, type WebConfig } from './web-config.ts';

export interface GatePorts extends SignOnPorts {
  readonly random: Random;
  readonly workers: Workers;
}

const allRoles: readonly Role[] = ['admin'];
const rememberedMax = 1000;
/** Each selector of a restricted user costs a selection. */
const selectorsCountMax = 32;
const tooOftenText =
  'REQUESTS_TOO_MANY: there were more requests than rate_limit in the web configuration file allows; try again later';

export interface Admission {
  /** The user or token, if the request has a valid log-in. */
  readonly who?: Identity;
  /** Undefined: the request may go on. */
  readonly refusal?: HttpAnswer;
}

export class Gate {
  readonly #ports: GatePorts;
  readonly #passwords: Passwords;
  readonly #sessions: Sessions;
  readonly #sealKey = new Uint8Array(32);
  /** By the seal of a name and its password. Refused ones are remembered, too. */
  readonly #remembered = new LRUCache<string, Promise<Identity | undefined>>({ max: rememberedMax });
  #sessionKeys: readonly Uint8Array[] = [];
  #config: WebConfig;
  #limiter: RateLimiter | undefined;
  /** Undefined until a file has `oidc`, so that other nodes do not load its libraries. */
  #signOn: Promise<SignOn> | undefined;
  #isClosed = false;

  /**
   * `sessionKeys`: keys that nodes share, so that a session is valid on all of them. Without any, sessions are valid
   * only on this node, until it stops.
   */
  constructor(config: WebConfig, ports: GatePorts, sessionKeys: readonly Uint8Array[]) {
    this.#ports = ports;
    this.#passwords = new Passwords(ports.workers);
    this.#sessions = new Sessions(ports.clock, ports.hashes, () => this.#sessionKeys);
    ports.random.fill(this.#sealKey);
    this.setSessionKeys(sessionKeys);
    this.#config = config;
    this.configure(config);
  }

  configure(config: WebConfig): void {
    this.#config = config;
    this.#remembered.clear();
    this.#limiter = config.rateLimit && new RateLimiter(this.#ports.clock, config.rateLimit);
    if (config.oidc) this.#signOn ??= this.#loadSignOn();
    this.#signOn?.then((signOn) => signOn.follow()).catch(reportIfBug);
  }

  async #loadSignOn(): Promise<SignOn> {
    const loaded = await import('./oidc/sign-on.ts');
    const settings = () => (this.#isClosed ? undefined : this.#config.oidc);
    return new loaded.SignOn(settings, () => this.#sessionKeys, this.#ports);
  }

  setSessionKeys(keys: readonly Uint8Array[]): void {
    this.#sessionKeys = keys.length > 0 ? keys : [this.#sealKey];
  }

  /** False: everyone may do everything. */
  get isLogInOn(): boolean {
    return hasLogIn(this.#config);
  }

  /** `logInPath`: relative URL of the log-in page. */
  async admit(request: HttpRequest, needed: Role, logInPath: string): Promise<Admission> {
    if (this.#limiter && !this.#limiter.take()) return { refusal: tooOften(needed) };
    if (!this.isLogInOn) return {};
    let who: Identity | undefined;
    try {
      who = await this.identify(request);
    } catch (error) {
      return { refusal: notIdentified(request, logInPath, toApiError(error)) };
    }
    if (!who) return { refusal: notIdentified(request, logInPath) };
    const refused = this.#refusalOf(who, needed);
    return { who, ...(refused && { refusal: errorAnswer(new ApiError('forbidden', refused)) }) };
  }

  #refusalOf(who: Identity, needed: Role): string | undefined {
    const { name, roles, permitted = [] } = who;
    if (!roles.includes(needed) && !roles.includes('admin')) {
      const what = `ROLE_MISSING: ${JSON.stringify(name)} may not ${needed === 'rules' ? 'change rules' : needed} here`;
      return `${what}; ${this.#remedyFor(who, needed)}`;
    }
    if (permitted.length <= selectorsCountMax) return undefined;
    const what = `SELECTORS_TOO_MANY: the series of ${JSON.stringify(name)} take ${permitted.length} selectors`;
    return `${what}, and at most ${selectorsCountMax} are allowed; ask an operator to combine them with =~`;
  }

  /** Only users of the file that see all data learn the paths of the node. */
  #remedyFor(who: Identity, needed: Role): string {
    const isBound = who.tenants !== undefined && who.tenants !== 'all';
    if (isBound || who.permitted || who.displayName !== undefined) return `ask an operator for the role ${needed}`;
    const index = this.#config.tokens.findIndex((token) => token === who);
    const at = index < 0 ? ['roles', who.name] : ['tokens', `${index}`, 'roles'];
    return `add the role ${needed} to timbala.${at[0]} in ${this.#config.placeOf(['timbala', ...at])}`;
  }

  /**
   * Undefined: the request has no valid log-in. A session counts if the header Authorization is of no use: a proxy may add one of its
   * own, and a browser may remember an old password. Throws LOG_IN_BUSY, and ApiError for a user of the provider.
   */
  async identify(request: HttpRequest): Promise<Identity | undefined> {
    // Grafana sends this header beside an access token, or beside credentials of its own that may see more.
    const idToken = this.#config.oidc && request.header('x-id-token');
    if (idToken !== undefined) return (await this.#signOn)?.userOfToken(idToken, this.#ports.hashes.plain(idToken));
    const authorization = request.header('authorization');
    let who: Identity | undefined;
    try {
      who = authorization ? await this.#authorized(authorization) : undefined;
    } catch (error) {
      who = await this.#ofSession(request);
      if (!who) throw error;
    }
    return who ?? this.#ofSession(request);
  }

  get hasPasswords(): boolean {
    return this.#config.users.size > 0;
  }

  /** Undefined unless browsers can log in at a provider. */
  providerLogIn(site: Site): ProviderLogIn | undefined {
    const [signOn, { oidc }, { url, isSecure }] = [this.#signOn, this.#config, site];
    if (!signOn || !oidc?.login || !url) return undefined;
    // It never comes from the header Host, which the sender of a request chooses.
    const callback = { url: new URL('oidc-callback', url), isSecure };
    const admitted = (): Promise<SignOn> =>
      this.#limiter?.take() === false ? Promise.reject(new ApiError('unavailable', tooOftenText)) : signOn;
    return {
      name: new URL(oidc.issuer).host,
      siteUrl: url,
      begin: async (to) => (await admitted()).begin(to, callback),
      end: async (request) => {
        const { to, session, cookies } = await (await admitted()).end(request, callback);
        return { to, cookies: [...(await this.replaceSession(request, session, site)), ...cookies] };
      },
    };
  }

  /** Undefined while the provider works, or if there is none. */
  async providerFailure(): Promise<string | undefined> {
    return (await this.#signOn)?.failure;
  }

  /** Undefined: the name or the password is wrong. Throws LOG_IN_BUSY. */
  async logIn(user: string, password: string): Promise<BrowserSession | undefined> {
    if (!(await this.#isRight(user, password))) return undefined;
    return this.#sessions.open(user, this.#config.users.get(user) ?? '');
  }

  /** The cookies that end the sessions of this browser, and begin `session`. */
  async replaceSession(request: HttpRequest, session: BrowserSession, site: Site): Promise<string[]> {
    const signOn = await this.#signOn;
    const isOwn = (value: string): boolean =>
      this.#sessions.userOf(value, this.#config.users) !== undefined || signOn?.hasSigned(value) === true;
    return replaceSession(request, session, site, { hashes: this.#ports.hashes, isOwn });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    (await this.#signOn)?.follow();
    await this.#passwords.close();
  }

  async #ofSession(request: HttpRequest): Promise<Identity | undefined> {
    for (const { value } of sessionCookiesOf(request)) {
      const user = this.#sessions.userOf(value, this.#config.users);
      const who = user === undefined ? (await this.#signOn)?.userOfSession(value) : this.#identityOf(user);
      if (who) return who;
    }
    return undefined;
  }

  async #authorized(authorization: string): Promise<Identity | undefined> {
    const [, scheme = '', credentials = ''] = /^(\w+) +(\S+)\s*$/.exec(authorization) ?? [];
    if (scheme.toLowerCase() === 'basic') return this.#ofPassword(credentials);
    if (scheme.toLowerCase() !== 'bearer') return undefined;
    const sha256 = this.#ports.hashes.plain(credentials);
    const token = this.#config.tokens.find((each) => each.sha256 === sha256);
    return token ?? (credentials.includes('.') ? (await this.#signOn)?.userOfToken(credentials, sha256) : undefined);
  }

  #ofPassword(credentials: string): Promise<Identity | undefined> {
    const seal = this.#ports.hashes.keyed(this.#sealKey, credentials);
    const remembered = this.#remembered.get(seal);
    if (remembered) return remembered;
    const identified = this.#checkPassword(credentials);
    this.#remembered.set(seal, identified);
    // A check that failed to run must not be remembered as a refusal.
    identified.catch((error: unknown) => reportIfBug(error) ?? this.#remembered.delete(seal));
    return identified;
  }

  async #checkPassword(credentials: string): Promise<Identity | undefined> {
    const text = textOfBase64(credentials);
    const colon = text?.indexOf(':') ?? -1;
    if (text === undefined || colon < 0) return undefined;
    const user = text.slice(0, colon);
    return (await this.#isRight(user, text.slice(colon + 1))) ? this.#identityOf(user) : undefined;
  }

  /** Takes as long for an unknown name as for a known one, so that nobody can find out names by timing. */
  async #isRight(user: string, password: string): Promise<boolean> {
    const { users } = this.#config;
    const hash = users.get(user);
    const [anyHash] = users.values();
    if (anyHash === undefined) return false;
    const isRight = await this.#passwords.isRight(password, hash ?? anyHash);
    // The file may have changed meanwhile. Callers take roles and hash from the new one, where a removed user would count as admin.
    if (this.#config.users.get(user) !== hash) return this.#isRight(user, password);
    return isRight && hash !== undefined;
  }

  #identityOf(user: string): Identity {
    const { roles, tenants, series } = this.#config;
    return { name: user, roles: roles.get(user) ?? allRoles, tenants: tenants.get(user), permitted: series.get(user) };
  }
}

function textOfBase64(encoded: string): string | undefined {
  try {
    return new TextDecoder().decode(Uint8Array.from(atob(encoded), (letter) => letter.charCodeAt(0)));
  } catch {
    return undefined;
  }
}

/** Writes get 503, because Prometheus repeats them after 503 and drops them after 429. */
function tooOften(needed: Role): HttpAnswer {
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'retry-after': '1' };
  return { status: needed === 'write' ? 503 : 429, headers, body: `${tooOftenText}\n` };
}

/** Sends a person to the log-in page, and tells a program which header to send, or what is wrong with its token. */
function notIdentified(request: HttpRequest, logInPath: string, failure?: ApiError): HttpAnswer {
  if (failure && failure.type !== 'unauthorized' && failure.type !== 'forbidden') return errorAnswer(failure);
  const mode = request.header('sec-fetch-mode');
  const isPage = mode === undefined ? /\btext\/html\b/.test(request.header('accept') ?? '') : mode === 'navigate';
  const headers = { 'cache-control': 'no-store' };
  if (request.method === 'GET' && isPage) return { status: 303, headers: { ...headers, location: logInPath } };
  const isWrong = request.header('authorization') !== undefined;
  const what = isWrong
    ? 'LOG_IN_REFUSED: the name, the password or the token is wrong; a proxy may have sent its own Authorization header'
    : 'LOG_IN_NEEDED: log in with a name and a password, or with a token';
  const answer = errorAnswer(failure ?? new ApiError('unauthorized', what));
  if (answer.status !== 401) return answer;
  // With this header, browsers open their own password dialog, even for requests of scripts.
  const wanted = failure ? 'Bearer realm="Timbala", error="invalid_token"' : 'Basic realm="Timbala", charset="UTF-8"';
  const challenge = mode === undefined || mode === 'navigate' ? { 'www-authenticate': wanted } : {};
  return { ...answer, headers: { ...answer.headers, ...headers, ...challenge } };
}
