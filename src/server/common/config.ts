// The configuration of a node: option texts from the command line and the environment, checked and parsed.
import ipaddr from 'ipaddr.js';
import type { Role } from '../../access/index.ts';
import type { InterfaceFiles } from '../../api/index.ts';
import type * as z from 'zod';
import { TimbalaError, maskedUrl, isLoopback } from '../../base/index.ts';
import { type OtlpSettings, usualOtlpSettings } from '../../wire/index.ts';
import { type HostPort, type OptionName, optionNames, options, type RetentionOption } from './options.ts';

/** Configuration of a cluster member, or of the node that founds the cluster (docs/decisions/0013). */
export interface ClusterConfig {
  readonly gossipBind: HostPort;
  /** Address that other nodes use for gossip. The peer protocol uses the next higher port. */
  readonly gossipAdvertise: HostPort;
  /** Gossip addresses of possible members. If there are none, this node founds a cluster. */
  readonly peers: readonly HostPort[];
  readonly zone: string;
  readonly allowsUnevenZone: boolean;
  /** `peers` of --allow-anonymous: members without the key are accepted. */
  readonly allowsPlainPeers: boolean;
  /** Undefined: connections between nodes are not encrypted. */
  readonly peerTls: PeerTlsFiles | undefined;
}

/** Paths of PEM files. */
export interface PeerTlsFiles {
  readonly certificate: string;
  readonly key: string;
  readonly authority: string;
}

/** Facts about the program and the machine. */
export interface NodeFacts {
  readonly version: string;
  /** Version of Node.js, such as "v26.15.1". */
  readonly runtimeVersion: string;
  readonly hostName: string;
  readonly workingDirectory: string;
  readonly processorsCount: number;
  /** Memory of the machine, or the limit of its container. */
  readonly memoryBytes: number;
  /** Files of the web interface. Empty if it was not built. */
  readonly interfaceFiles: InterfaceFiles;
}

export interface NodeConfig {
  readonly dataDirectory: string;
  /** If the option is not given, a node that asks for no credential takes only the port, and listens on loopback. */
  readonly httpBind: HostPort;
  /** Becomes the label `instance` of the node's own metrics. */
  readonly httpAdvertise: HostPort;
  /** URL of the proxy through which browsers reach this node. */
  readonly externalUrl: URL | undefined;
  /** The path of --key-file, under either name. */
  readonly keyFile: string | undefined;
  /** The roles of --allow-anonymous. Empty for `none`, and undefined if it has neither. */
  readonly anonymousRoles: readonly Role[] | undefined;
  readonly webConfigFile: string | undefined;
  readonly configFile: string | undefined;
  readonly isScraping: boolean;
  /** Regular expression of the origins whose web pages may read. */
  readonly httpCorsOrigin: string;
  /** Further host names of this node. Web pages under them may send requests that change something. */
  readonly httpHostNames: readonly string[];
  /** False: the HTTP API refuses deletes and decommissions. */
  readonly isHttpAdminOn: boolean;
  readonly otlp: OtlpSettings;
  /** URL of a trace collector. */
  readonly traceUrl: string | undefined;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  readonly retention: RetentionOption;
  /** Step of subqueries without a step of their own. */
  readonly evaluationIntervalMs: number;
  /** The labels beside `__replica__` that tell the servers of a pair apart. */
  readonly replicaLabels: readonly string[];
  readonly usesStartTimestamps: boolean;
  /** Undefined: the memory limit of the container, or the memory of the machine. */
  readonly memoryBytes: number | undefined;
  /** Undefined: as many as the process may use. */
  readonly processorsCount: number | undefined;
  /** Undefined: as many as the head needs. */
  readonly lanesCount: number | undefined;
  /** Undefined: a single node, which opens no ports for other nodes. */
  readonly cluster: ClusterConfig | undefined;
  /** The options that were set, with their original texts, for /api/v1/status/flags. */
  readonly given: Readonly<Partial<Record<OptionName, string>>>;
  /** The given options that came from the environment. */
  readonly variableOptions: readonly OptionName[];
}

/**
 * Throws ACCESS_NOT_CHOSEN, and OPTION_INVALID, which names the first invalid option. `ownAddresses` have the lengths of their prefixes.
 */
