// Applies the web configuration file to the HTTP server: log-in, headers and certificates, also after changes of the
// file.
import { Gate, type GatePorts, noSession, sessionCookiesOf, type WebConfig } from '../../access/index.ts';
import type { LogInControl } from '../../api/index.ts';
import type { HttpServer, HttpTls, Log, OperatorFiles } from '../../ports/index.ts';
import type { NodeConfig } from '../config.ts';
import type { Origins } from '../origins.ts';
import { type AccessHealth, accessHealth, restartReason } from './health.ts';
import { openWebConfig, type WatchedWebConfig } from './watched-config.ts';

export interface WebAccessPorts extends GatePorts {
  readonly files: OperatorFiles;
}

/** Rules that let in clients without any certificate are equal: showing none is always possible. */
const strictness: Readonly<Record<HttpTls['clients'], number>> = {
  any: 0,
  'any-certificate-or-none': 0,
  'verified-or-none': 0,
  'any-certificate': 1,
  verified: 2,
};

type Surroundings = Pick<NodeConfig, 'externalUrl' | 'cluster' | 'keyFile'>;

const lacksSharedKey = ({ cluster, keyFile }: Surroundings): boolean => cluster !== undefined && keyFile === undefined;

function loginObstacle(node: Surroundings): string | undefined {
  if (!node.externalUrl)
    return 'the provider must send browsers back to a fixed URL; set --web-external-url, and restart the node';
  if (lacksSharedKey(node))
    return 'a login may end on another member than it began; set --gossip-key-file on all members';
  return undefined;
}

export class WebAccess {
  readonly gate: Gate;
  readonly #watched: WatchedWebConfig;
  readonly #log: Log;
  #config: WebConfig;
  #needsRestart = false;

  /** Throws WEB_CONFIG. */
  static async open(
    path: string,
    node: Surroundings,
    ports: WebAccessPorts,
    sessionKeys: readonly Uint8Array[],
  ): Promise<WebAccess> {
    return new WebAccess(await openWebConfig(path, ports, loginObstacle(node)), ports, sessionKeys);
  }

  private constructor(watched: WatchedWebConfig, ports: WebAccessPorts, sessionKeys: readonly Uint8Array[]) {
    this.#log = ports.log;
    this.#watched = watched;
    this.#config = this.#watched.config;
    this.gate = new Gate(this.#config, ports, sessionKeys);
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
    this.#warnIfNoClientIsAllowed();
    this.#watched.watch((changed) => {
      let { tls } = this.#config;
      if (tls && changed.tls && strictness[changed.tls.clients] >= strictness[tls.clients]) {
        server.setTls(changed.tls);
        ({ tls } = changed);
      }
      this.#needsRestart = tls !== changed.tls;
      if (this.#needsRestart) this.#log.warn('web-config-needs-restart', { reason: `the file ${restartReason}` });
      this.gate.configure(changed);
      this.#config = { ...changed, tls };
      this.#warnIfNoClientIsAllowed();
    });
  }

  /** Rejects with the mistake of the file, and then changes nothing. */
  reload(): Promise<void> {
    return this.#watched.reload();
  }

  async health(): Promise<AccessHealth> {
    return accessHealth({
      providerFailure: await this.gate.providerFailure(),
      hasProvider: this.#config.oidc !== undefined,
      refusedPlace: this.#watched.refusedPlace(),
      needsRestart: this.#needsRestart,
    });
  }

  #warnIfNoClientIsAllowed(): void {
    const { tls } = this.#config;
    if (tls?.clientNames?.length !== 0 || tls.clients === 'any') return;
    const reason = 'client_allowed_sans is empty, so no certificate is accepted; add the names of your clients';
    this.#log.warn('web-config-allows-no-client', { reason });
  }

  logInControl(origins: Origins, node: Surroundings): LogInControl {
    const [{ gate }, { externalUrl }] = [this, node];
    const isSecure = this.tls !== undefined || externalUrl?.protocol === 'https:';
    const site = { url: externalUrl && new URL(externalUrl.href.replace(/\/*$/, '/')), isSecure };
    return {
      isOn: () => gate.isLogInOn,
      hasPasswords: () => gate.hasPasswords,
      provider: () => gate.providerLogIn(site),
      logIn: async (user, password, request) => {
        const session = await gate.logIn(user, password);
        return session && gate.replaceSession(request, session, site);
      },
      logOut: (request) => gate.replaceSession(request, noSession, site),
      originRefusal: (request) => origins.refusal(request),
      hasUnsharedSession: (request) => lacksSharedKey(node) && sessionCookiesOf(request).length > 0,
      identify: (request) => gate.identify(request),
    };
  }

  async close(): Promise<void> {
    this.#watched.close();
    await this.gate.close();
  }
}
