// How news about members changes what a node knows. The rules are from SWIM (Das, Gupta and Motivala 2002), with details of memberlist:
// - News with a higher incarnation wins. Only the member itself raises its incarnation, for example to refute its death.
// - With the same incarnation, `dead` wins over `suspect`, and `suspect` over `alive`.
// - A node passes on only news that has changed what it knows. So news stops spreading when all nodes have it.
import { areEqualArrays } from '../../base/index.ts';
import { hostOf, addressText, networkAddressOf } from './address.ts';
import type { Accusation, Alive, NodeReport, WireAddress } from './messages.ts';
import { addressesMax, isGone, type TrackedMember, membersMax, nodeStateNames, spokenVersion } from './state.ts';
import { nameHash } from './name-hash.ts';
import { confirmSuspicion, startSuspicion } from './suspicion.ts';
import { broadcast, knowsOthers, memberChanged, notice, type Turn } from './turn.ts';

export function changeAwareness(turn: Turn, delta: number): void {
  const { state } = turn;
  state.awareness = Math.min(Math.max(0, state.awareness + delta), state.timing.awarenessMax - 1);
}

/** Compares the text as well, because an IPv4 address may have 4 or 16 bytes. */
const sameAddress = (a: WireAddress, b: WireAddress): boolean =>
  a.port === b.port && (areEqualArrays(a.ip, b.ip) || hostOf(a.ip) === hostOf(b.ip));

/** Tells all members that this node is alive, with a higher incarnation than the one that other nodes have. */
function refute(turn: Turn, incarnation: number): void {
  const { self } = turn.state;
  self.incarnation = Math.max(self.incarnation, incarnation) + 1;
  // Other nodes may doubt this node because it answers too late (Lifeguard).
  changeAwareness(turn, 1);
  broadcast(turn, self.name, aliveMessage(self));
}

export function aliveMessage(member: TrackedMember): Alive {
  return {
    kind: 'alive',
    incarnation: member.incarnation,
    node: member.name,
    address: member.address,
    metadata: member.metadata,
    versions: member.versions,
  };
}

/** Whether a member understands the protocol version of this node. Very old members do not send their versions, and are accepted. */
function versionsFit(versions: Uint8Array): boolean {
  const [least, most] = versions;
  if (least === undefined || most === undefined) return true;
  return least > 0 && least <= spokenVersion && spokenVersion <= most;
}

const oneNameEach = 'two nodes run under one name; each needs its own directory and address: stop one of them';

type About = Omit<Alive, 'kind'>;

/** With `isNews` false, the other nodes know the member already. If it is new here, this node does not pass it on. */
export function learnAlive(turn: Turn, about: About, isNews = true): void {
  const { state } = turn;
  if (about.node === state.self.name) {
    learnOfOurselves(turn, about);
    return;
  }
  if (!versionsFit(about.versions)) {
    notice(turn, 'member-incompatible', { member: about.node, versions: about.versions.join(' ') });
    return;
  }
  const known = state.members.get(about.node);
  if (!known) {
    addMember(turn, about, isNews);
    return;
  }
  if (!sameAddress(known.address, about.address) && !mayTakeAddress(turn, known)) {
    notice(turn, 'member-address-conflict', {
      member: known.name,
      known: addressText(networkAddressOf(known.address)),
      other: addressText(networkAddressOf(about.address)),
      remedy: oneNameEach,
    });
    return;
  }
  // If a name moves to another node, its incarnations start again. Otherwise only a higher one is news.
  if (about.incarnation <= known.incarnation && sameAddress(known.address, about.address)) return;
  reviveMember(turn, known, about);
}

/** A name may move to another address when its node has left, or has been dead for `deadNodeReclaimMs`. */
function mayTakeAddress({ state, nowMs }: Turn, known: TrackedMember): boolean {
  if (known.state === 'left') return true;
  return known.state === 'dead' && nowMs - known.changedMs >= state.timing.deadNodeReclaimMs;
}

function addMember(turn: Turn, about: About, isNews: boolean): void {
  const { state, nowMs, random } = turn;
  if (state.members.size >= membersMax) {
    notice(turn, 'members-too-many', { member: about.node, membersMax });
    return;
  }
  const hash = nameHash(about.node);
  const member: TrackedMember = {
    ...copyOf(about),
    name: about.node,
    nameHash: hash,
    state: 'alive',
    changedMs: nowMs,
  };
  state.members.set(member.name, member);
  // The new member gets a random place in the order of probes. At the end of it, all nodes would probe this member last.
  const place = Math.floor(random.float() * (state.order.length + 1));
  const displaced = state.order[place];
  state.order[place] = member;
  if (displaced) state.order.push(displaced);
  if (isNews) broadcast(turn, member.name, aliveMessage(member));
  memberChanged(turn, 'joined', member);
}

function copyOf(about: About): Pick<TrackedMember, 'address' | 'metadata' | 'versions' | 'incarnation'> {
  const { address, metadata, versions, incarnation } = about;
  return { address, metadata, versions, incarnation };
}

