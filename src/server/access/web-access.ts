// Connects the gate with the HTTP server: log-in, headers and certificates, also after changes of the web configuration file.
import {
  blankEntriesOf,
  blankRemedy,
  blankTokensIn,
  countsCertificates,
  Gate,
  type GatePorts,
  noSession,
  sessionCookiesOf,
  Signer,
  type StoredTokens,
  type WebConfig,
} from '../../access/index.ts';
import type { LogInControl, Problem } from '../../api/index.ts';
import type { Hashes, HttpRequest, HttpServer, HttpTls, Log } from '../../ports/index.ts';
import type { NodeConfig } from '../common/config.ts';
import type { Origins } from '../common/origins.ts';
import { type AccessHealth, accessHealth, restartReason } from './health.ts';
import { type AccessOpening, lacksSharedKey } from './opening.ts';
import { RefusalLog } from './refusal-log.ts';
import type { TokenSetting } from './tokens.ts';
import type { WatchedWebConfig } from './watched-config.ts';

/** Rules that let in clients without any certificate are equal: showing none is always possible. */
const strictness: Readonly<Record<HttpTls['clients'], number>> = {
  any: 0,
  'any-certificate-or-none': 0,
  'verified-or-none': 0,
  'any-certificate': 1,
  verified: 2,
};

export class WebAccess {
  /** Called after the users, the tokens of the file or the keys have changed. */
  onChange: () => void = () => {};
  readonly gate: Gate;
  readonly #watched: WatchedWebConfig | undefined;
  readonly #log: Log;
  readonly #refusals: RefusalLog;
  readonly #hashes: Hashes;
  readonly #storedTokens: StoredTokens;
  #config: WebConfig;
  #keys: readonly Uint8Array[];
  #needsRestart = false;

  constructor({ web, watched, keys }: AccessOpening, node: NodeConfig, ports: GatePorts, storedTokens: StoredTokens) {
    this.#log = ports.log;
    this.#watched = watched;
    this.#hashes = ports.hashes;
    this.#storedTokens = storedTokens;
    this.#config = web;
    this.#keys = keys;
    this.gate = new Gate(web, ports, keys, { anonymousRoles: node.anonymousRoles, storedTokens });
    this.#refusals = new RefusalLog(ports.clock, ports.log);
    this.gate.onRefused = (request, refused) => this.#refusals.note(request, refused);
  }

  /** False: the node has no access settings, or anyone who reaches the port may do everything. */
  get hasAuthentication(): boolean {
    return (this.gate.isLogInOn && !this.gate.servesOwnMachine) || this.tls?.clients === 'verified';
  }

  /** True if a client can leave out its token, and get roles for its certificate that nobody has chosen. */
  get bypassesTokens(): boolean {
    const web = this.#config;
    return countsCertificates(web) && !web.certificateRoles && this.#storedTokens.accepted.length > 0;
  }

  get tls(): HttpTls | undefined {
    return this.#config.tls;
  }

  get headers(): Readonly<Record<string, string>> {
    return this.#config.headers;
  }

  /**
   * Applies later changes of the file at once. Only a restart turns TLS on or off, or ends the check of clients'
   * certificates. Until then, the previous settings of TLS stay.
   */
  serve(server: HttpServer): void {
    this.#checkFile();
    this.#watched?.watch((changed) => {
      let { tls } = this.#config;
      if (tls && changed.tls && strictness[changed.tls.clients] >= strictness[tls.clients]) {
        server.setTls(changed.tls);
        ({ tls } = changed);
      }
      this.#needsRestart = tls !== changed.tls;
      if (this.#needsRestart) this.#log.warn('web-config-needs-restart', { reason: `the file ${restartReason}` });
      this.#config = { ...changed, tls };
      this.gate.configure(this.#config);
      this.onChange();
      this.#checkFile();
    });
  }

  setKeys(keys: readonly Uint8Array[]): void {
    this.#keys = keys;
    this.gate.setKeys(keys);
    this.onChange();
  }

  get tokenSetting(): TokenSetting {
    const keys = this.#keys;
    return {
      file: this.#config,
      signer:
        keys.length > 0 ? new Signer(this.#hashes, () => keys, 'tokens that were created under a key') : undefined,
    };
  }

  /** These problems name users and tokens, so they are for operators. */
  blankSecretProblems(): Problem[] {
    const ofFile = blankEntriesOf(this.#config, this.#hashes, (hash) => this.gate.users.isOfEmptyPassword(hash));
    const stored = blankTokensIn(this.#storedTokens.accepted, this.#hashes).map(
      ({ name }) => `The stored token ${name} has the hash of an empty secret, which admits nobody`,
    );
    return [...ofFile, ...stored].map((what) => ({ level: 'warning', what: `${what}.`, remedy: `${blankRemedy}.` }));
  }

  /** Rejects with the mistake of the file, and then changes nothing. */
  async reload(): Promise<void> {
    await this.#watched?.reload();
  }

  /** Undefined without a web configuration file. */
  async health(): Promise<AccessHealth | undefined> {
    if (!this.#watched) return undefined;
    return accessHealth({
      providerFailure: await this.gate.providerFailure(),
      hasProvider: this.#config.oidc !== undefined,
      refusedPlace: this.#watched.refusedPlace(),
      needsRestart: this.#needsRestart,
    });
  }

  #checkFile(): void {
    this.gate.users.testHashes();
    const { tls } = this.#config;
    if (tls?.clientNames?.length !== 0 || tls.clients === 'any') return;
    const reason = 'client_allowed_sans is empty, so no certificate is accepted; add the names of your clients';
    this.#log.warn('web-config-allows-no-client', { reason });
  }

  logInControl(origins: Origins, node: NodeConfig): LogInControl {
    const { gate } = this;
    const { browsers } = this.gate;
    const { externalUrl } = node;
    const isSecure = this.tls !== undefined || externalUrl?.protocol === 'https:';
    const site = { url: externalUrl && new URL(externalUrl.href.replace(/\/*$/, '/')), isSecure };
    // A browser that comes by HTTP, past the proxy that ends TLS, would ignore a secure cookie.
    const siteOf = (request: HttpRequest): typeof site =>
      !this.tls && request.header('origin')?.startsWith('http:') ? { ...site, isSecure: false } : site;
    return {
      isOn: () => gate.isLogInOn,
      isNeededFor: (role) => gate.needsCredential(role),
      hasPasswords: () => this.#config.users.size > 0,
      hasTokens: () => this.#config.tokens.length + this.#storedTokens.accepted.length > 0,
      provider: () => browsers.atProvider(site),
      logIn: async (user, password, request) => {
        const session = await browsers.logIn(user, password, request);
        return session && browsers.replaceSession(request, session, siteOf(request));
      },
      logOut: (request) => browsers.replaceSession(request, noSession, siteOf(request)),
      originRefusal: (request) => origins.refusal(request),
      whyEnded: (request) => browsers.whyEnded(request, site, node.keyFile !== undefined),
      hasUnsharedSession: (request) => lacksSharedKey(node) && sessionCookiesOf(request).length > 0,
      identify: (request) => gate.identify(request),
    };
  }

  async close(): Promise<void> {
    this.#watched?.close();
    await this.gate.close();
    this.#refusals.close();
  }
}
