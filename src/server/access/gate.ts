// Checks the log-in of requests by the web configuration file: user and password, a token, or a browser session. A
// password takes a tenth of a second to check, so the gate remembers earlier results, under a keyed hash of the header
// and not under the password itself.
import { LRUCache } from 'lru-cache';
import { reportIfBug } from '../../base/index.ts';
import { ApiError, errorAnswer, toApiError } from '../../api/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { Clock, Hashes, HttpAnswer, HttpRequest, Random, Workers } from '../../ports/index.ts';
import { Passwords } from './passwords.ts';
import { RateLimiter } from './rate-limiter.ts';
import { Sessions, sessionMs } from './sessions.ts';
import { hasLogIn, type Role, type WebConfig } from './web-config.ts';

export interface Identity {
  readonly name: string;
  readonly roles: readonly Role[];
  /** Undefined: it is not bound. */
  readonly tenants?: Tenants | undefined;
}

export interface GatePorts {
  readonly clock: Clock;
  readonly hashes: Hashes;
  readonly random: Random;
  readonly workers: Workers;
}

const allRoles: readonly Role[] = ['admin'];
const rememberedMax = 1000;
const sessionCookie = 'timbala-session';

export interface Admission {
  /** The user or token, if the request has a valid log-in. */
  readonly who?: Identity;
  /** Undefined: the request may go on. */
  readonly refusal?: HttpAnswer;
}

export class Gate {
  readonly #clock: Clock;
  readonly #hashes: Hashes;
  readonly #passwords: Passwords;
  readonly #sessions: Sessions;
  readonly #sealKey = new Uint8Array(32);
  /** By the seal of an Authorization header. Refused headers are remembered, too. */
  readonly #remembered = new LRUCache<string, Promise<Identity | undefined>>({ max: rememberedMax });
  #config: WebConfig;
  #limiter: RateLimiter | undefined;

  /**
   * `sessionKeys`: keys that nodes share, so that a session is valid on all of them. Without any, sessions are valid
   * only on this node, until it stops.
   */
  constructor(config: WebConfig, ports: GatePorts, sessionKeys: readonly Uint8Array[]) {
    this.#clock = ports.clock;
    this.#hashes = ports.hashes;
    this.#passwords = new Passwords(ports.workers);
    this.#sessions = new Sessions(ports.clock, ports.hashes);
    ports.random.fill(this.#sealKey);
    this.setSessionKeys(sessionKeys);
    this.#config = config;
    this.configure(config);
  }

  configure(config: WebConfig): void {
    this.#config = config;
    this.#remembered.clear();
    this.#limiter = config.rateLimit && new RateLimiter(this.#clock, config.rateLimit);
  }

  setSessionKeys(keys: readonly Uint8Array[]): void {
    this.#sessions.setKeys(keys.length > 0 ? keys : [this.#sealKey]);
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
      return { refusal: errorAnswer(toApiError(error)) };
    }
    if (!who) return { refusal: logInNeeded(request, logInPath) };
    const { name: user, roles } = who;
    if (roles.includes(needed) || roles.includes('admin')) return { who };
    const what = `ROLE_MISSING: ${JSON.stringify(user)} may not ${needed === 'rules' ? 'change rules' : needed} here`;
    return { who, refusal: errorAnswer(new ApiError('forbidden', `${what}; ${this.#remedyFor(who, needed)}`)) };
  }

