// The HTTP server of a node. Each request passes the checks before its route: log-in, origin of web pages, limits. It
// also starts traces, and knows the address for browsers.
import type { GatePorts } from '../../access/index.ts';
import { type LogInControl, type Problem, type ShownTrace, shownTrace } from '../../api/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { Http, HttpRequest, HttpServer, HttpTls } from '../../ports/index.ts';
import { otlpGrpcPath } from '../../wire/index.ts';
import {
  type AccessHealth,
  type AccessOpening,
  ClientProblems,
  isOpenBesideKey,
  LocalAdmins,
  type OpeningPorts,
  type TokenService,
  type TokenSetting,
  WebAccess,
} from '../access/index.ts';
import { AdmittedRequests } from './admitted-requests.ts';
import { AuditLog } from './audit-log.ts';
import { formatHostPort, type NodeConfig } from '../common/config.ts';
import { browserUrl, externalRoutes, webUrlForPeers } from './external-url.ts';
import { adviceForPath } from './foreign-paths.ts';
import { byPath, commonHeaders, guarded, type Guards, newFormRoom } from './middleware.ts';
import { type OpenPort, openPorts } from './open-ports.ts';
import type { HostPort } from '../common/options.ts';
import { Origins } from '../common/origins.ts';
import type { NodeRoute } from '../common/route.ts';
import { openTraces, type Traces } from '../tracing/index.ts';

export interface WebServerPorts extends GatePorts, OpeningPorts {
  readonly http: Http;
}

export interface WebServerFacts {
  readonly version: string;
  readonly hostName: string;
  /** It is absolute. */
  readonly dataDirectory: string;
  /** Name of this node in its cluster. Undefined for a single node, and until it has joined. */
  nameInCluster(): string | undefined;
  readonly tokens: TokenService;
}

export class WebServer {
  readonly localAdmins: LocalAdmins;
  readonly #config: NodeConfig;
  readonly #ports: WebServerPorts;
  readonly #origins: Origins;
  readonly #traces: Traces;
  readonly #access: WebAccess;
  readonly #bind: HostPort;
  readonly #tokens: TokenService;
  readonly #clients: ClientProblems;
  readonly #admitted = new AdmittedRequests();
  #server: HttpServer | undefined;

