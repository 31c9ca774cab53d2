// Probes one member in each interval. A round covers all members in random order, so every member is probed within a limited time.
//
// A probe begins with a ping. If no answer comes in time, other members ping the same member, and this node tries a stream. If all of
// this fails, the member is suspected. The method is SWIM; nacks and longer deadlines for an unhealthy node are from Lifeguard.
import type { NetworkAddress } from '../../ports/index.ts';
import { networkAddressOf } from './address.ts';
import type { Accusation, Ack, IndirectPing, Message, Ping, Asker, UserMessage } from './messages.ts';
import { changeAwareness, learnSuspect } from './rules.ts';
import { isGone, type TrackedMember, type MembershipState, type Probe, relaysMax } from './state.ts';
import { memberSummary, readSummary, summaryBytes } from './summary.ts';
import { notice, openPing, openPushPull, pickMembers, send, type Turn } from './turn.ts';

function nextSequence(state: MembershipState): number {
  state.lastSequence = (state.lastSequence + 1) >>> 0;
  return state.lastSequence;
}

const sourceOf = ({ self }: MembershipState): Asker => ({ address: self.address, name: self.name });

/** Does everything that is due: for the current probe, for probes for other nodes, and for the next probe. */
export function probeTick(turn: Turn): void {
  const { state, nowMs } = turn;
  const { probe } = state;
  if (probe?.indirectAtMs !== undefined && nowMs >= probe.indirectAtMs) probeIndirectly(turn, probe);
  if (probe && nowMs >= probe.deadlineMs) failProbe(turn, probe);
  for (const [sequence, relay] of state.relays) {
    if (nowMs < relay.deadlineMs) continue;
    state.relays.delete(sequence);
    if (relay.wantsNack) send(turn, relay.asker, [{ kind: 'nack', sequence: relay.askerSequence }]);
  }
  if (!state.probe && nowMs >= state.nextProbeMs) startProbe(turn);
}

function startProbe(turn: Turn): void {
  const { state, nowMs } = turn;
  const { timing } = state;
  state.nextProbeMs = nowMs + timing.probeIntervalMs;
  if (state.isLeaving) return;
  const member = nextToProbe(turn);
  if (!member) return;
  const sequence = nextSequence(state);
  state.probe = {
    sequence,
    member,
    deadlineMs: nowMs + timing.probeIntervalMs * (state.awareness + 1),
    indirectAtMs: nowMs + timing.probeTimeoutMs,
    nacksExpected: 0,
    nacksCount: 0,
  };
  const messages: Exclude<Message, UserMessage>[] = [
    { kind: 'ping', sequence, node: member.name, source: sourceOf(state) },
  ];
  // The ping tells a suspected member of the suspicion, so that it can refute at once (Lifeguard's buddy system).
  if (member.state === 'suspect') messages.push(accusationOf(turn, member));
  send(turn, networkAddressOf(member.address), messages, member);
}

function accusationOf({ state }: Turn, member: TrackedMember): Accusation {
  return { kind: 'suspect', incarnation: member.incarnation, node: member.name, from: state.self.name };
}

/** The next member of the round that is neither dead nor has left. At the end of a round, the next one starts. */
function nextToProbe(turn: Turn): TrackedMember | undefined {
  const { state } = turn;
  for (let checked = state.order.length; checked >= 0; checked--) {
    if (state.probeIndex >= state.order.length) startRound(turn);
    const member = state.order[state.probeIndex++];
    if (member && member !== state.self && !isGone(member)) return member;
  }
  return undefined;
}

/** Forgets members that died or left more than `gossipToTheDeadMs` ago, and shuffles the rest. */
function startRound({ state, nowMs, random }: Turn): void {
  state.order = state.order.filter((member) => {
    const isForgotten =
      member !== state.self && isGone(member) && nowMs - member.changedMs > state.timing.gossipToTheDeadMs;
    if (isForgotten) state.members.delete(member.name);
    return !isForgotten;
  });
  for (let i = state.order.length - 1; i > 0; i--) {
    const j = Math.floor(random.float() * (i + 1));
    const a = state.order[i];
    const b = state.order[j];
    if (a && b) [state.order[i], state.order[j]] = [b, a];
  }
  state.probeIndex = 0;
}

