// Finds the ports at which --allow-anonymous lets anyone on the network do everything. The log reports them at the start, and so does the
// status page.
import { isLoopback } from '../../base/index.ts';
import { formatHostPort, type NodeConfig } from '../common/config.ts';
import type { HttpServer } from '../../ports/index.ts';

export interface OpenPort {
  readonly event: 'http-open-to-network' | 'peers-open-to-network';
  readonly address?: string;
  readonly reason: string;
  readonly remedy: string;
}

/** `address`: where HTTP listens. */
export function openPorts(
  { cluster }: Pick<NodeConfig, 'cluster'>,
  address: HttpServer['address'],
  hasAuthentication: boolean,
): OpenPort[] {
  const open: OpenPort[] = [];
  if (!hasAuthentication && !isLoopback(address.host))
    open.push({
      event: 'http-open-to-network',
      address: formatHostPort(address),
      reason: 'there is no authentication: anyone who can reach this address can read, write and delete',
      remedy: 'start the node with --key-file, give its clients tokens, and then remove admin from --allow-anonymous',
    });
  if (cluster?.allowsPlainPeers && !isLoopback(cluster.gossipBind.host))
    open.push({
      event: 'peers-open-to-network',
      reason: 'the cluster ports admit members without the key: anyone who can reach them can read and write',
      remedy: 'start all members with --key-file, and then remove peers from --allow-anonymous',
    });
  return open;
}
