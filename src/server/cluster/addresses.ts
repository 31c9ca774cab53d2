// A node uses two adjacent ports (docs/decisions/0013). Operators configure the gossip port. The next higher port
// serves the peer protocol, and its address is in the cluster state.
import { errorText, hasCode, TimbalaError } from '../../base/index.ts';
import { formatHostPort } from '../common/config.ts';
import type { HostPort } from '../common/options.ts';

/** Address for the peer protocol of the node with this gossip address. */
export function peerAddressOf({ host, port }: HostPort): HostPort {
  return { host, port: port + 1 };
}

export function peerAddressText(gossip: HostPort): string {
  return formatHostPort(peerAddressOf(gossip));
}

/** Gossip address of the node with this peer address. Undefined if the address is not valid for this version. */
export function gossipAddressOf(peerAddress: string): HostPort | undefined {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(peerAddress);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]) - 1;
  return host !== undefined && port > 0 && port < 65_535 ? { host, port } : undefined;
}

/**
 * If a port is in use, adds that a node needs two ports, because only one of them is an option. Other errors are
 * returned unchanged.
 */
export function explainBindFailure(error: unknown, { port }: HostPort): unknown {
  const code = 'NETWORK_BIND_FAILED';
  if (!hasCode(error, code)) return error;
  const both = `a node uses port ${port} for gossip and the next port, ${port + 1}, for samples and queries`;
  const remedy = 'for nodes on one machine, choose ports in --gossip-bind-addr that are at least two apart';
  return new TimbalaError(code, { what: `${errorText(error)}: ${both}`, remedy }, { cause: error });
}