function probeIndirectly(turn: Turn, probe: Probe): void {
  const { state, nowMs } = turn;
  const { member, sequence } = probe;
  probe.indirectAtMs = undefined;
  const helpers = pickMembers(
    turn,
    state.timing.indirectProbesCount,
    (other) => other !== state.self && other !== member && other.state === 'alive',
  );
  for (const helper of helpers) {
    // Nacks exist since version 4 of the protocol.
    const wantsNack = (helper.versions[1] ?? 0) >= 4;
    if (wantsNack) probe.nacksExpected++;
    const request: IndirectPing = {
      kind: 'indirectPing',
      sequence,
      target: member.address,
      node: member.name,
      wantsNack,
      source: sourceOf(state),
    };
    send(turn, networkAddressOf(helper.address), [request], helper);
  }
  // A stream still works if only datagrams are lost. Pings over streams exist since version 3 of the protocol.
  if ((member.versions[1] ?? 0) >= 3) openPing(turn, member, sequence, probe.deadlineMs - nowMs);
}

function failProbe(turn: Turn, probe: Probe): void {
  const { state } = turn;
  state.probe = undefined;
  // Other members send a nack if they cannot reach the member either. If nacks are missing, the fault is probably with this node.
  const missing = probe.nacksExpected - probe.nacksCount;
  changeAwareness(turn, probe.nacksExpected > 0 ? Math.max(0, missing) : 1);
  if (!isGone(probe.member) && state.members.get(probe.member.name) === probe.member) {
    learnSuspect(turn, accusationOf(turn, probe.member));
  }
}

function succeed(turn: Turn): void {
  turn.state.probe = undefined;
  changeAwareness(turn, -1);
}

export function receiveAck(turn: Turn, { sequence, payload }: Ack): void {
  const { state } = turn;
  if (state.probe?.sequence === sequence) {
    const { member } = state.probe;
    succeed(turn);
    reconcile(turn, member, readSummary(payload));
  }
  const relay = state.relays.get(sequence);
  if (!relay) return;
  state.relays.delete(sequence);
  send(turn, relay.asker, [{ kind: 'ack', sequence: relay.askerSequence }]);
}

/** If neither node has news, but their summaries differ, one of them has missed some. Then they exchange all members. */
function reconcile(turn: Turn, member: TrackedMember, theirs: number | undefined): void {
  const { state, nowMs } = turn;
  const { timing } = state;
  if (theirs === undefined || state.broadcasts.length > 0 || state.isLeaving) return;
  if (theirs === memberSummary(state)) {
    state.reconcileWaitMs = timing.reconcileIntervalMs;
  } else if (nowMs >= state.reconcileAtMs) {
    state.reconcileAtMs = nowMs + state.reconcileWaitMs;
    // The difference may last: if two nodes use the same name, some members know the one, some the other.
    state.reconcileWaitMs = Math.min(2 * state.reconcileWaitMs, timing.pushPullIntervalMs);
    openPushPull(turn, networkAddressOf(member.address), false);
  }
}

export function receiveNack({ state }: Turn, sequence: number): void {
  if (state.probe?.sequence === sequence) state.probe.nacksCount++;
}

/** The probed member has answered over a stream, but not with a datagram. */
export function receiveStreamAck(turn: Turn, pingSequence: number): void {
  const { probe } = turn.state;
  if (probe?.sequence !== pingSequence) return;
  notice(turn, 'member-datagrams-lost', { member: probe.member.name });
  succeed(turn);
}

/** False if the ping is for another node. This happens after a node has moved to another address. */
export function isForUs({ state }: Turn, ping: Ping): boolean {
  return ping.node === '' || ping.node === state.self.name;
}

export function receivePing(turn: Turn, ping: Ping, from: NetworkAddress): void {
  if (!isForUs(turn, ping)) return;
  const to = ping.source ? networkAddressOf(ping.source.address) : from;
  const payload = summaryBytes(turn.state);
  send(turn, to, [{ kind: 'ack', sequence: ping.sequence, ...(payload ? { payload } : {}) }]);
}

export function receiveIndirectPing(turn: Turn, request: IndirectPing, from: NetworkAddress): void {
  const { state, nowMs } = turn;
  if (state.relays.size >= relaysMax) return; // for the asker, this is like a lost packet
  const sequence = nextSequence(state);
  state.relays.set(sequence, {
    askerSequence: request.sequence,
    asker: request.source ? networkAddressOf(request.source.address) : from,
    wantsNack: request.wantsNack,
    deadlineMs: nowMs + state.timing.probeTimeoutMs,
  });
  const ping: Ping = { kind: 'ping', sequence, node: request.node, source: sourceOf(state) };
  send(turn, networkAddressOf(request.target), [ping]);
}
