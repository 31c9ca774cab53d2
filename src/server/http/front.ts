// The HTTP server of a node. Each request passes the checks before its route: log-in, origin of web pages, limits. It
// also starts traces, and knows the address for browsers.
import { type KeptTrace, type LogInControl, noLogIn } from '../../api/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { Http, HttpServer } from '../../ports/index.ts';
import type { AccessHealth, WebAccess, WebAccessPorts } from '../access/index.ts';
import { AuditLog } from './audit-log.ts';
import { formatHostPort, type NodeConfig } from '../config.ts';
import { browserUrl, externalRoutes, webUrlForPeers } from './external-url.ts';
import { adviceForPath } from './foreign-paths.ts';
import { byPath, commonHeaders, guarded, type Guards, newFormRoom } from './middleware.ts';
import { authenticates, openPort, type OpenPort } from './open-ports.ts';
import { Origins } from '../origins.ts';
import type { NodeRoute } from '../route.ts';
import { openTraces, type Traces } from '../tracing/index.ts';

export interface HttpFrontPorts extends WebAccessPorts {
  readonly http: Http;
  /** Reads the keys for gossip; the first encrypts. Empty: gossip is not encrypted. Throws GOSSIP_KEY. */
  readonly gossipKeys: () => Promise<readonly Uint8Array[]>;
}

export interface HttpFrontFacts {
  readonly version: string;
  readonly hostName: string;
  /** Name of this node in its cluster. Undefined for a single node, and until it has joined. */
  nameInCluster(): string | undefined;
}

export class HttpFront {
  readonly #config: NodeConfig;
  readonly #ports: HttpFrontPorts;
  readonly #origins: Origins;
  readonly #traces: Traces;
  /** Undefined: everyone has access, without TLS. */
  readonly #access: WebAccess | undefined;
  #server: HttpServer | undefined;

  /** Throws WEB_CONFIG. */
  static async open(config: NodeConfig, ports: HttpFrontPorts, facts: HttpFrontFacts): Promise<HttpFront> {
    const { webConfigFile } = config;
    if (webConfigFile === undefined) return new HttpFront(config, ports, facts, undefined);
    // Loaded only if it is used: most nodes run without a log-in.
    const { WebAccess: Access } = await import('../access/index.ts');
    return new HttpFront(
      config,
      ports,
      facts,
      await Access.open(webConfigFile, config, ports, await ports.gossipKeys()),
    );
  }

  private constructor(
    config: NodeConfig,
    ports: HttpFrontPorts,
    { version, hostName, nameInCluster }: HttpFrontFacts,
    access: WebAccess | undefined,
  ) {
    const { httpCorsOrigin, httpHostNames, httpBind, httpAdvertise, cluster, externalUrl, traceUrl } = config;
    this.#config = config;
    this.#ports = ports;
    this.#access = access;
    const advertised = [httpAdvertise.host, httpBind.host, cluster?.gossipAdvertise.host ?? ''];
    const names = [hostName, ...advertised, ...httpHostNames].filter(Boolean);
    this.#origins = new Origins(httpCorsOrigin, names, externalUrl);
    const node = (): string => nameInCluster() ?? formatHostPort(httpAdvertise);
    this.#traces = openTraces(traceUrl, { version, node }, ports);
  }

  /** What the routes need from this class. */
  get pageControls(): { logIn: LogInControl; trace(traceId: string, tenants: Tenants): readonly KeptTrace[] } {
    return {
      logIn: this.#access?.logInControl(this.#origins, this.#config) ?? noLogIn,
      trace: (traceId, tenants) => this.#traces.get(traceId, tenants),
    };
  }

  get #isSecure(): boolean {
    return this.#access?.tls !== undefined;
  }

  /** Throws HTTP_BIND_FAILED, HTTP_TLS. */
  async listen(
    routes: readonly NodeRoute[],
    guards: Pick<Guards, 'metrics' | 'writeRoom' | 'admission' | 'isReady' | 'tenantSwitch'>,
  ): Promise<void> {
    const { clock, http, log } = this.#ports;
    const { httpBind, isHttpAdminOn: isAdminOn, externalUrl, variableOptions } = this.#config;
    const access = this.#access;
    const allGuards: Guards = {
      ...guards,
      log,
      isAdminOn,
      variableOptions,
      isInCluster: this.#config.cluster !== undefined,
      origins: this.#origins,
      gate: access?.gate,
      audit: new AuditLog(clock, log),
      traces: this.#traces,
      formRoom: newFormRoom(clock),
    };
    const reachedRoutes = externalRoutes(byPath(routes.map((route) => guarded(route, allGuards))), externalUrl);
    const headers = (): Readonly<Record<string, string>> => ({ ...access?.headers, ...commonHeaders });
    this.#server = await http.listen(httpBind.host, httpBind.port, reachedRoutes, {
      headers,
      adviceForPath,
      tls: access?.tls,
    });
    access?.serve(this.#server);
    const open = this.openPort;
    if (open) {
      const { event, ...fields } = open;
      log.warn(event, fields);
    }
  }

  /** Undefined until it listens. */
  get address(): HttpServer['address'] | undefined {
    return this.#server?.address;
  }

  get hasAuthentication(): boolean {
    return authenticates(this.#access);
  }

  /** Undefined without a web configuration file. */
  async accessHealth(): Promise<AccessHealth | undefined> {
    return this.#access?.health();
  }

  /** Set if anyone on the network can use the API without a log-in. */
  get openPort(): OpenPort | undefined {
    return this.address && openPort(this.#config, this.address, this.#access);
  }

  /** URLs for browsers on this machine and on others; empty until it listens. */
  get urls(): { readonly here: string; readonly elsewhere: string } {
    const { address } = this;
    if (!address) return { here: '', elsewhere: '' };
    return {
      here: browserUrl(this.#config, address, this.#isSecure),
      elsewhere: webUrlForPeers(this.#config, address, this.#isSecure),
    };
  }

  /** Reads the web configuration file again. Rejects with its mistake. */
  async reload(): Promise<void> {
    await this.#access?.reload();
  }

  /** Nodes with the same keys accept each other's browser sessions. */
  setSessionKeys(keys: readonly Uint8Array[]): void {
    this.#access?.gate.setSessionKeys(keys);
  }

  async close(graceMs: number): Promise<void> {
    await this.#server?.close(graceMs);
    await this.#access?.close();
  }
}
