// The options of a node: names, descriptions, and parsers of their texts. The help page, the names of environment
// variables and the checks come from this table. A new option needs a decision record that explains why no constant
// suits everyone.
import * as z from 'zod';
import { type Role, roleNames } from '../../access/index.ts';
import { errorMessage, gib, hourMs, kib, mib, maskedUrl, yearMs } from '../../base/index.ts';
import { compileRegex, tenantLabel, valueKindLabel } from '../../model/index.ts';
import { translationStrategies, usualOtlpSettings } from '../../wire/index.ts';
import { featuresRefusal, usesStartTimestamps } from './features-flag.ts';
import { memoryBytesMin } from './memory-plan.ts';
import { parseDurationMs, parseSwitch } from './option-words.ts';

export interface HostPort {
  /** Empty: every interface. */
  readonly host: string;
  readonly port: number;
}

/** Samples are removed when they are older than `timeMs`, or when all parts together are larger than `sizeBytes`. */
export interface RetentionOption {
  readonly timeMs: number;
  readonly sizeBytes: number | undefined;
  /** False if only a size was given; `timeMs` is then the default. */
  readonly namesTime: boolean;
}

const retentionTimeDefaultMs = 10 * yearMs;

// Units are powers of 1024, whether written KB or KiB, as in Prometheus.
const sizeUnitsBytes: Readonly<Record<string, number>> = {
  B: 1,
  K: kib,
  M: mib,
  G: gib,
  T: 1024 * gib,
  P: 1024 ** 2 * gib,
};

function parseInterval(text: string, context: z.RefinementCtx): number {
  const intervalMs = parseDurationMs(text);
  if (intervalMs !== undefined && intervalMs > 0) return intervalMs;
  context.addIssue('expected a time above zero such as 15s or 1m');
  return z.NEVER;
}

/** Accepts `500GB`, `500 gb`, `500Gi` and `0.5T`. */
function parseSizeBytes(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([BKMGTP])(?:i?B?)$/i.exec(text);
  if (!match) return undefined;
  return Math.floor(Number(match[1]) * (sizeUnitsBytes[(match[2] ?? '').toUpperCase()] ?? Number.NaN));
}

const memoryExpected = 'expected a size such as 512MiB or 4GiB';

function parseMemory(text: string, context: z.RefinementCtx): number | undefined {
  if (text === '') return undefined;
  const sizeBytes = parseSizeBytes(text);
  if (sizeBytes !== undefined && sizeBytes >= memoryBytesMin) return sizeBytes;
  context.addIssue(
    sizeBytes === undefined ? memoryExpected : `a node needs at least ${memoryBytesMin / mib}MiB; give it more`,
  );
  return z.NEVER;
}

const processorsCountMax = 1024;

function parseProcessors(text: string, context: z.RefinementCtx): number | undefined {
  if (text === '') return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= processorsCountMax) return Number(text);
  context.addIssue(`expected a whole number from 1 to ${processorsCountMax}`);
  return z.NEVER;
}

function parseLanes(text: string, context: z.RefinementCtx): number | undefined {
  if (text === '') return undefined;
  if (/^(?:1|2|4|8|16|32)$/.test(text)) return Number(text);
  context.addIssue('expected 1, 2, 4, 8, 16 or 32');
  return z.NEVER;
}

const retentionExpected = 'expected a time such as 10y, a size such as 500GB, or both as 10y,500GB';
const monthsExpected =
  'M can mean months, minutes or megabytes; write days such as 180d, minutes such as 180m, or 2048MB';

