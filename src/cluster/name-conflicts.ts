// Keeps a node out of its cluster while another process runs under its name.
//
// A clone of a whole disk has the store id of its original. At another address, it looks like a member whose address has changed.
// The two differ in one thing: the name of a member that has moved no longer responds at the old address.
import { compareBytes, hasCode, reportIfBug, TimbalaError } from '../base/index.ts';
import type { ClusterState, Member } from './cluster-state/index.ts';
import type { LocalStore } from './contracts.ts';
import { askAround, claimantOf, introduce } from './introduction.ts';
import { type ClusterNodeOptions, type ClusterPorts, decisionsOf, timingOf } from './options.ts';

const asCopy = 'stop it, remove the file cluster/store from its data directory, and see docs/operating/copies.md';

/** It names no node, so anybody may read it. */
export const movedRemedy =
  'Start a member that has kept its address. If all members have new addresses, stop them all, remove the file cluster/store from each ' +
  'data directory, and start them with the new addresses in --peers';

/** Throws CLUSTER_NAME_IN_USE if another process responds under this node's name at the address of its entry. */
export async function refuseNameInUse(entry: Member, options: ClusterNodeOptions, ports: ClusterPorts): Promise<void> {
  if (!(await isNameInUseAt(entry.address, options, ports))) return;
  throw new TimbalaError(
    'CLUSTER_NAME_IN_USE',
    `${entry.name} is running on another machine, so this node stays out of the cluster and has changed nothing. ` +
      'Give it an address of its own (--gossip-advertise-addr), or stop the other node if this one is to replace it',
  );
}

/**
 * Resolves if the member `self` may continue at its new address. Throws CLUSTER_CLONE if it still runs at the old one, and
 * CLUSTER_MOVED as long as no other member answers.
 */
export async function confirmMove(
  own: ClusterState,
  self: Member,
  options: ClusterNodeOptions,
  ports: ClusterPorts,
): Promise<void> {
  const refuseCloneOf = async (address: string): Promise<void> => {
    if (!(await isNameInUseAt(address, options, ports))) return;
    await ports.store.saveState('clone', cloneNote(ports.store));
    throw cloneError(`${self.name} is still running at its old address`);
  };
  await refuseCloneOf(self.address);
  const others = own.members.filter(({ name }) => name !== self.name).map(({ address }) => address);
  if (others.length === 0) return;
  // The old address may only be out of reach from here, and the original may have moved since it was cloned.
  const heard = await askAround([...others, ...options.peers], options, ports.links);
  const states = heard.members.map((each) => each.clusterState).filter(({ clusterId }) => clusterId === own.clusterId);
  if (states.length === 0) {
    throw new TimbalaError(
      'CLUSTER_MOVED',
      `${self.name} has a new address, and waits until a member that is in the cluster responds (${heard.failures.join('; ')}). ` +
        `${movedRemedy}. If this is a clone to be opened by itself, ${asCopy}`,
    );
  }
  const latest = states.reduce((all, each) => all.merge(each), own);
  await refuseCloneOf(latest.member(self.name)?.address ?? self.address);
}

/**
 * Throws CLUSTER_CLONE if an earlier start has found the directory to be a clone. Otherwise a supervisor would start it again and
 * again, until the original restarts and the clone takes its place.
 */
export async function refuseKnownClone(store: Pick<LocalStore, 'id' | 'loadState'>): Promise<void> {
  const note = await store.loadState('clone');
  if (note && compareBytes(note, cloneNote(store)) === 0)
    throw cloneError('its original was running at an earlier start');
}

/** The note names the store, so that it does not count for a copy of the directory. */
function cloneNote({ id }: Pick<LocalStore, 'id'>): Uint8Array {
  return new TextEncoder().encode(id);
}

function cloneError(evidence: string): TimbalaError {
  return new TimbalaError(
    'CLUSTER_CLONE',
    `the data directory is a clone of a member's: ${evidence}. This node stays out of the cluster. ` +
      `To add the machine as a new member, empty the directory. To open the clone by itself, ${asCopy}`,
  );
}

/** What a running node may answer instead of its cluster state. No other error is a reason to end this process. */
const refusals = ['PEER_STARTING', 'PEER_BUSY', 'CLUSTER_FOUNDING', 'RECORD_VERSION'] as const;

/** Whether a process other than this one responds under this node's name at an address. */
async function isNameInUseAt(address: string, options: ClusterNodeOptions, ports: ClusterPorts): Promise<boolean> {
  const { links, random } = ports;
  // The address may lead to this very process, which recognises the question by a random text.
  const token = String(random.float());
  const answer = links.onRequest;
  let isItself = false;
  links.onRequest = async (from, frame, work) => {
    isItself ||= claimantOf(frame.body).address === token;
    if (answer) return answer(from, frame, work);
    throw new TimbalaError('PEER_STARTING', `${options.name} is starting`);
  };
  // Asked by name, a node with another name at this address counts as absent.
  links.setAddresses(new Map([[options.name, address]]));
  const responds = await introduce(links, options.name, timingOf(options).askDeadlineMs, {
    store: '',
    address: token,
  }).then(
    () => true,
    (error: unknown) => reportIfBug(error) ?? hasCode(error, ...refusals),
  );
  links.onRequest = answer;
  links.setAddresses(new Map());
  return decisionsOf(options).isNameInUse(responds && !isItself);
}