  constructor(
    config: NodeConfig,
    ports: WebServerPorts,
    { version, hostName, dataDirectory, nameInCluster, tokens }: WebServerFacts,
    opening: AccessOpening,
  ) {
    const { httpCorsOrigin, httpHostNames, httpBind, httpAdvertise, cluster, externalUrl, traceUrl } = config;
    this.#config = config;
    this.#ports = ports;
    this.#access = new WebAccess(opening, config, ports, tokens);
    this.#access.onChange = tokens.onChange = () => this.#admitted.noteChange();
    this.#tokens = tokens;
    this.#bind = opening.bind;
    this.#clients = new ClientProblems(ports.clock, isOpenBesideKey(config, opening.bind));
    const advertised = [httpAdvertise.host, httpBind.host, cluster?.gossipAdvertise.host ?? ''];
    const names = [hostName, ...advertised, ...httpHostNames].filter(Boolean);
    this.#origins = new Origins(httpCorsOrigin, names, externalUrl);
    this.localAdmins = new LocalAdmins(this.#access.gate, ports, this.#origins, dataDirectory);
    const node = (): string => nameInCluster() ?? formatHostPort(httpAdvertise);
    this.#traces = openTraces(traceUrl, { version, node }, ports);
  }

  get logIn(): LogInControl {
    return this.#access.logInControl(this.#origins, this.#config);
  }

  /** Of the requests that this node has got. */
  trace(traceId: string, spanId: string, tenants: Tenants): ShownTrace | undefined {
    return shownTrace(traceId, spanId, this.#traces.get(traceId, tenants));
  }

  /** As it is in use. */
  get tls(): HttpTls | undefined {
    return this.#access.tls;
  }

  get #isSecure(): boolean {
    return this.#access.tls !== undefined;
  }

  /** Throws HTTP_BIND_FAILED, HTTP_TLS. */
  async listen(
    routes: readonly NodeRoute[],
    guards: Pick<Guards, 'metrics' | 'writeRoom' | 'admission' | 'isReady' | 'tenantSwitch'>,
  ): Promise<void> {
    const { clock, http, log } = this.#ports;
    const { isHttpAdminOn: isAdminOn, externalUrl, variableOptions } = this.#config;
    const access = this.#access;
    const allGuards: Guards = {
      ...guards,
      clock,
      log,
      isAdminOn,
      variableOptions,
      isInCluster: this.#config.cluster !== undefined,
      origins: this.#origins,
      gate: access.gate,
      logIn: this.logIn,
      admitted: this.#admitted,
      clients: this.#clients,
      audit: new AuditLog(clock, log),
      traces: this.#traces,
      formRoom: newFormRoom(clock),
    };
    const reachedRoutes = externalRoutes(byPath(routes.map((route) => guarded(route, allGuards))), externalUrl);
    const headers = (): Readonly<Record<string, string>> => Object.assign({}, access.headers, commonHeaders);
    this.#server = await http.listen(this.#bind.host, this.#bind.port, reachedRoutes, {
      headers,
      adviceForPath: (request) => this.#adviceFor(request),
      grpcPath: otlpGrpcPath,
      tls: access.tls,
    });
    this.localAdmins.writeSecret();
    access.serve(this.#server);
    for (const { event, ...fields } of this.openPorts) log.warn(event, fields);
  }

  #adviceFor(request: HttpRequest): string | undefined {
    const { advice, isOfSender } = adviceForPath(request.path) ?? {};
    if (isOfSender && ['POST', 'PUT'].includes(request.method)) this.noteLostData(request, `wrong path: ${advice}`);
    return advice;
  }

  /** For the Status page. */
  noteLostData(request: HttpRequest, reason: string): void {
    this.#clients.noteLostData(request, reason);
  }

  /** Undefined until it listens. */
  get address(): HttpServer['address'] | undefined {
    return this.#server?.address;
  }

  get hasAuthentication(): boolean {
    return this.#access.hasAuthentication;
  }

  /** Undefined without a web configuration file. */
  async accessHealth(): Promise<AccessHealth | undefined> {
    return this.#access.health();
  }

  /** The ports at which anyone on the network can do everything. */
  get openPorts(): OpenPort[] {
    return this.address ? openPorts(this.#config, this.address, this.hasAuthentication) : [];
  }

  /** The problems that name clients, users or tokens. */
  problemsForOperators(): Problem[] {
    const ofClients = this.#clients.problems(() => this.#tokens.olderThanKey(), this.#access.bypassesTokens);
    return [...this.#access.blankSecretProblems(), ...ofClients];
  }

  get tokenSetting(): TokenSetting {
    return this.#access.tokenSetting;
  }

  /** URLs for browsers on this machine and on others; empty until it listens. */
  get urls(): { readonly here: string; readonly elsewhere: string } {
    if (!this.address) return { here: '', elsewhere: '' };
    const address = this.#bind.host === 'localhost' ? { ...this.address, host: 'localhost' } : this.address;
    return {
      here: browserUrl(this.#config, address, this.#isSecure),
      elsewhere: webUrlForPeers(this.#config, address, this.#isSecure),
    };
  }

  /** Reads the web configuration file again. Rejects with its mistake. */
  async reload(): Promise<void> {
    await this.#access.reload();
  }

  setKeys(keys: readonly Uint8Array[]): void {
    this.#access.setKeys(keys);
  }

  async close(graceMs: number): Promise<void> {
    await this.#server?.close(graceMs);
    await this.#access.close();
  }
}