  /** The user of a tenant does not learn the paths of the node. */
  #remedyFor(who: Identity, needed: Role): string {
    if (who.tenants !== undefined && who.tenants !== 'all') return `ask an operator for the role ${needed}`;
    const index = this.#config.tokens.findIndex((token) => token === who);
    const at = index < 0 ? ['roles', who.name] : ['tokens', `${index}`, 'roles'];
    return `add the role ${needed} to timbala.${at[0]} in ${this.#config.placeOf(['timbala', ...at])}`;
  }

  /**
   * Undefined: the request has no valid log-in. A session counts if the header is of no use: a proxy may add one of its
   * own, and a browser may remember an old password. Throws LOG_IN_BUSY.
   */
  identify(request: HttpRequest): Promise<Identity | undefined> | Identity | undefined {
    const authorization = request.header('authorization');
    if (!authorization) return this.#ofSession(request);
    return this.#authorized(authorization).then((who) => who ?? this.#ofSession(request));
  }

  /** Returns the session cookie for the browser; undefined: the name or the password is wrong. Throws LOG_IN_BUSY. */
  async logIn(user: string, password: string, isSecure: boolean): Promise<string | undefined> {
    if (!(await this.#isRight(user, password))) return undefined;
    const session = this.#sessions.open(user, this.#config.users.get(user) ?? '');
    return cookie(session, sessionMs / 1000, isSecure);
  }

  /** Whether the request has the cookie of a session, valid or not. */
  hasSession(request: HttpRequest): boolean {
    return Boolean(cookieOf(request, sessionCookie));
  }

  /** Returns the cookie that ends a session. */
  logOut(isSecure: boolean): string {
    return cookie('', 0, isSecure);
  }

  async close(): Promise<void> {
    await this.#passwords.close();
  }

  #ofSession(request: HttpRequest): Identity | undefined {
    const session = cookieOf(request, sessionCookie);
    const user = session === undefined ? undefined : this.#sessions.userOf(session, this.#config.users);
    return user === undefined ? undefined : this.#identityOf(user);
  }

  #authorized(authorization: string): Promise<Identity | undefined> {
    const seal = this.#hashes.keyed(this.#sealKey, authorization);
    const remembered = this.#remembered.get(seal);
    if (remembered) return remembered;
    const identified = this.#check(authorization);
    this.#remembered.set(seal, identified);
    // A check that failed to run must not be remembered as a refusal.
    identified.catch((error: unknown) => reportIfBug(error) ?? this.#remembered.delete(seal));
    return identified;
  }

  async #check(authorization: string): Promise<Identity | undefined> {
    const [, scheme = '', credentials = ''] = /^(\w+) +(\S+)\s*$/.exec(authorization) ?? [];
    if (scheme.toLowerCase() === 'bearer') {
      const sha256 = this.#hashes.plain(credentials);
      return this.#config.tokens.find((token) => token.sha256 === sha256);
    }
    const text = scheme.toLowerCase() === 'basic' ? textOfBase64(credentials) : undefined;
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
    const { roles, tenants } = this.#config;
    return { name: user, roles: roles.get(user) ?? allRoles, tenants: tenants.get(user) };
  }
}

function cookie(value: string, ageSeconds: number, isSecure: boolean): string {
  const secure = isSecure ? '; Secure' : '';
  return `${sessionCookie}=${value}; Path=/; Max-Age=${ageSeconds}; HttpOnly; SameSite=Lax${secure}`;
}

function cookieOf(request: HttpRequest, name: string): string | undefined {
  const pairs = (request.header('cookie') ?? '').split(';').map((pair) => pair.trim());
  return pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1);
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
  const text =
    'REQUESTS_TOO_MANY: there were more requests than rate_limit in the web configuration file allows; try again later\n';
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'retry-after': '1' };
  return { status: needed === 'write' ? 503 : 429, headers, body: text };
}

/** Sends a person to the log-in page, and tells a program which header to send. */
function logInNeeded(request: HttpRequest, logInPath: string): HttpAnswer {
  const mode = request.header('sec-fetch-mode');
  const isPage = mode === undefined ? /\btext\/html\b/.test(request.header('accept') ?? '') : mode === 'navigate';
  const headers = { 'cache-control': 'no-store' };
  if (request.method === 'GET' && isPage) return { status: 303, headers: { ...headers, location: logInPath } };
  const isWrong = request.header('authorization') !== undefined;
  const what = isWrong
    ? 'LOG_IN_REFUSED: the name, the password or the token is wrong; a proxy may have sent its own Authorization header'
    : 'LOG_IN_NEEDED: log in with a name and a password, or with a token';
  const answer = errorAnswer(new ApiError('unauthorized', what));
  // With this header, browsers open their own password dialog, even for requests of scripts.
  const challenge =
    mode === undefined || mode === 'navigate' ? { 'www-authenticate': 'Basic realm="Timbala", charset="UTF-8"' } : {};
  return { ...answer, headers: { ...answer.headers, ...headers, ...challenge } };
}
