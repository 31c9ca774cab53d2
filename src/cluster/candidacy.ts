// Which node may found a cluster if several nodes without one start together. Each may know a different set of others, so the
// first among those that it knows may not be the first of all. So a node asks all nodes that it can find (enter.ts) for
// permission, and each gives permission to one node at a time. Two nodes that can find a common third node, or each other,
// can't both found a cluster.
//
// Nodes remember which others have asked: when a permission ends, its holder may have founded a cluster, and no other node
// would tell.
//
// This state lasts for all attempts of one start. It need not survive the process: a founder saves its cluster state before any
// node hears of it, and permissions have expired by the time the process runs again.
import type { Clock } from '../ports/index.ts';
import type { StoreId } from './contracts.ts';
import type { Decisions } from './decisions.ts';
import type { Claimant } from './introduction.ts';

/** How long a permission lasts. Meanwhile no other node gets one. */
const leaveMs = 6_000;
/** How long after its last claim a node is asked for the result. A founder that does not respond for longer has failed. */
const claimantMs = 60_000;
const claimantsMax = 64;
/**
 * A claim must succeed within this time: the first permission must still hold, even if clocks run at slightly different speeds.
 */
const claimMs = 3_000;

export class Candidacy {
  readonly #store: StoreId;
  readonly #clock: Clock;
  readonly #decisions: Decisions;
  #isClaiming = false;
  #isDecided = false;
  /** When other nodes last asked, by their addresses. */
  readonly #claimants = new Map<string, number>();
  #leave: { readonly store: StoreId; readonly endsMs: number } | undefined;

  constructor(store: StoreId, clock: Clock, decisions: Decisions) {
    this.#store = store;
    this.#clock = clock;
    this.#decisions = decisions;
  }

  get #hasGivenLeave(): boolean {
    return this.#leave !== undefined && this.#clock.monotonicMs() < this.#leave.endsMs;
  }

  /** This node is founding or joining a cluster. Until that is saved, it must not pass for a node that stays without one. */
  get isDecided(): boolean {
    return this.#isDecided;
  }

  /** Begins another attempt: the last one found no cluster, or could not save what it found. */
  reopen(): void {
    this.#isDecided = false;
  }

  /** There is a cluster to join: this node gives no more permissions. */
  decide(): void {
    this.#isDecided = true;
  }

  /** Whether another node has asked for permission since this one started: the two belong to the first nodes of a cluster. */
  get hasBeenAsked(): boolean {
    return this.#claimants.size > 0;
  }

  /** Addresses of nodes that asked recently. Each may have founded a cluster since. */
  get claimants(): readonly string[] {
    const sinceMs = this.#clock.monotonicMs() - claimantMs;
    const lately = [...this.#claimants].filter(([, askedMs]) => askedMs >= sinceMs).map(([address]) => address);
    return this.#decisions.askedClaimants(lately);
  }

  /** Whether another node may found a cluster. If two nodes claim and know each other, the smaller store id goes first. */
  allows({ store, address }: Claimant): boolean {
    if (store === this.#store) return true;
    const nowMs = this.#clock.monotonicMs();
    this.#claimants.delete(address);
    this.#claimants.set(address, nowMs);
    const [oldest] = this.#claimants.keys();
    if (this.#claimants.size > claimantsMax && oldest !== undefined) this.#claimants.delete(oldest);
    if (this.#isDecided || (this.#isClaiming && this.#store < store)) return false;
    if (this.#hasGivenLeave && this.#leave?.store !== store) return false;
    this.#leave = { store, endsMs: nowMs + leaveMs };
    return true;
  }

  /** Whether this node may found a cluster. `askAll` says whether all others permit it. */
  async claim(askAll: () => Promise<boolean>): Promise<boolean> {
    if (this.#hasGivenLeave) return false;
    const startedMs = this.#clock.monotonicMs();
    this.#isClaiming = true;
    try {
      const isAllowed = await askAll();
      const isInTime = this.#clock.monotonicMs() - startedMs < claimMs;
      // It may have given way meanwhile.
      this.#isDecided = isAllowed && isInTime && !this.#hasGivenLeave;
      return this.#isDecided;
    } finally {
      this.#isClaiming = false;
    }
  }
}
