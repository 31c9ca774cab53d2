// Decides who a request is from, and whether it has the role that it needs. A credential is a password, a token, a JWT, a browser's
// session, or proof of the key. A request without any has the anonymous roles. No rule looks at the address of a client.
//
// A password takes a tenth of a second to check, so the gate remembers earlier results, under a keyed hash of the header and not under
// the password itself.
import { LRUCache } from 'lru-cache';
import { errorMessage, reportIfBug } from '../base/index.ts';
import { ApiError, errorAnswer, type ProviderLogIn, toApiError } from '../api/index.ts';
import type { HttpAnswer, HttpRequest, Random, Workers } from '../ports/index.ts';
import { keyCredentialPrefix, KeyCredentials } from './key-credential.ts';
import type { SignOn, SignOnPorts } from './oidc/sign-on.ts';
import { Passwords } from './passwords.ts';
import type { Identity } from './permissions.ts';
import { RateLimiter } from './rate-limiter.ts';
import { grants, type Role } from './roles.ts';
import { replaceSession, type BrowserSession, sessionCookiesOf, type Site } from './session-cookies.ts';
import { Sessions } from './sessions.ts';
import { tokenPrefix } from './stored-tokens.ts';
import { type ApiToken, hasLogIn, type WebConfig } from './web-settings.ts';

export interface GatePorts extends SignOnPorts {
  readonly random: Random;
  readonly workers: Workers;
}

/** What a gate knows besides the web configuration file. */
export interface GateRules {
  /** Of a request without a credential, unless the file has a log-in. */
  readonly anonymousRoles: readonly Role[];
  /** Those of `timbala token`. */
  storedTokens(): readonly ApiToken[];
}

const closed: GateRules = { anonymousRoles: [], storedTokens: () => [] };
const keyHolder: Identity = { name: 'key-file', roles: ['admin'] };
/** A file that was copied from a Prometheus has no roles. Its users can't delete there either. */
const defaultRoles: readonly Role[] = ['read', 'write'];
/** The user of a token's session. Names of tokens are not unique, and a name in basic authentication has no colon. */
const sessionUserOf = ({ sha256 }: ApiToken): string => `token:${sha256.slice(0, 16)}`;
const rememberedMax = 1000;
/** Each selector of a restricted user costs a selection. */
const selectorsCountMax = 32;
const tooOftenText =
  'REQUESTS_TOO_MANY: there were more requests than rate_limit in the web configuration file allows; try again later';

export interface Admission {
  /** Undefined for a stranger, and for an admin without a name. */
  readonly who?: Identity;
  /** True if it is let in without a credential. */
  readonly isAnonymous?: boolean;
  /** Undefined: the request may go on. */
  readonly refusal?: HttpAnswer;
}

/** For the audit log. */
export interface RefusedCredential {
  /** Empty unless the name is that of a known user or token: people also type their password there. */
  readonly user: string;
  readonly reason: string;
}

export class Gate {
  onRefused: (request: HttpRequest, refused: RefusedCredential) => void = () => {};
  readonly #ports: GatePorts;
  readonly #passwords: Passwords;
  readonly #sessions: Sessions;
  readonly #sealKey = new Uint8Array(32);
  /** By the seal of a name and its password. Refused ones are remembered, too. */
  readonly #remembered = new LRUCache<string, Promise<Identity | undefined>>({ max: rememberedMax });
  readonly #rules: GateRules;
  readonly #keyCredentials: KeyCredentials;
  #keys: readonly Uint8Array[];
  #config: WebConfig;
  #limiter: RateLimiter | undefined;
  /** Undefined until a file has `oidc`, so that other nodes do not load its libraries. */
  #signOn: Promise<SignOn> | undefined;
  #isClosed = false;

