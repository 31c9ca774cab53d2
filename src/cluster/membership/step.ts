// The membership protocol as one function without I/O: it takes an event and the time, changes the state, and returns effects. The same
// events, times and random numbers give the same effects. So a simulator can run thousands of nodes, and repeat any run.
//
// docs/formats/gossip.md describes the messages, docs/decisions/0008-gossip.md the reasons.
import { unreachable } from '../../base/index.ts';
import type { NetworkAddress } from '../../ports/index.ts';
import { addressText, networkAddressOf, wireAddressOf } from './address.ts';
import { encodeError, encodeMessage, type Message, type StreamMessage } from './messages.ts';
import {
  isForUs,
  probeTick,
  receiveAck,
  receiveIndirectPing,
  receiveNack,
  receivePing,
  receiveStreamAck,
} from './probe.ts';
import {
  aliveMessage,
  changeAwareness,
  insistOnAddress,
  learnAlive,
  learnDead,
  learnSuspect,
  mergeReports,
} from './rules.ts';
import { addressesMax, isGone, type MembershipState, nextWakeMs, requireMetadata } from './state.ts';
import {
  announced,
  broadcast,
  type Effect,
  knowsOthers,
  localState,
  notice,
  openPushPull,
  pickMembers,
  sendNews,
  type Turn,
} from './turn.ts';

export type MembershipEvent =
  /** The time of `nextWakeMs` has come. An earlier tick does no harm. */
  | { readonly kind: 'tick' }
  | { readonly kind: 'packet'; readonly from: NetworkAddress; readonly messages: readonly Message[] }
  /** A message on a stream that another node opened. A `reply` effect answers it. */
  | { readonly kind: 'request'; readonly stream: number; readonly message: StreamMessage }
  /** The answer on a stream that this node opened with an `open` effect. */
  | { readonly kind: 'answer'; readonly exchange: number; readonly message: StreamMessage }
  /** Such a stream has failed, or no answer has come in time. */
  | { readonly kind: 'failure'; readonly exchange: number; readonly reason: string }
  /** Addresses where members may be. They replace the earlier ones. If this node knows no other member, it tries one of them at once. */
  | { readonly kind: 'addresses'; readonly addresses: readonly NetworkAddress[] }
  /** Start a push/pull with each of these addresses now. */
  | { readonly kind: 'contact'; readonly addresses: readonly NetworkAddress[] }
  /** Replace the metadata of this node, and tell the other nodes. */
  | { readonly kind: 'metadata'; readonly metadata: Uint8Array }
  /** Other nodes reach this one at another address from now on. */
  | { readonly kind: 'moved'; readonly address: NetworkAddress }
  | { readonly kind: 'leave' };

/** Changes `state`, and returns what the caller has to do. `random` gives uniform numbers in [0, 1). */
export function step(
  state: MembershipState,
  event: MembershipEvent,
  nowMs: number,
  random: { float(): number },
): Effect[] {
  const turn: Turn = { state, nowMs, random, effects: [] };
  forgivePause(turn);
  switch (event.kind) {
    case 'tick':
      tick(turn);
      break;
    case 'packet':
      for (const message of event.messages) receive(turn, message, event.from);
      break;
    case 'request':
      receiveRequest(turn, event.stream, event.message);
      break;
    case 'answer':
      receiveAnswer(turn, event.exchange, event.message);
      break;
    case 'failure':
      endExchange(turn, event.exchange, event.reason);
      break;
    case 'addresses':
      nameAddresses(turn, event.addresses);
      break;
    case 'contact':
      for (const address of event.addresses) openPushPull(turn, address, true);
      break;
    case 'metadata':
      requireMetadata(event.metadata);
      state.self.metadata = event.metadata;
      state.self.incarnation++;
      broadcast(turn, state.self.name, aliveMessage(state.self));
      break;
    case 'moved':
      state.self.address = wireAddressOf(event.address);
      insistOnAddress(turn);
      break;
    case 'leave':
      leave(turn);
      break;
    default:
      unreachable(event);
  }
  return turn.effects;
}

/**
 * Handles a pause of this node: the process was stopped, or the machine was overloaded. All deadlines have passed then, but answers may
 * wait unread in the socket. So no member is declared dead. This node starts probing again, gives suspected members more time, and counts
 * the pause against its own health.
 */
function forgivePause(turn: Turn): void {
  const { state, nowMs } = turn;
  const lateMs = nowMs - nextWakeMs(state);
  if (lateMs <= state.timing.probeIntervalMs) return;
  notice(turn, 'gossip-paused', { lateMs: Math.round(lateMs) });
  changeAwareness(turn, 1);
  state.probe = undefined;
  state.nextProbeMs = nowMs + state.timing.probeIntervalMs;
  state.relays.clear();
  for (const suspicion of state.suspicions.values()) {
    suspicion.startMs += lateMs;
    suspicion.deadlineMs += lateMs;
  }
}

function tick(turn: Turn): void {
  const { state, nowMs, random } = turn;
  const { timing, self } = state;
  for (const [node, { deadlineMs, incarnation }] of state.suspicions) {
    if (nowMs < deadlineMs) continue;
    state.suspicions.delete(node);
    learnDead(turn, { incarnation, node, from: self.name });
  }
  probeTick(turn);
  if (state.gossipAtMs !== undefined && nowMs >= state.gossipAtMs) gossip(turn);
  if (nowMs >= state.pushPullAtMs) {
    // Less often in large clusters: there, a push/pull costs more, and gossip reaches nearly all nodes anyway.
    const excess = Math.log2(state.members.size) - Math.log2(timing.pushPullScaleFrom);
    state.pushPullAtMs = nowMs + timing.pushPullIntervalMs * (1 + Math.max(0, Math.ceil(excess)));
    const [peer] = pickMembers(turn, 1, (member) => member !== self && member.state === 'alive');
    if (peer && !state.isLeaving) openPushPull(turn, networkAddressOf(peer.address), false);
  }
  if (nowMs >= state.reconnectAtMs) {
    const intervalMs = knowsOthers(state) ? timing.reconnectIntervalMs : timing.aloneReconnectIntervalMs;
    state.reconnectAtMs = nowMs + intervalMs * (0.5 + random.float());
    reconnect(turn);
  }
}