function reviveMember(turn: Turn, member: TrackedMember, about: About): void {
  const { state, nowMs } = turn;
  const before = member.state;
  const isUpdated = !areEqualArrays(member.metadata, about.metadata) || !sameAddress(member.address, about.address);
  state.suspicions.delete(member.name);
  Object.assign(member, copyOf(about));
  if (before !== 'alive') {
    member.state = 'alive';
    member.changedMs = nowMs;
  }
  broadcast(turn, member.name, aliveMessage(member));
  if (before === 'dead' || before === 'left') memberChanged(turn, 'joined', member);
  else if (before === 'suspect') memberChanged(turn, 'recovered', member);
  if (isUpdated && (before === 'alive' || before === 'suspect')) memberChanged(turn, 'updated', member);
}

/**
 * Handles the news that this node is alive. This node refutes wrong data, and data from before a restart, with a higher incarnation.
 *
 * It does not refute news with another address. That may come from a second node with the same name, and the two would raise their
 * incarnations for ever. Or it is about this node before it moved, and the other nodes will find the old address dead.
 */
function learnOfOurselves(turn: Turn, about: About): void {
  const { state } = turn;
  const { self } = state;
  if (state.isLeaving) return;
  if (!sameAddress(self.address, about.address)) {
    notice(turn, 'own-name-taken', {
      member: self.name,
      own: addressText(networkAddressOf(self.address)),
      other: addressText(networkAddressOf(about.address)),
      remedy: oneNameEach,
    });
    return;
  }
  if (about.incarnation < self.incarnation) return;
  const isSame = areEqualArrays(about.metadata, self.metadata) && areEqualArrays(about.versions, self.versions);
  if (about.incarnation > self.incarnation || !isSame) refute(turn, about.incarnation);
}

export function learnSuspect(turn: Turn, accusation: Omit<Accusation, 'kind'>): void {
  const { state, nowMs } = turn;
  const member = state.members.get(accusation.node);
  if (!member || accusation.incarnation < member.incarnation) return;
  const message = { kind: 'suspect', ...onlyAccusation(accusation) } as const;
  const suspicion = state.suspicions.get(member.name);
  if (suspicion) {
    // Confirmations are passed on, too, so that all nodes count the same ones.
    if (confirmSuspicion(suspicion, accusation.from)) broadcast(turn, member.name, message);
    return;
  }
  if (member.state !== 'alive') return;
  if (member === state.self) {
    notice(turn, 'suspicion-refuted', { from: accusation.from, incarnation: accusation.incarnation });
    refute(turn, accusation.incarnation);
    return;
  }
  broadcast(turn, member.name, message);
  member.incarnation = accusation.incarnation;
  member.state = 'suspect';
  member.changedMs = nowMs;
  const started = startSuspicion(state.timing, state.members.size, member.incarnation, accusation.from, nowMs);
  state.suspicions.set(member.name, started);
  memberChanged(turn, 'suspected', member);
}

export function learnDead(turn: Turn, accusation: Omit<Accusation, 'kind'>): void {
  const { state, nowMs } = turn;
  const member = state.members.get(accusation.node);
  if (!member || accusation.incarnation < member.incarnation || isGone(member)) return;
  if (member === state.self && !state.isLeaving) {
    notice(turn, 'death-refuted', { from: accusation.from, incarnation: accusation.incarnation });
    refute(turn, accusation.incarnation);
    return;
  }
  state.suspicions.delete(member.name);
  broadcast(turn, member.name, { kind: 'dead', ...onlyAccusation(accusation) });
  member.incarnation = accusation.incarnation;
  // Only a member itself can say that it has left.
  member.state = accusation.from === member.name ? 'left' : 'dead';
  member.changedMs = nowMs;
  if (member.state === 'dead') rememberAddress(turn, member);
  memberChanged(turn, member.state === 'dead' ? 'died' : 'left', member);
}

function onlyAccusation({ incarnation, node, from }: Omit<Accusation, 'kind'>): Omit<Accusation, 'kind'> {
  return { incarnation, node, from };
}

/** A dead member may only be cut off, and come back later. So this node tries its address from time to time. */
function rememberAddress({ state, nowMs }: Turn, member: TrackedMember): void {
  const address = networkAddressOf(member.address);
  if (state.deadAddresses.size < addressesMax) {
    state.deadAddresses.set(addressText(address), { address, sinceMs: nowMs });
  }
}

/**
 * Others accept a new address of this node only some time after they have found the old one dead. So it tells them again soon, until
 * they have it.
 */
export function insistOnAddress({ state, nowMs }: Turn): void {
  state.pushPullAtMs = Math.min(state.pushPullAtMs, nowMs + state.timing.deadNodeReclaimMs / 4);
}

/** Merges the members that a peer knows. Members that are dead for the peer are only suspected here, because they may be alive. */
export function mergeReports(turn: Turn, reports: readonly NodeReport[]): void {
  const { self } = turn.state;
  // If this node knows no other member yet, it is joining, and the cluster knows this list already. Passing on a thousand such messages
  // would delay news of the next nodes that join.
  const isNews = knowsOthers(turn.state);
  for (const report of reports) {
    const { node, incarnation } = report;
    const state = nodeStateNames[report.state];
    if (node === self.name && !sameAddress(self.address, report.address)) insistOnAddress(turn);
    if (state === 'alive') learnAlive(turn, report, isNews);
    else if (state === 'left') learnDead(turn, { incarnation, node, from: node });
    else learnSuspect(turn, { incarnation, node, from: self.name });
  }
}