  /** `keys`: those of --key-file. */
  constructor(config: WebConfig, ports: GatePorts, keys: readonly Uint8Array[], rules = closed) {
    this.#ports = ports;
    this.#keys = keys;
    this.#rules = rules;
    this.#keyCredentials = new KeyCredentials(ports.hashes, () => this.#keys);
    this.#passwords = new Passwords(ports.workers);
    this.#sessions = new Sessions(ports.clock, ports.hashes, () => this.#sessionKeys);
    ports.random.fill(this.#sealKey);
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

  setKeys(keys: readonly Uint8Array[]): void {
    this.#keys = keys;
  }

  /** Without a key, a session is valid only on this node, until it stops. */
  get #sessionKeys(): readonly Uint8Array[] {
    return this.#keys.length > 0 ? this.#keys : [this.#sealKey];
  }

  get #anonymousRoles(): readonly Role[] {
    return hasLogIn(this.#config) ? [] : this.#rules.anonymousRoles;
  }

  /** False: anyone who can connect may do everything. */
  get isLogInOn(): boolean {
    if (hasLogIn(this.#config)) return true;
    return !this.#anonymousRoles.includes('admin') && this.#config.tls?.clients !== 'verified';
  }

  /** `toLogIn` leads a browser to the log-in page. With a refusal, it tells that to a user who has logged in. */
  async admit(request: HttpRequest, needed: Role, toLogIn: (refusal?: string) => HttpAnswer): Promise<Admission> {
    if (this.#limiter && !this.#limiter.take()) return { refusal: tooOften(needed) };
    const toPage = this.isLogInOn ? toLogIn : undefined;
    let who: Identity | undefined;
    try {
      who = await this.identify(request);
    } catch (error) {
      const failure = toApiError(error);
      if (failure.type === 'unauthorized' || failure.type === 'forbidden')
        this.onRefused(request, { user: '', reason: failure.message });
      return { refusal: notIdentified(request, needed, toPage, failure) };
    }
    if (who) {
      const refused = this.#refusalOf(who, needed);
      if (refused === undefined) return { who };
      this.onRefused(request, { user: who.name, reason: refused });
      const page = opensPage(request) ? toPage?.(refused) : undefined;
      return { who, refusal: page ?? errorAnswer(new ApiError('forbidden', refused)) };
    }
    const nameless = this.namelessOf(request);
    if (!grants(nameless.roles, needed)) {
      const [scheme, credentials = ''] = request.header('authorization')?.split(/ +/) ?? [];
      if (scheme !== undefined)
        this.#noteWrong(request, scheme.toLowerCase() === 'basic' ? basicOf(credentials)?.user : undefined);
      return { refusal: notIdentified(request, needed, toPage) };
    }
    return { isAnonymous: !this.#isCertified(request), ...(!nameless.roles.includes('admin') && { who: nameless }) };
  }

  #noteWrong(request: HttpRequest, name = ''): void {
    const user = this.#config.users.has(name) ? name : '';
    this.onRefused(request, {
      user,
      reason: `LOG_IN_REFUSED: ${user ? 'the password' : 'the name, the token or the key'} is wrong`,
    });
  }

  /** Who a request counts as if `identify` finds nobody. */
  namelessOf(request: HttpRequest): Identity {
    return { name: '', roles: this.#isCertified(request) ? ['admin'] : this.#anonymousRoles };
  }

  /** Without a log-in, a verified certificate is the credential. An optional one counts only if the file names its CA. */
  #isCertified({ hasVerifiedCertificate }: HttpRequest): boolean {
    const { clients, clientAuthority } = this.#config.tls ?? {};
    const counts = clients === 'verified' || (clients === 'verified-or-none' && clientAuthority !== undefined);
    return counts && hasVerifiedCertificate === true && !hasLogIn(this.#config);
  }

  #refusalOf(who: Identity, needed: Role): string | undefined {
    const { name, roles, permitted = [] } = who;
    if (!grants(roles, needed)) {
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
    if (this.#rules.storedTokens().some((token) => token === who))
      return `use another token, from timbala token create NAME --role=${needed}`;
    const index = this.#config.tokens.findIndex((token) => token === who);
    const at = index < 0 ? ['roles', who.name] : ['tokens', `${index}`, 'roles'];
    return `add the role ${needed} to timbala.${at[0]} in ${this.#config.placeOf(['timbala', ...at])}`;
  }

  /**
   * Undefined: the request has no valid log-in. A session counts if the header Authorization is of no use: a proxy may add one of its
   * own, and a browser may remember an old password. Throws LOG_IN_BUSY, and ApiError for an unknown token or a user of the provider.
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

  get #tokens(): readonly ApiToken[] {
    return [...this.#config.tokens, ...this.#rules.storedTokens()];
  }

  get hasTokens(): boolean {
    return this.#tokens.length > 0;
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
        const { to, session, cookies } = await (await admitted()).end(request, callback).catch((error: unknown) => {
          this.onRefused(request, { user: '', reason: errorMessage(error) });
          throw error;
        });
        return { to, cookies: [...(await this.replaceSession(request, session, site)), ...cookies] };
      },
    };
  }

  /** Undefined while the provider works, or if there is none. */
  async providerFailure(): Promise<string | undefined> {
    return (await this.#signOn)?.failure;
  }

  /** Undefined: the name or the password is wrong. A token counts as the password of any name. Throws LOG_IN_BUSY. */
  async logIn(user: string, password: string, request: HttpRequest): Promise<BrowserSession | undefined> {
    const token = this.#tokenOf(password.trim());
    if (token) return this.#sessions.open(sessionUserOf(token), token.sha256);
    if (!(await this.#isRight(user, password))) return void this.#noteWrong(request, user);
    return this.#sessions.open(user, this.#config.users.get(user) ?? '');
  }

  /** The cookies that end the sessions of this browser, and begin `session`. */
  async replaceSession(request: HttpRequest, session: BrowserSession, site: Site): Promise<string[]> {
    const signOn = await this.#signOn;
    const isOwn = (value: string): boolean =>
      this.#ofOwnSession(value) !== undefined || signOn?.hasSigned(value) === true;
    return replaceSession(request, session, site, { hashes: this.#ports.hashes, isOwn });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    (await this.#signOn)?.follow();
    await this.#passwords.close();
  }

  async #ofSession(request: HttpRequest): Promise<Identity | undefined> {
    // Nobody could log out of such a session.
    if (!this.isLogInOn) return undefined;
    for (const { value } of sessionCookiesOf(request)) {
      const who = this.#ofOwnSession(value) ?? (await this.#signOn)?.userOfSession(value);
      if (who) return who;
    }
    return undefined;
  }

  /** For a session that has begun with a password or a token. */
  #ofOwnSession(session: string): Identity | undefined {
    const { users } = this.#config;
    const tokenOf = (user: string) =>
      users.has(user) ? undefined : this.#tokens.find((each) => sessionUserOf(each) === user);
    const user = this.#sessions.userOf(session, (name) => users.get(name) ?? tokenOf(name)?.sha256);
    return user === undefined ? undefined : (tokenOf(user) ?? this.#identityOf(user));
  }

  #tokenOf(secret: string): ApiToken | undefined {
    const sha256 = this.#ports.hashes.plain(secret);
    return this.#tokens.find((each) => each.sha256 === sha256);
  }

  async #authorized(authorization: string): Promise<Identity | undefined> {
    const [, scheme = '', credentials = ''] = /^(\w+) +(\S+)\s*$/.exec(authorization) ?? [];
    const basic = scheme.toLowerCase() === 'basic' ? basicOf(credentials) : undefined;
    const secret = scheme.toLowerCase() === 'bearer' ? credentials : basic?.password;
    if (secret === undefined) return undefined;
    const who = this.#tokenOf(secret) ?? (await (basic ? this.#ofPassword(basic) : this.#ofBearer(secret)));
    if (who || !secret.startsWith(tokenPrefix)) return who;
    const what =
      'LOG_IN_REFUSED: this token is unknown or revoked; an operator sees the valid ones with timbala token list';
    throw new ApiError('unauthorized', `${what}, and makes a new one with timbala token create`);
  }

  async #ofBearer(secret: string): Promise<Identity | undefined> {
    const { clock, hashes } = this.#ports;
    if (secret.startsWith(keyCredentialPrefix))
      return this.#keyCredentials.isValid(secret, clock.nowMs()) ? keyHolder : undefined;
    return secret.includes('.') ? (await this.#signOn)?.userOfToken(secret, hashes.plain(secret)) : undefined;
  }

  #ofPassword({ user, password }: BasicCredentials): Promise<Identity | undefined> {
    const seal = this.#ports.hashes.keyed(this.#sealKey, `${user}:${password}`);
    const remembered = this.#remembered.get(seal);
    if (remembered) return remembered;
    const identified = this.#isRight(user, password).then((isRight) => (isRight ? this.#identityOf(user) : undefined));
    this.#remembered.set(seal, identified);
    // A check that failed to run must not be remembered as a refusal.
    identified.catch((error: unknown) => reportIfBug(error) ?? this.#remembered.delete(seal));
    return identified;
  }

  /** Takes as long for an unknown name as for a known one, so that nobody can find out names by timing. */
  async #isRight(user: string, password: string): Promise<boolean> {
    const { users } = this.#config;
    const hash = users.get(user);
    const [anyHash] = users.values();
    if (anyHash === undefined) return false;
    const isRight = await this.#passwords.isRight(password, hash ?? anyHash);
    // The file may have changed meanwhile. Callers take roles and hash from the new one, where a removed user would have the default roles.
    if (this.#config.users.get(user) !== hash) return this.#isRight(user, password);
    return isRight && hash !== undefined;
  }

  #identityOf(user: string): Identity {
    const { roles, tenants, series } = this.#config;
    return {
      name: user,
      roles: roles.get(user) ?? defaultRoles,
      tenants: tenants.get(user),
      permitted: series.get(user),
    };
  }
}

interface BasicCredentials {
  readonly user: string;
  readonly password: string;
}

function basicOf(encoded: string): BasicCredentials | undefined {
  const [, user, password = ''] = /^([^:]*):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? [];
  return user === undefined ? undefined : { user, password };
}

/** Writes get 503, because Prometheus repeats them after 503 and drops them after 429. */
function tooOften(needed: Role): HttpAnswer {
  const headers = { 'content-type': 'text/plain; charset=utf-8', 'retry-after': '1' };
  return { status: needed === 'write' ? 503 : 429, headers, body: `${tooOftenText}\n` };
}

/** Whether a person will see the response as a page. */
function opensPage(request: HttpRequest): boolean {
  const mode = request.header('sec-fetch-mode');
  const isPage = mode === undefined ? /\btext\/html\b/.test(request.header('accept') ?? '') : mode === 'navigate';
  return request.method === 'GET' && isPage;
}

/** Sends a person to the log-in page, and tells a program which header to send, or what is wrong with its token. */
function notIdentified(
  request: HttpRequest,
  needed: Role,
  toLogIn: (() => HttpAnswer) | undefined,
  failure?: ApiError,
): HttpAnswer {
  if (failure && failure.type !== 'unauthorized' && failure.type !== 'forbidden') return errorAnswer(failure);
  const mode = request.header('sec-fetch-mode');
  const headers = { 'cache-control': 'no-store' };
  if (opensPage(request) && toLogIn) return toLogIn();
  const answer = errorAnswer(failure ?? new ApiError('unauthorized', whyNotIdentified(request, needed)));
  if (answer.status !== 401) return answer;
  // With this header, browsers open their own password dialog, even for requests of scripts.
  const wanted = failure ? 'Bearer realm="Timbala", error="invalid_token"' : 'Basic realm="Timbala", charset="UTF-8"';
  const challenge = mode === undefined || mode === 'navigate' ? { 'www-authenticate': wanted } : {};
  return { ...answer, headers: { ...answer.headers, ...headers, ...challenge } };
}

function whyNotIdentified(request: HttpRequest, needed: Role): string {
  const authorization = request.header('authorization');
  if (authorization?.includes(keyCredentialPrefix))
    return 'LOG_IN_REFUSED: the node does not have this key, or the two clocks differ by more than five minutes';
  const what =
    authorization === undefined
      ? 'LOG_IN_NEEDED: log in with a name and a password, or with a token'
      : 'LOG_IN_REFUSED: the name, the password or the token is wrong; a proxy may have sent its own Authorization header';
  return `${what}. An operator makes a token with timbala token create NAME --role=${needed}`;
}