function parseRetention(text: string, context: z.RefinementCtx): RetentionOption {
  const refuse = (expectation: string): never => {
    context.addIssue(expectation);
    return z.NEVER;
  };
  let timeMs: number | undefined;
  let sizeBytes: number | undefined;
  for (const part of text.split(',').map((each) => each.trim())) {
    const duration = parseDurationMs(part);
    const size = duration === undefined ? parseSizeBytes(part) : undefined;
    const isTooSmall = size !== undefined && size < gib;
    if (/\d\s*(?:M|mo|months?)(?![a-z])/i.test(part) && (isTooSmall || (duration ?? size) === undefined)) {
      return refuse(monthsExpected);
    }
    const isRepeated =
      (duration !== undefined && timeMs !== undefined) || (size !== undefined && sizeBytes !== undefined);
    if ((duration === undefined && size === undefined) || isRepeated) return refuse(retentionExpected);
    timeMs ??= duration;
    sizeBytes ??= size;
  }
  if (timeMs !== undefined && timeMs < 2 * hourMs) {
    return refuse('the time must be at least 2h, which is what the smallest data file covers');
  }
  if (sizeBytes !== undefined && sizeBytes < gib) return refuse('the size must be at least 1GB');
  return { timeMs: timeMs ?? retentionTimeDefaultMs, sizeBytes, namesTime: timeMs !== undefined };
}

