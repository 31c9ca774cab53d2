// Which messages share a connection, and the limits of each connection. Each class has its own TCP connection to each peer, with
// its own credit and series dictionary. So a small request never waits behind a batch of samples, and a client's write never
// waits behind copies between nodes. This holds even in the buffers of the operating system, and while TCP repeats a lost
// segment.
import { kib, mib } from '../../base/index.ts';
import { peerBodyBytesMax } from '../../wire/index.ts';
import type { MessageKind } from '../contracts.ts';

/** The positions in this list and the next are numbers on the wire: only append. */
export const messageKinds: readonly MessageKind[] = ['hello', 'write', 'copy', 'marks', 'compare', 'read'];
export const connectionClasses = ['control', 'write', 'read', 'background'] as const;
export type ConnectionClass = (typeof connectionClasses)[number];

const classByKind: Readonly<Record<MessageKind, ConnectionClass>> = {
  hello: 'control',
  marks: 'control',
  write: 'write',
  read: 'read',
  compare: 'background',
  copy: 'background',
};

export const classOf = (kind: MessageKind): ConnectionClass => classByKind[kind];

export interface ClassLimits {
  /** Bytes of messages that a node accepts on one connection before it has processed earlier ones. */
  readonly windowBytes: number;
  /** Bytes of requests that wait for credit or for the connection; more are refused with PEER_BUSY. */
  readonly queuedBytesMax: number;
  /** Bytes of answers that wait for credit. At this limit, the node begins no further request. */
  readonly answersBytesMax: number;
  /** Requests of one connection that a node accepts before it has answered them; more are refused with PEER_BUSY. */
  readonly requestsMax: number;
  /** How many of these the node works on at a time; the others wait. */
  readonly workMax: number;
  /** Requests that are past their deadline do not count against `workMax`. */
  readonly ignoresLateWork?: true;
  /** A request that waits this long for the credit of a responding peer fails with PEER_BUSY. */
  readonly creditWaitMsMax: number | undefined;
}

export const classLimits: Readonly<Record<ConnectionClass, ClassLimits>> = {
  control: {
    windowBytes: 1 * mib,
    queuedBytesMax: 4 * mib,
    answersBytesMax: 4 * mib,
    requestsMax: 256,
    workMax: 256,
    creditWaitMsMax: undefined,
  },
  write: {
    windowBytes: 8 * mib,
    queuedBytesMax: 32 * mib,
    answersBytesMax: 1 * mib,
    requestsMax: 4_096,
    // Quorums do not wait for the slowest owner, so nothing slows its writes down. Its backlog must stay here, where late requests are
    // dropped. In the ingester it would delay the node's own scrapes and rules by minutes.
    workMax: 64,
    // A write into a deleted range waits for a whole flush. Its retries must not take the places of all other writes.
    ignoresLateWork: true,
    // Shorter than the time after which a coordinator sends hints (1 s). So it learns before then that an owner is busy.
    creditWaitMsMax: 500,
  },
  read: {
    windowBytes: 16 * mib,
    // A request that lists 100,000 known series has 3 MiB. If a request is refused, the read leaves out the node.
    queuedBytesMax: 64 * mib,
    answersBytesMax: 16 * mib,
    requestsMax: 256,
    // More than the queries of one node send at a time: 20 queries with four fragments each. Otherwise reads that wait for a
    // place (`read/serve.ts`) would block further requests of those that have one.
    workMax: 96,
    creditWaitMsMax: undefined,
  },
  background: {
    windowBytes: 4 * mib,
    queuedBytesMax: 16 * mib,
    answersBytesMax: 8 * mib,
    requestsMax: 64,
    workMax: 16,
    creditWaitMsMax: undefined,
  },
};

/**
 * If more bytes than this wait for the other node to read them, the connection ends. A node that reads never has as many waiting:
 * at most a window, one message, and short answers to all its requests in progress.
 */
export const unsentBytesMax = classLimits.read.windowBytes + peerBodyBytesMax + 16 * mib;
/**
 * The same limit in frames, because even a short one takes about 1 KiB of memory while it waits. No peer has as many requests in
 * progress.
 */
export const unsentFramesMax = 65_536;

/** With more peers than this, each gets lower limits, so that all together take no more memory. */
const peersWithFullShare = 16;
const windowBytesMin = 256 * kib;

export function limitsAmong(peersCount: number, connectionClass: ConnectionClass): ClassLimits {
  const limits = classLimits[connectionClass];
  if (peersCount <= peersWithFullShare) return limits;
  const share = (bytes: number): number =>
    Math.max(windowBytesMin, Math.floor((bytes * peersWithFullShare) / peersCount));
  return {
    ...limits,
    windowBytes: share(limits.windowBytes),
    queuedBytesMax: share(limits.queuedBytesMax),
    answersBytesMax: share(limits.answersBytesMax),
  };
}
