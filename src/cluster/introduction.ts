// Questions between nodes that have no cluster yet: which node is there, which cluster it belongs to, which other nodes it
// knows, and whether the asking node may found a cluster (candidacy.ts). Members answer with their cluster state (exchange.ts).
import { ByteReader, ByteWriter, errorMessage, receivedCode, settleAll, TimbalaError } from '../base/index.ts';
import { boolean, list, optional, struct, text } from './codec.ts';
import type { NodeName, PeerLinks, StoreId } from './contracts.ts';
import { replyHeader, requestHeader } from './messages.ts';
import { type ClusterNodeOptions, timingOf } from './options.ts';
import { ClusterState } from './cluster-state/index.ts';

const topic = 'join';
/** What follows the header of a reply. */
export const introductionDetails = struct({
  acquaintances: list(text),
  formerCluster: optional(text),
  hasSamples: boolean,
});

/** A node that asks for permission to found a cluster. */
export interface Claimant {
  readonly store: StoreId;
  readonly address: string;
}

/** What a node learns about another one. */
export interface Introduction {
  readonly store: StoreId;
  /** Undefined if it has no cluster. */
  readonly clusterState: ClusterState | undefined;
  /** Addresses where it looks for a cluster. */
  readonly acquaintances: readonly string[];
  /**
   * The cluster to which it belonged as another store (its directory is a copy, or has lost WAL records); undefined if there is
   * none.
   */
  readonly formerCluster: string | undefined;
  /** Told only by a node without a cluster. It was a single node, or its directory is a copy. */
  readonly hasSamples: boolean;
}

/** What a node without a cluster says about itself. */
export interface Standing extends Pick<Introduction, 'acquaintances' | 'formerCluster' | 'hasSamples'> {
  /** It is founding or joining a cluster, or does not let the claimant found one. */
  readonly isRefusing: boolean;
}

const noClaimant: Claimant = { store: '', address: '' };

/** The claimant in the body of any request. Its store is empty if it asks for no permission. */
export function claimantOf(body: Uint8Array): Claimant {
  const reader = new ByteReader(body);
  // Members use a name that may belong to another node by now. They need nothing from this one.
  if (reader.string() !== topic) return noClaimant;
  return { store: requestHeader.read(reader).store, address: reader.string() };
}

/** Answers that this node has no cluster, and which nodes it asks. A claimant also learns whether it may found one. */
export function answerWithoutCluster(
  links: PeerLinks,
  store: StoreId,
  standing: (claimant: Claimant | undefined) => Standing,
): void {
  links.onRequest = async (_from, { kind, body }) => {
    const claimant = claimantOf(body);
    const { isRefusing, ...told } = standing(claimant.store === '' ? undefined : claimant);
    const writer = new ByteWriter();
    replyHeader.write(writer, {
      status: 'refused',
      store,
      topologyHash: '',
      clusterState: undefined,
      sentMs: 0,
      life: undefined,
      code: isRefusing ? 'CLUSTER_FOUNDING' : 'CLUSTER_NONE',
      reason: isRefusing
        ? 'another node is forming a cluster, or this node is about to join one'
        : 'not in a cluster yet',
    });
    introductionDetails.write(writer, told);
    return { kind, body: writer.copy() };
  };
}

/**
 * Asks which node is at an address, without having a cluster. A claimant also asks for permission to found one. Throws PEER_…,
 * CLUSTER_FOUNDING, and the errors of the other node.
 */
export async function introduce(
  links: PeerLinks,
  to: NodeName,
  deadlineMs: number,
  claimant = noClaimant,
): Promise<Introduction> {
  const writer = new ByteWriter();
  writer.string(topic);
  requestHeader.write(writer, {
    clusterId: '',
    store: claimant.store,
    stateHash: '',
    clusterState: undefined,
    sentMs: 0,
    life: undefined,
  });
  writer.string(claimant.address);
  const frame = await links.request(to, { kind: 'hello', body: writer.copy() }, deadlineMs);
  const reader = new ByteReader(frame.body);
  const { store, clusterState, topologyHash, code, reason } = replyHeader.read(reader);
  if (clusterState) {
    const theirs = ClusterState.received(clusterState, topologyHash === '' ? {} : { topologyHash });
    return { store, clusterState: theirs, acquaintances: [], formerCluster: undefined, hasSamples: false };
  }
  if (code !== 'CLUSTER_NONE') throw new TimbalaError(receivedCode(code), `${to}: ${reason}`);
  return { store, clusterState: undefined, ...introductionDetails.read(reader) };
}

/** A node asks at most so many addresses before it founds a cluster. */
const addressesMax = 1_000;

interface NodeWithoutCluster extends Pick<Introduction, 'store' | 'formerCluster' | 'hasSamples'> {
  readonly peer: string;
}

export interface Neighbourhood {
  /** Their addresses. */
  readonly asked: ReadonlySet<string>;
  readonly members: readonly { readonly peer: string; readonly clusterState: ClusterState }[];
  readonly withoutCluster: readonly NodeWithoutCluster[];
  readonly failures: readonly string[];
}

/** Asks all of these addresses, and those that the answers list, until there are no new ones. */
export async function askAround(
  first: readonly string[],
  options: ClusterNodeOptions,
  links: PeerLinks,
): Promise<Neighbourhood> {
  const { address } = options;
  const timing = timingOf(options);
  const asked = new Set<string>();
  const members: { peer: string; clusterState: ClusterState }[] = [];
  const withoutCluster: NodeWithoutCluster[] = [];
  const failures: string[] = [];
  for (let next = first; ;) {
    const peers = [...new Set(next)].filter((peer) => peer !== address && !asked.has(peer));
    if (peers.length === 0 || members.length > 0) return { asked, members, withoutCluster, failures };
    if (asked.size + peers.length > addressesMax) {
      throw new TimbalaError('CLUSTER_NOT_FOUND', `--peers leads to more than ${addressesMax} addresses; shorten it`);
    }
    for (const peer of peers) asked.add(peer);
    // Their names are in the cluster state that they will send.
    links.setAddresses(new Map([...asked].map((peer) => [peer, peer])));
    const answers = await settleAll(peers.map((peer) => introduce(links, peer, timing.askDeadlineMs)));
    const found: string[] = [];
    for (const [index, answer] of answers.entries()) {
      const peer = peers[index] ?? '';
      if (answer.status === 'rejected') {
        failures.push(errorMessage(answer.reason));
        continue;
      }
      const { clusterState, acquaintances, store, formerCluster, hasSamples } = answer.value;
      if (clusterState) members.push({ peer, clusterState });
      else withoutCluster.push({ peer, store, formerCluster, hasSamples });
      found.push(...acquaintances);
    }
    next = found;
  }
}