function parseHostPort(text: string, context: z.RefinementCtx): HostPort {
  const match = /^(\[[0-9a-fA-F:.]+\]|[^:[\]]*):(\d{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (!match || port > 65535) {
    context.addIssue('expected HOST:PORT, [IPV6]:PORT or :PORT for every interface');
    return z.NEVER;
  }
  return { host: (match[1] ?? '').replace(/^\[|\]$/g, ''), port };
}

/** Default of memberlist. */
const gossipPortDefault = 7946;
const peerPortExpected = 'expected a port from 1 to 65534, because the next port is used for samples and queries';

/** The peer protocol uses the next higher port, which must exist. */
function hasPeerPort({ port }: HostPort): boolean {
  return port > 0 && port < 65_535;
}

function parsePeers(text: string, context: z.RefinementCtx): HostPort[] {
  const peers: HostPort[] = [];
  for (const part of text.split(',').map((each) => each.trim())) {
    if (part === '') continue;
    const match = /^(\[[0-9a-fA-F:.]+\]|[^:[\]\s]+)(?::(\d{1,5}))?$/.exec(part);
    const peer = { host: (match?.[1] ?? '').replace(/^\[|\]$/g, ''), port: Number(match?.[2] ?? gossipPortDefault) };
    if (!match || !hasPeerPort(peer)) {
      context.addIssue(`${JSON.stringify(part)}: expected HOST or HOST:PORT or [IPV6]:PORT, separated by commas`);
      return z.NEVER;
    }
    peers.push(peer);
  }
  return peers;
}

/** Files of variables may leave spaces and carriage returns at the ends. Paths keep theirs. */
const word = z.string().trim();
const onOff = word.transform(parseSwitch).pipe(z.boolean('expected on or off'));
const hostPort = word.transform(parseHostPort);
/** Empty: the option is not given. */
const optionalHostPort = word.transform((text, context) => (text === '' ? undefined : parseHostPort(text, context)));

/** Empty: the option is not given. */
const optionalPath = z.string().transform((path) => (path === '' ? undefined : path));

function parseOriginPattern(text: string, context: z.RefinementCtx): string {
  try {
    compileRegex(text);
  } catch (error) {
    context.addIssue(errorMessage(error));
  }
  return text;
}

function parseHostNames(text: string, context: z.RefinementCtx): string[] {
  const names = text.split(',').flatMap((each) => each.trim() || []);
  const wrong = names.find((name) => !/^[\w.-]+$/.test(name));
  if (wrong !== undefined) {
    context.addIssue(`${JSON.stringify(wrong)}: expected host names without a port, separated by commas`);
  }
  return names;
}

export interface AnonymousOption {
  /** What a request without a credential may do. Undefined: the option has neither roles nor `none`. */
  readonly roles: readonly Role[] | undefined;
  readonly allowsPeers: boolean;
}

function parseAnonymous(text: string, context: z.RefinementCtx): AnonymousOption {
  const words = text.split(',').flatMap((each) => each.trim() || []);
  const roles = roleNames.filter((role) => words.includes(role));
  const known = [...roleNames, 'peers', 'none'];
  if (!words.every((each) => known.includes(each)))
    context.addIssue(`expected some of ${known.join(', ')}, separated by commas`);
  if (words.includes('none') && roles.length > 0) context.addIssue('give either roles or none');
  return {
    roles: roles.length > 0 || words.includes('none') ? roles : undefined,
    allowsPeers: words.includes('peers'),
  };
}

/** Series that differ in one of these are different series, even if one server has scraped them. */
const identifyingLabels = ['__name__', '__type__', '__unit__', 'job', 'instance', 'le', 'quantile'];
const reservedLabels = [tenantLabel, valueKindLabel];

function parseReplicaLabels(text: string, context: z.RefinementCtx): string[] {
  const names = text.split(',').flatMap((each) => each.trim() || []);
  for (const name of names) {
    if (!/^[a-zA-Z_][\w.-]*$/.test(name)) {
      context.addIssue(
        `${JSON.stringify(name)}: expected names of labels such as prometheus_replica, separated by commas`,
      );
    } else if (identifyingLabels.includes(name) || reservedLabels.includes(name)) {
      context.addIssue(
        `${name} cannot tell replicas of Prometheus apart; name an external label such as prometheus_replica`,
      );
    }
  }
  return names;
}

function parseFeatures(text: string, context: z.RefinementCtx): boolean {
  const refusal = featuresRefusal(text);
  if (refusal !== undefined) context.addIssue(refusal);
  return usesStartTimestamps(text);
}

const externalUrlExpected = 'expected an address such as https://metrics.example/timbala';

function parseExternalUrl(text: string, context: z.RefinementCtx): URL | undefined {
  if (text === '') return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isPlain = url && /^https?:$/.test(url.protocol) && !url.search && !url.hash && !url.username && !url.password;
  if (isPlain && /^[\w./~-]*$/.test(url.pathname)) return url;
  context.addIssue(externalUrlExpected);
  return z.NEVER;
}

function parseTraceUrl(text: string, context: z.RefinementCtx): string | undefined {
  if (text === '') return undefined;
  if (URL.canParse(text) && /^https?:$/.test(new URL(text).protocol)) return text;
  context.addIssue('expected an address such as http://collector:4318/v1/traces');
  return z.NEVER;
}

/** The headings of the help, in its order. */
export const optionGroups = {
  usual: 'Common flags',
  http: 'HTTP and browsers',
  queries: 'Queries',
  otlp: 'OpenTelemetry',
  cluster: 'Cluster',
  'peer-security': 'Encryption between nodes',
  process: 'Resources, logging and tracing',
} as const;

export type OptionGroup = keyof typeof optionGroups;

interface OptionDescription {
  readonly group: OptionGroup;
  /** Parses the text of the option. */
  readonly schema: z.ZodType<unknown, string>;
  readonly placeholder: string;
  readonly defaultText: string;
  readonly help: string;
}

export const options = {
  'data-directory': {
    group: 'usual',
    schema: z.string().min(1, 'a directory is needed'),
    placeholder: 'DIRECTORY',
    defaultText: 'data',
    help: 'directory for the samples; created if it is missing',
  },
  'http-bind-addr': {
    group: 'usual',
    schema: optionalHostPort,
    placeholder: 'HOST:PORT',
    defaultText: '',
    help: 'address of the HTTP API; by default localhost:9080, or :9080 (all interfaces) with a key, a log-in or --allow-anonymous',
  },
  'http-advertise-addr': {
    group: 'http',
    schema: optionalHostPort,
    placeholder: 'HOST:PORT',
    defaultText: '',
    help: "address at which others reach the HTTP API, also the instance label of the node's own metrics; by default the host name",
  },
  'web-external-url': {
    group: 'http',
    schema: word.transform(parseExternalUrl),
    placeholder: 'URL',
    defaultText: '',
    help: 'address at which browsers reach the node through a proxy, such as https://metrics.example/timbala',
  },
  'key-file': {
    group: 'usual',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help:
      'a key from timbala key create. HTTP then needs a token, and members need the same key. ' +
      'With several lines, the first is used and all are accepted. Reloaded on SIGHUP',
  },
  'allow-anonymous': {
    group: 'usual',
    schema: word.transform(parseAnonymous),
    placeholder: 'ROLE,…',
    defaultText: '',
    help:
      'what anyone on the network may do without a credential: read, write, import, rules, backup, admin or none. ' +
      'peers admits members without the key',
  },
  'web-config-file': {
    group: 'usual',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help: "authentication and TLS for the HTTP API, in the format of Prometheus's web configuration file; reloaded when it changes",
  },
  'config-file': {
    group: 'usual',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help:
      'a prometheus.yml with scrape jobs, rules and Alertmanagers. Its timbala section ' +
      'sets limits, retention by selector, backups and the bucket',
  },
  scrape: {
    group: 'usual',
    schema: onOff,
    placeholder: 'on|off',
    defaultText: 'off',
    help: 'on: scrape the targets in scrape_configs of --config-file; the members of a cluster share them',
  },
  'http-cors-origin': {
    group: 'http',
    schema: z.string().transform(parseOriginPattern),
    placeholder: 'REGEX',
    defaultText: '',
    help: 'CORS origins whose pages may read, write and delete, such as https?://(a|b)\\.example. With .*, all pages may only read',
  },
  'http-host-names': {
    group: 'http',
    schema: z.string().transform(parseHostNames),
    placeholder: 'NAME,…',
    defaultText: '',
    help: "additional host names of the node, such as a proxy's. Browsers need a known name to make changes, or to read anonymously",
  },
  'http-admin': {
    group: 'http',
    schema: onOff,
    placeholder: 'on|off',
    defaultText: 'on',
    help: 'off: disable the admin API, which deletes data and changes the cluster',
  },
  'gossip-bind-addr': {
    group: 'cluster',
    schema: hostPort.refine(hasPeerPort, peerPortExpected),
    placeholder: 'HOST:PORT',
    defaultText: `:${gossipPortDefault}`,
    help: 'address for gossip between nodes (UDP and TCP); the next TCP port carries samples. Without --peers, this forms a new cluster',
  },
  'gossip-advertise-addr': {
    group: 'cluster',
    schema: optionalHostPort.refine((address) => address === undefined || hasPeerPort(address), peerPortExpected),
    placeholder: 'HOST:PORT',
    defaultText: '',
    help: 'address at which other nodes reach this one, and its permanent name; by default found from the bound one and --peers',
  },
  peers: {
    group: 'usual',
    schema: word.transform(parsePeers),
    placeholder: 'HOST[:PORT],…',
    defaultText: '',
    help: `forms or joins a cluster: the gossip addresses of its nodes, which may include this one; default port ${gossipPortDefault}`,
  },
  zone: {
    group: 'cluster',
    schema: z.string(),
    placeholder: 'NAME',
    defaultText: '',
    help: "availability zone or rack of the node. Replicas are placed in different zones. It can't be changed after the node has joined",
  },
  'uneven-zone': {
    group: 'cluster',
    schema: onOff,
    placeholder: 'on|off',
    defaultText: 'off',
    help: 'on: join the cluster even if --zone gives this node far more data than the other members have',
  },
  'peer-tls-cert': {
    group: 'peer-security',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help: "certificate (PEM) for the node's advertised host; enables TLS between nodes. Requires --peer-tls-key and --peer-tls-ca",
  },
  'peer-tls-key': {
    group: 'peer-security',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help: 'private key (PEM) of this certificate',
  },
  'peer-tls-ca': {
    group: 'peer-security',
    schema: optionalPath,
    placeholder: 'FILE',
    defaultText: '',
    help: 'CA certificate (PEM) with which the certificates of all nodes are verified',
  },
  'otlp-translation-strategy': {
    group: 'otlp',
    schema: word.pipe(z.enum(translationStrategies, `expected ${translationStrategies.join(', ')}`)),
    placeholder: 'NAME',
    defaultText: usualOtlpSettings.translationStrategy,
    help: "how OTLP names are translated to Prometheus names, as in the otlp section of Prometheus's configuration",
  },
  'otlp-promote-resource-attributes': {
    group: 'otlp',
    schema: word.transform((text) => text.split(',').flatMap((name) => name.trim() || [])),
    placeholder: 'NAME,…',
    defaultText: '',
    help: 'OTLP resource attributes that become labels of all their series, such as k8s.namespace.name',
  },
  'otlp-keep-identifying-resource-attributes': {
    group: 'otlp',
    schema: onOff,
    placeholder: 'on|off',
    defaultText: 'off',
    help: 'on: target_info also has service.name, service.namespace and service.instance.id',
  },
  'trace-url': {
    group: 'process',
    schema: word.transform(parseTraceUrl),
    placeholder: 'URL',
    defaultText: '',
    help: 'OTLP/HTTP endpoint that receives traces, such as http://collector:4318/v1/traces. For TLS, see docs/operating/network.md',
  },
  'log-level': {
    group: 'process',
    schema: word.toLowerCase().pipe(z.enum(['debug', 'info', 'warn', 'error'], 'expected debug, info, warn or error')),
    placeholder: 'LEVEL',
    defaultText: 'info',
    help: 'least severe level that is logged: debug, info, warn or error',
  },
  'evaluation-interval': {
    group: 'queries',
    schema: word.transform(parseInterval),
    placeholder: 'TIME',
    defaultText: '1m',
    help: 'step of subqueries such as x[1h:]; unless it is given, evaluation_interval of the file decides',
  },
  'replica-labels': {
    group: 'queries',
    schema: z.string().transform(parseReplicaLabels),
    placeholder: 'NAME,…',
    defaultText: '',
    help: "labels besides __replica__ and the Operator's pod names that tell the replicas of an HA pair apart; queries deduplicate them",
  },
  'enable-feature': {
    group: 'queries',
    schema: z.string().transform(parseFeatures),
    placeholder: 'NAME',
    defaultText: '',
    help: 'use-start-timestamps makes rules use start timestamps, and queries that have no header about them',
  },
  memory: {
    group: 'process',
    schema: word.transform(parseMemory),
    placeholder: 'SIZE',
    defaultText: '',
    help: 'memory that the node may use, such as 4GiB; by default the limit of its container, or the memory of the machine',
  },
  processors: {
    group: 'process',
    schema: word.transform(parseProcessors),
    placeholder: 'NUMBER',
    defaultText: '',
    help: 'number of CPUs to size thread pools for; by default the limit of its container, or all CPUs of the machine',
  },
  lanes: {
    group: 'process',
    schema: word.transform(parseLanes),
    placeholder: 'NUMBER',
    defaultText: '',
    help: 'number of head shards, each for up to 2 GiB of recent samples in memory; by default as many as the node needs',
  },
  retention: {
    group: 'usual',
    schema: word.transform(parseRetention),
    placeholder: 'TIME,SIZE',
    defaultText: '10y',
    help:
      'how long to keep samples, and how much disk their files may take: 10y, 500GB or 10y,500GB. ' +
      'The WAL and merges need more than SIZE: leave a third of the disk free',
  },
} as const satisfies Readonly<Record<string, OptionDescription>>;

export type OptionName = keyof typeof options;

export const optionNames = Object.keys(options) as OptionName[];

/** Every option with its text or default, for the status pages. Passwords in URLs are removed. */
export function optionFlags(given: Readonly<Partial<Record<OptionName, string>>>): Record<string, string> {
  return Object.fromEntries(optionNames.map((name) => [name, maskedUrl(given[name] ?? options[name].defaultText)]));
}
