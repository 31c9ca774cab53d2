// Finds a timestamp that no sample of a forgotten write exceeds, without a clock: the newest one in the stores. It hears the same stores
// that a read must hear, so one of them has each such sample, unless all owners have it (docs/cluster.md, step 9).
import { fallBackTo, TimbalaError } from '../../base/index.ts';
import { waitAtMost } from '../../ports/index.ts';
import type { Member } from '../cluster-state/index.ts';
import { defineQuestion, type Exchange } from '../exchange.ts';
import { newestReply, nothing } from '../messages.ts';
import type { NodeState } from '../node-state.ts';

const newestQuestion = defineQuestion('hello', 'newest', nothing, newestReply);

export class Inquiry {
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #deadlineMs: number;
  readonly #appends = new Set<Promise<void>>();

  /** Also answers the inquiries of other members. */
  constructor(state: NodeState, exchange: Exchange, deadlineMs: number) {
    this.#state = state;
    this.#exchange = exchange;
    this.#deadlineMs = deadlineMs;
    exchange.answer(newestQuestion, async () => ({ body: await this.#ofOwnStore() }));
  }

  /** Settles like `append`. Questions that come meanwhile wait for it. */
  async awaiting(append: Promise<void>): Promise<void> {
    this.#appends.add(append);
    try {
      await append;
    } finally {
      this.#appends.delete(append);
    }
  }

  /** Resolves with the newest timestamp, which is −∞ if all stores are empty. Undefined if too few have answered under one topology. */
  async run(): Promise<number | undefined> {
    const { clusterState, topology, decisions, name: self } = this.#state;
    const { members } = clusterState;
    const answers = await Promise.all(
      members.map((member) => this.#ask(member, topology.hash).catch(fallBackTo(undefined))),
    );
    const unheard = members.filter((_, index) => answers[index] === undefined);
    const isEnough =
      decisions.mayEndDoubt(unheard.length, decisions.countedLostStores(clusterState).length) &&
      unheard.every(({ name, alone }) => name !== self && alone === 0);
    if (!isEnough || this.#state.topology !== topology) return undefined;
    return Math.max(...answers.map((answer) => answer?.newestMs ?? Number.NEGATIVE_INFINITY));
  }

  async #ask({ name, store }: Member, topologyHash: string): Promise<{ newestMs: number | undefined } | undefined> {
    if (name === this.#state.name) return this.#ofOwnStore();
    const answer = await this.#exchange.ask(name, newestQuestion, {}, this.#deadlineMs);
    return answer.store === store && answer.topologyHash === topologyHash ? answer.body : undefined;
  }

  /** An append may wait for a whole flush. The question must not hold its place on the connection for as long. */
  async #ofOwnStore(): Promise<{ newestMs: number | undefined }> {
    const { isReady, name, store, clock, decisions } = this.#state;
    if (!isReady) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its WAL`);
    const appended = Promise.allSettled(decisions.awaitedAppends(this.#appends));
    const asked = appended.then(async () => ({ newestMs: await store.newestMs() }));
    const answer = await waitAtMost(clock, this.#deadlineMs, asked);
    if (!answer) throw new TimbalaError('PEER_BUSY', `the storage of ${name} has not finished its earlier writes`);
    return answer;
  }
}