/**
 * Sends news to a few members, and for a while to dead ones, too: if one is alive, it learns that it counts as dead, and can refute that.
 */
function gossip(turn: Turn): void {
  const { state, nowMs } = turn;
  const { timing } = state;
  const receivers = pickMembers(turn, timing.gossipFanout, (member) => {
    if (member === state.self || member.state === 'left') return false;
    return member.state !== 'dead' || nowMs - member.changedMs <= timing.gossipToTheDeadMs;
  });
  for (const receiver of receivers) {
    if (!sendNews(turn, receiver)) break;
  }
  state.gossipAtMs = state.broadcasts.length > 0 ? nowMs + timing.gossipIntervalMs : undefined;
}

/**
 * Tries one address at which this node knows no member. A node there may have started later, or may be on the other side of a split. If
 * the node that answers advertises another address, this one is tried again, because it may be a load balancer for several nodes.
 */
function reconnect(turn: Turn): void {
  const { state, nowMs, random } = turn;
  if (state.isLeaving) return;
  for (const [text, { sinceMs }] of state.deadAddresses) {
    if (nowMs - sinceMs > state.timing.deadAddressMs) state.deadAddresses.delete(text);
  }
  const present = new Set<string>();
  for (const member of state.order) {
    if (!isGone(member)) present.add(addressText(networkAddressOf(member.address)));
  }
  const named = [...state.namedAddresses.values()].filter((address) => !present.has(addressText(address)));
  const dead = [...state.deadAddresses.values()]
    .map(({ address }) => address)
    .filter((address) => !present.has(addressText(address)));
  // Half of the tries go to addresses from the caller. There may be many addresses of dead members at which no node will ever run again.
  const pools = [named, dead].filter(({ length }) => length > 0);
  const pool = pools[Math.floor(random.float() * pools.length)] ?? [];
  const address = pool[Math.floor(random.float() * pool.length)];
  if (address) openPushPull(turn, address, true);
}

function nameAddresses(turn: Turn, addresses: readonly NetworkAddress[]): void {
  const { state } = turn;
  state.namedAddresses.clear();
  for (const address of addresses.slice(0, addressesMax)) state.namedAddresses.set(addressText(address), address);
  if (!knowsOthers(state)) state.reconnectAtMs = turn.nowMs;
}

function receive(turn: Turn, message: Message, from: NetworkAddress): void {
  switch (message.kind) {
    case 'ping':
      receivePing(turn, message, from);
      break;
    case 'indirectPing':
      receiveIndirectPing(turn, message, from);
      break;
    case 'ack':
      receiveAck(turn, message);
      break;
    case 'nack':
      receiveNack(turn, message.sequence);
      break;
    case 'suspect':
      learnSuspect(turn, message);
      break;
    case 'dead':
      learnDead(turn, message);
      break;
    case 'alive':
      learnAlive(turn, message);
      break;
    case 'user':
      break;
    default:
      unreachable(message);
  }
}

function receiveRequest(turn: Turn, stream: number, message: StreamMessage): void {
  const { state, effects } = turn;
  if (message.kind === 'pushPull') {
    // The reply is made before the merge, because the peer does not need its own news back.
    effects.push({ kind: 'reply', stream, message: localState(state, message.isJoin) });
    mergeReports(turn, message.nodes);
  } else if (message.kind === 'ping' && isForUs(turn, message)) {
    effects.push({ kind: 'reply', stream, message: encodeMessage({ kind: 'ack', sequence: message.sequence }) });
  } else {
    effects.push({ kind: 'reply', stream, message: encodeError(`unexpected message: ${message.kind}`) });
  }
}

function receiveAnswer(turn: Turn, id: number, message: StreamMessage): void {
  const exchange = turn.state.exchanges.get(id);
  if (!exchange) return;
  if (exchange.pingSequence !== undefined) {
    const isAck = message.kind === 'ack' && message.sequence === exchange.pingSequence;
    endExchange(turn, id, undefined);
    if (isAck) receiveStreamAck(turn, exchange.pingSequence);
  } else if (message.kind === 'pushPull') {
    mergeReports(turn, message.nodes);
    endExchange(turn, id, undefined);
  } else {
    endExchange(turn, id, message.kind === 'error' ? message.text : `unexpected message: ${message.kind}`);
  }
}

function endExchange(turn: Turn, id: number, error: string | undefined): void {
  const { state, effects } = turn;
  const exchange = state.exchanges.get(id);
  if (!exchange) return;
  state.exchanges.delete(id);
  if (exchange.pingSequence === undefined) effects.push({ kind: 'contacted', address: exchange.to, error });
}

function leave(turn: Turn): void {
  const { state, nowMs } = turn;
  const { self } = state;
  if (state.isLeaving) return;
  state.isLeaving = true;
  const hasOthers = knowsOthers(state);
  learnDead(turn, { incarnation: self.incarnation, node: self.name, from: self.name });
  state.probe = undefined;
  state.gossipAtMs = nowMs;
  if (!hasOthers) announced(turn);
}
