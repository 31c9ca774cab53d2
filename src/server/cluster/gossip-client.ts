// The main thread's client of the gossip worker: a table of all members with their last known state and metadata.
// Whether a member is alive is only an estimate. It may decide which node to ask first and what to show, but never
// whether a write is acknowledged.
import { dayMs, minuteMs, reportIfBug, RpcPeer } from '../../base/index.ts';
import {
  decodeMetadata,
  encodeMetadata,
  type GossipPeer,
  type GossipStatus,
  type MemberChange,
  type MemberView,
  type NodeMetadata,
  type NodeName,
} from '../../cluster/index.ts';
import type { Clock, Log, WorkerHandle, Workers } from '../../ports/index.ts';
import type { GossipHandlers, GossipListener, GossipStart } from './gossip-protocol.ts';
import { formatHostPort } from '../common/config.ts';

/**
 * Dead and departed members are shown for this time. Their number is limited, because anyone can send gossip about any
 * name.
 */
const goneShownMs = dayMs;
export const goneShownMax = 1_024;

export interface GossipMember {
  readonly name: NodeName;
  /** HOST:PORT of the member's gossip. */
  readonly address: string;
  readonly state: MemberView['state'];
  /** The member responds, or is only suspected to be dead, and it is not of another cluster. */
  readonly isAlive: boolean;
  /** The member's metadata name another cluster than ours. */
  readonly isForeign: boolean;
  /** Undefined for a plain memberlist node. */
  readonly metadata: NodeMetadata | undefined;
  /** When this node last learnt of a change of the member's state, by its own clock. */
  readonly changedMs: number;
}

export interface GossipClientOptions extends Omit<GossipStart, 'metadata'> {
  readonly metadata: NodeMetadata;
}

interface Known {
  readonly view: MemberView;
  readonly metadata: NodeMetadata | undefined;
  readonly changedMs: number;
}

export class GossipClient {
  /** Resolves when the worker has ended; with the error if it was not closed. */
  readonly ended: Promise<unknown>;
  readonly #handle: WorkerHandle;
  readonly #worker: RpcPeer<GossipHandlers>;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #name: NodeName;
  readonly #onChange: (change: MemberChange, member: GossipMember) => void;
  readonly #members = new Map<NodeName, Known>();
  /** Dead and departed members with the time of that, the earliest first. */
  readonly #gone = new Map<NodeName, number>();
  #metadata: NodeMetadata;
  #address: GossipPeer = { host: '', port: 0 };
  #peersText = '';
  #otherKeyMs = Number.NEGATIVE_INFINITY;

