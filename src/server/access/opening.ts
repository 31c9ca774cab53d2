// Reads the web configuration file and the keys, and checks who may use HTTP, before a start changes anything in the data directory.
import { checkStart, noWebConfig, servesOwnMachine, type WebConfig, whoCanConnect } from '../../access/index.ts';
import { hasCode, isLoopback } from '../../base/index.ts';
import type { Clock, Disk, Log, OperatorFiles } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';
import { formatHostPort, type NodeConfig } from '../common/config.ts';
import type { HostPort } from '../common/options.ts';
import { openWebConfig, type WatchedWebConfig } from './watched-config.ts';

export interface OpeningPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly files: OperatorFiles;
  readonly disk: Disk;
  /** Reads the keys of --key-file; the first encrypts and signs. Empty without that option. Throws GOSSIP_KEY. */
  readonly gossipKeys: () => Promise<readonly Uint8Array[]>;
}

export interface AccessOpening {
  readonly web: WebConfig;
  /** Undefined without a web configuration file. */
  readonly watched: WatchedWebConfig | undefined;
  readonly keys: readonly Uint8Array[];
  /** Where HTTP listens. */
  readonly bind: HostPort;
}

export const lacksSharedKey = ({ cluster, keyFile }: NodeConfig): boolean =>
  cluster !== undefined && keyFile === undefined;

function loginObstacle(node: NodeConfig): string | undefined {
  if (!node.externalUrl)
    return 'the provider must send browsers back to a fixed URL; set --web-external-url, and restart the node';
  if (lacksSharedKey(node)) return 'a login may end on another member than it began; set --key-file on all members';
  return undefined;
}

/** Throws ACCESS_NOT_CHOSEN, WEB_CONFIG and GOSSIP_KEY. */
export async function openAccess(config: NodeConfig, ports: OpeningPorts): Promise<AccessOpening> {
  const { webConfigFile, keyFile, anonymousRoles, httpBind, cluster, given } = config;
  const { disk, log } = ports;
  const obstacles = { login: loginObstacle(config), anonymousRoles };
  const watched = webConfigFile === undefined ? undefined : await openWebConfig(webConfigFile, ports, obstacles);
  const options = { web: watched?.config ?? noWebConfig, hasKey: keyFile !== undefined, anonymousRoles };
  const isBindGiven = Boolean(given['http-bind-addr']?.trim());
  const bind = { text: formatHostPort(httpBind), port: httpBind.port, isLoopback: isLoopback(httpBind.host) };
  checkStart({
    ...options,
    bind: isBindGiven ? bind : undefined,
    isEarlierDirectory: disk.exists('MANIFEST') && !disk.exists(stateFiles.access.name),
    needsPlainPeers: cluster?.allowsPlainPeers ?? false,
  });
  const keys = await ports.gossipKeys();
  log.info('http-access', whoCanConnect(options));
  const isLocal = servesOwnMachine(options) && !isBindGiven;
  return { web: options.web, watched, keys, bind: isLocal ? { ...httpBind, host: 'localhost' } : httpBind };
}

/** Notes in the data directory that it has passed the check (docs/formats/state.md). */
export function noteAccessChecked(disk: Disk): void {
  const { name } = stateFiles.access;
  try {
    if (!disk.exists(name)) new StateFiles(disk, () => undefined, '.').save(name, new Uint8Array());
  } catch (error) {
    // A node with a full disk still serves queries. Its next start checks again.
    if (!hasCode(error, 'DISK_FULL')) throw error;
  }
}