export function parseConfig(
  given: Readonly<Partial<Record<OptionName, string>>>,
  hostName: string,
  ownAddresses: readonly string[] = [],
  variableOptions: readonly OptionName[] = [],
): NodeConfig {
  const parse = <Name extends OptionName>(name: Name): z.output<(typeof options)[Name]['schema']> => {
    const { schema, defaultText } = options[name];
    const text = given[name] ?? defaultText;
    const parsed = schema.safeParse(text);
    if (!parsed.success) {
      const reason = parsed.error.issues[0]?.message ?? 'invalid';
      throw new TimbalaError('OPTION_INVALID', `--${name} ${JSON.stringify(maskedUrl(text))}: ${reason}`);
    }
    return parsed.data as z.output<(typeof options)[Name]['schema']>;
  };
  // Checks every option, also those that a single node ignores: a mistake should not first show when the node joins a
  // cluster.
  for (const name of optionNames) parse(name);
  const httpBind = parse('http-bind-addr') ?? { host: '', port: 9080 };
  const gossipBind = parse('gossip-bind-addr');
  const peers = parse('peers');
  const peerTls = peerTlsFiles(parse('peer-tls-cert'), parse('peer-tls-key'), parse('peer-tls-ca'));
  const isClustered = peers.length > 0 || given['gossip-bind-addr'] !== undefined;
  const keyFile = parse('key-file');
  const { roles: anonymousRoles, allowsPeers } = parse('allow-anonymous');
  if (isClustered && !isLoopback(gossipBind.host) && keyFile === undefined && !allowsPeers) {
    const words = ['peers', ...(anonymousRoles ?? (parse('web-config-file') ? [] : ['read', 'write']))].join();
    throw new TimbalaError(
      'ACCESS_NOT_CHOSEN',
      `any machine that reaches ${formatHostPort(gossipBind)} could join this cluster, and read and delete its data. Choose one:\n` +
        '  --key-file=FILE, for a new cluster. Run timbala key create FILE once, and copy the file to all members\n' +
        `  --allow-anonymous=${words}, for a cluster that runs without a key. Its cluster ports stay open`,
    );
  }
  return {
    dataDirectory: parse('data-directory'),
    httpBind,
    httpAdvertise: parse('http-advertise-addr') ?? { host: httpBind.host || hostName, port: httpBind.port },
    externalUrl: parse('web-external-url'),
    configFile: parse('config-file'),
    isScraping: parse('scrape'),
    keyFile,
    anonymousRoles,
    webConfigFile: parse('web-config-file'),
    httpCorsOrigin: parse('http-cors-origin'),
    httpHostNames: parse('http-host-names'),
    isHttpAdminOn: parse('http-admin'),
    otlp: {
      translationStrategy: parse('otlp-translation-strategy'),
      promotedAttributes: parse('otlp-promote-resource-attributes'),
      keepsIdentifyingAttributes: parse('otlp-keep-identifying-resource-attributes'),
      derivesInstance: usualOtlpSettings.derivesInstance,
    },
    traceUrl: parse('trace-url'),
    logLevel: parse('log-level'),
    retention: parse('retention'),
    evaluationIntervalMs: parse('evaluation-interval'),
    replicaLabels: parse('replica-labels'),
    usesStartTimestamps: parse('enable-feature'),
    memoryBytes: parse('memory'),
    processorsCount: parse('processors'),
    lanesCount: parse('lanes'),
    cluster: isClustered
      ? {
          gossipBind,
          gossipAdvertise: parse('gossip-advertise-addr') ?? {
            host: gossipBind.host || (addressNear(peers, ownAddresses) ?? hostName),
            port: gossipBind.port,
          },
          peers,
          zone: parse('zone'),
          allowsUnevenZone: parse('uneven-zone'),
          allowsPlainPeers: allowsPeers,
          peerTls,
        }
      : undefined,
    given,
    variableOptions,
  };
}

/**
 * The address of this machine by which the peers most likely reach it: one that they list, or else one in the subnet of theirs. A later
 * member has no entry among them, and its host name may neither resolve for them nor be in its certificate.
 */
function addressNear(peers: readonly HostPort[], ownAddresses: readonly string[]): string | undefined {
  const own = ownAddresses.map((each) => ipaddr.parseCIDR(each));
  const listed = peers.flatMap(({ host }) => (ipaddr.isValid(host) ? { host, address: ipaddr.parse(host) } : []));
  const entry = listed.find(({ address }) => own.some(([each]) => each.toString() === address.toString()));
  const near = own.find((subnet) =>
    listed.some(({ address }) => address.kind() === subnet[0].kind() && address.match(subnet)),
  );
  return entry?.host ?? near?.[0].toString();
}

/**
 * Throws OPTION_INVALID if only some of the files are given: the operator wanted TLS, so the node must not start
 * without it.
 */
function peerTlsFiles(
  certificate: string | undefined,
  key: string | undefined,
  authority: string | undefined,
): PeerTlsFiles | undefined {
  if (certificate !== undefined && key !== undefined && authority !== undefined) {
    return { certificate, key, authority };
  }
  if (certificate === undefined && key === undefined && authority === undefined) return undefined;
  throw new TimbalaError(
    'OPTION_INVALID',
    '--peer-tls-cert, --peer-tls-key and --peer-tls-ca: give all three, or none',
  );
}

/** Other names do not count, because they may resolve to any address. */
export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