  /** Resolves when the sockets are bound. Throws NETWORK_BIND_FAILED, GOSSIP_ADDRESS. */
  static async start(
    ports: { readonly workers: Workers; readonly clock: Clock; readonly log: Log },
    options: GossipClientOptions,
    onChange: (change: MemberChange, member: GossipMember) => void,
  ): Promise<GossipClient> {
    const client = new GossipClient(ports, options, onChange);
    try {
      client.#address = await client.#worker.call('started', undefined);
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  private constructor(
    { workers, clock, log }: { readonly workers: Workers; readonly clock: Clock; readonly log: Log },
    { metadata, ...options }: GossipClientOptions,
    onChange: (change: MemberChange, member: GossipMember) => void,
  ) {
    this.#clock = clock;
    this.#log = log;
    this.#name = options.name;
    this.#metadata = metadata;
    this.#onChange = onChange;
    const start: GossipStart = { ...options, metadata: encodeMetadata(metadata) };
    this.#handle = workers.spawn('gossip', start);
    const listener: GossipListener = {
      memberChanged: ({ change, member }) => this.#memberChanged(change, member),
      otherKeyHeard: () => void (this.#otherKeyMs = clock.monotonicMs()),
    };
    this.#worker = new RpcPeer<GossipHandlers>(this.#handle.channel, listener);
    this.ended = this.#handle.ended;
    void this.ended.then((cause) => this.#worker.close(`gossip has ended: ${String(cause)}`));
  }

  /** Address that this node has advertised at its start. */
  get address(): GossipPeer {
    return this.#address;
  }

  /** All known members but this node. Dead ones stay for `goneShownMs`. */
  members(): GossipMember[] {
    return [...this.#members.values()].map((known) => this.#judged(known));
  }

  /** Undefined if the member is unknown. */
  isAlive(name: NodeName): boolean | undefined {
    const known = this.#members.get(name);
    return known && this.#judged(known).isAlive;
  }

  /** Whether a message with another key, or without one, has arrived lately. */
  get hearsOtherKey(): boolean {
    return this.#clock.monotonicMs() - this.#otherKeyMs < minuteMs;
  }

  /** Spreads this node's changed metadata. */
  setMetadata(metadata: NodeMetadata): void {
    if (JSON.stringify(metadata) === JSON.stringify(this.#metadata)) return;
    this.#metadata = metadata;
    this.#worker.notify('setMetadata', encodeMetadata(metadata));
  }

  /**
   * Further addresses of possible members, from the cluster state on disk: so a cluster can restart without its seeds.
   */
  remember(peers: readonly GossipPeer[]): void {
    const text = peers.map(formatHostPort).join(' ');
    if (text === this.#peersText) return;
    this.#peersText = text;
    this.#worker.notify('setPeers', [...peers]);
  }

  /** Replaces the keys. Rejects with GOSSIP_KEY and then keeps the old ones. */
  setKeys(keys: readonly Uint8Array[]): Promise<void> {
    return this.#worker.call('setKeys', keys);
  }

  status(): Promise<GossipStatus> {
    return this.#worker.call('status', undefined);
  }

  /**
   * Tells the others that this node leaves for good, so that they do not take it for dead. Only for a decommissioned
   * node, not for a restart.
   */
  async leave(timeoutMs: number): Promise<void> {
    await this.#worker.call('leave', { timeoutMs });
  }

  async close(): Promise<void> {
    await this.#worker.call('close', undefined).catch(reportIfBug); // it may have ended already
    await this.#handle.terminate();
  }

  #memberChanged(change: MemberChange, view: MemberView): void {
    if (view.name === this.#name) return;
    const before = this.#members.get(view.name);
    const changedMs = before?.view.state === view.state ? before.changedMs : this.#clock.nowMs();
    const known: Known = { view, metadata: decodeMetadata(view.metadata), changedMs };
    this.#members.set(view.name, known);
    const isGone = view.state === 'dead' || view.state === 'left';
    if (!isGone) this.#gone.delete(view.name);
    else if (!this.#gone.has(view.name)) this.#gone.set(view.name, changedMs);
    this.#forgetGone();
    const member = this.#judged(known);
    if (member.isForeign && (change === 'joined' || change === 'updated')) {
      const { clusterId } = member.metadata ?? this.#metadata;
      this.#log.warn('member-of-other-cluster', { member: view.name, address: member.address, clusterId });
    }
    this.#onChange(change, member);
  }

  #forgetGone(): void {
    const nowMs = this.#clock.nowMs();
    for (const [name, sinceMs] of this.#gone) {
      if (this.#gone.size <= goneShownMax && nowMs - sinceMs <= goneShownMs) return;
      this.#gone.delete(name);
      this.#members.delete(name);
    }
  }

  #judged({ view, metadata, changedMs }: Known): GossipMember {
    const { name, state, address } = view;
    const theirs = metadata?.clusterId ?? '';
    const ours = this.#metadata.clusterId;
    const isForeign = theirs !== '' && ours !== '' && theirs !== ours;
    const isAlive = (state === 'alive' || state === 'suspect') && !isForeign;
    return { name, address: formatHostPort(address), state, isAlive, isForeign, metadata, changedMs };
  }
}
