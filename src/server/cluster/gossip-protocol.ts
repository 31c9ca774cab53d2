// The messages between the main thread and the gossip worker. The worker owns the sockets and timers; the main thread
// decides what to spread, and checks what arrives.
import type { GossipPeer, GossipStatus, MemberChange, MemberView } from '../../cluster/index.ts';

/** Start data of the gossip worker; must survive a structured clone. */
export interface GossipStart {
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  /** Name of this node in the cluster. */
  readonly name: string;
  /** An empty host means every interface. */
  readonly bind: GossipPeer;
  /** Address that other nodes use. If it has a host name, the node follows the address of that. */
  readonly advertise: GossipPeer;
  /** Seeds: asked at the start, and again until one of them is found to be a member. */
  readonly peers: readonly GossipPeer[];
  /**
   * The first key encrypts, all of them decrypt. Without keys, gossip is not encrypted, and encrypted messages are
   * refused.
   */
  readonly keys: readonly Uint8Array[];
  /** As in Keyring. */
  readonly allowsPlain?: boolean;
  /** From `encodeMetadata`. */
  readonly metadata: Uint8Array;
}

export type GossipHandlers = {
  /**
   * Resolves with the advertised address when the sockets are bound, and the seeds that answer at once have told their members.
   * Rejects with NETWORK_BIND_FAILED, GOSSIP_ADDRESS.
   */
  started(): Promise<GossipPeer>;
  setMetadata(metadata: Uint8Array): void;
  /** Replaces the further addresses of possible members. Seeds stay. */
  setPeers(peers: readonly GossipPeer[]): void;
  /**
   * Replaces the keys. Rejects with GOSSIP_KEY if a key is invalid, if there is none, or if gossip was not encrypted
   * before.
   */
  setKeys(keys: readonly Uint8Array[]): Promise<void>;
  status(): Promise<GossipStatus>;
  leave(request: { readonly timeoutMs: number }): Promise<void>;
  /** Closes the sockets at once. The others will take this node for dead, unless it has left. */
  close(): Promise<void>;
};

/** Events that the worker sends to the main thread, in the order in which it learnt of them. */
export type GossipListener = {
  memberChanged(news: { readonly change: MemberChange; readonly member: MemberView }): void;
  otherKeyHeard(): void;
};
