// Finds ports that anyone on the network can use without a log-in. The log reports them at the start, and so does the
// status page.
import { formatHostPort, type NodeConfig } from '../config.ts';
import type { WebAccess } from '../access/index.ts';
import type { HttpServer } from '../../ports/index.ts';

export interface OpenPort {
  readonly event: 'http-open-to-network' | 'peers-open-to-network';
  readonly address?: string;
  readonly reason: string;
  readonly remedy: string;
}

type Access = Pick<WebAccess, 'gate' | 'tls'> | undefined;

/** By a log-in, or by the certificates of clients. */
export const authenticates = (access: Access): boolean =>
  access !== undefined && (access.gate.isLogInOn || access.tls?.clients === 'verified');

/** `address`: where HTTP listens. Returns undefined if every reachable port asks for a log-in or a key. */
export function openPort(
  { cluster, keyFile }: Pick<NodeConfig, 'cluster' | 'keyFile'>,
  address: HttpServer['address'],
  access: Access,
): OpenPort | undefined {
  if (/^(?:127\.|::1$|::ffff:127\.)/.test(address.host)) return undefined;
  if (!authenticates(access)) {
    return {
      event: 'http-open-to-network',
      address: formatHostPort(address),
      reason: 'there is no authentication: anyone who can reach this address can read, write and delete',
      remedy:
        'define users in a file for --web-config-file, or restrict access with --http-bind-addr, a firewall or a proxy',
    };
  }
  // Without a log-in for HTTP, the ports for other nodes are open on purpose, too.
  if (!cluster || (keyFile !== undefined && cluster.peerTls)) return undefined;
  const lacking = [
    ...(keyFile === undefined ? ['--gossip-key-file'] : []),
    ...(cluster.peerTls ? [] : ['--peer-tls-cert, --peer-tls-key and --peer-tls-ca']),
  ];
  return {
    event: 'peers-open-to-network',
    reason: 'HTTP has authentication, but the cluster ports have none: anyone who can reach them can read and write',
    remedy: `set ${lacking.join(', ')} on all members`,
  };
}
