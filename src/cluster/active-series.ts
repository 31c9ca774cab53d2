// What limits of series need from the other members (docs/formats/active-series.md): whether a series is active at its owners, and the
// active series of this node's partitions after a start, and when it has gained some. Only storage reads series. Members of earlier
// versions are not asked.
import { errorMessage, reportIfBug } from '../base/index.ts';
import { onNextTick, type Timer, waitAtMost } from '../ports/index.ts';
import { bytes, type Encoded, list, struct, uvarint } from './codec.ts';
import type { Liveness, NodeName } from './contracts.ts';
import { defineQuestion } from './exchange.ts';
import { formatsOf } from './formats.ts';
import type { SpreadContext } from './metric-metadata.ts';
import { PartitionSet } from './partition-set.ts';
import type { PartitionOrder } from './topology.ts';

const keysRequest = struct({ keys: list(uvarint) });
const shareRequest = struct({ index: uvarint, count: uvarint, partitions: bytes });
const bytesReply = struct({ content: bytes });

type ShareRequest = Encoded<typeof shareRequest>;

const keysQuestion = defineQuestion('write', 'series-active', keysRequest, bytesReply);
const shareQuestion = defineQuestion('compare', 'series-share', shareRequest, bytesReply);

/** A share of ten million series then has 5 MB. */
const sharesCount = 16;
const unanswered = 2;

/** This node's active series. A key is a partition × 2³², plus 32 more bits of the fingerprint. */
export interface LocalActiveSeries {
  /** 1 or 0 for each key. */
  areActive(keys: Float64Array): Promise<Uint8Array>;
  share(request: ShareRequest): Promise<Uint8Array>;
  merge(share: Uint8Array): Promise<void>;
}

type Context = SpreadContext & { readonly isAlive: Liveness };

export class MemberForLimits {
  readonly #context: Context;
  readonly #local: LocalActiveSeries;
  /** By member: the fetch of its series, finished or not. Replaced when this node gains partitions. */
  #fetches = new Map<NodeName, Promise<void>>();
  #placement: PartitionOrder | undefined;
  /** This node's partitions under that placement, a bit each. */
  #owned: Uint8Array = new Uint8Array();
  #timer: Timer | undefined;

  /** Also answers other members. Runs until `stop`. */
  constructor(context: Context, local: LocalActiveSeries) {
    const { exchange } = context;
    this.#context = context;
    this.#local = local;
    exchange.answer(keysQuestion, async ({ body }) => ({
      body: { content: await local.areActive(Float64Array.from(body.keys)) },
    }));
    exchange.answer(shareQuestion, async ({ body }) => ({ body: { content: await local.share(body) } }));
    this.#tick();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #tick(): void {
    const { state, timing } = this.#context;
    this.#timer = onNextTick(state.clock, timing.exchangeIntervalMs, () => {
      this.#tick();
      void this.#fetchAll();
    });
  }

  get #askable(): NodeName[] {
    const { state, toldFormats, isAlive } = this.#context;
    const able = state.clusterState.actives.filter((member) =>
      formatsOf(member, state.name, toldFormats).has('limits'),
    );
    return able.map(({ name }) => name).filter((name) => name !== state.name && isAlive(name) !== false);
  }

  /** Resolves when this node knows the series that became active while it was away, or when it has waited long enough. */
  catchUp(): Promise<void> {
    const { state, timing } = this.#context;
    return waitAtMost(state.clock, timing.askDeadlineMs, this.#fetchAll());
  }

  async #fetchAll(): Promise<void> {
    const { state } = this.#context;
    const { placement } = state.topology;
    if (placement !== this.#placement) {
      const owned = new PartitionSet(state.ownedPartitions()).toBitmap();
      // When a member joins, the others only lose partitions. They must not all ask each other again.
      if (owned.some((bits, at) => (bits & ~(this.#owned[at] ?? 0)) !== 0)) this.#fetches = new Map();
      [this.#placement, this.#owned] = [placement, owned];
    }
    if (state.ownedCount === 0) return;
    for (const peer of this.#askable) if (!this.#fetches.has(peer)) this.#fetches.set(peer, this.#fetch(peer));
    await Promise.all(this.#fetches.values());
  }

  async #fetch(peer: NodeName): Promise<void> {
    const { state, exchange, timing } = this.#context;
    const fetches = this.#fetches;
    try {
      for (let index = 0; index < sharesCount && fetches === this.#fetches; index++) {
        const { body } = await exchange.ask(
          peer,
          shareQuestion,
          { index, count: sharesCount, partitions: this.#owned },
          timing.copyDeadlineMs,
        );
        await this.#local.merge(body.content);
      }
    } catch (error) {
      reportIfBug(error);
      fetches.delete(peer);
      state.log.debug('active-series-not-fetched', { peer, reason: errorMessage(error) });
    }
  }

  /** For each key: 1 if another owner has the series as active, 0 if none has, 2 if none has answered. */
  async askOwners(keys: Float64Array): Promise<Uint8Array> {
    const { state, exchange, timing } = this.#context;
    const told = new Uint8Array(keys.length).fill(unanswered);
    const ask = async (peer: NodeName): Promise<void> => {
      const indexes = [...keys.keys()].filter((at) =>
        state.topology.isOwner(peer, Math.floor((keys[at] as number) / 2 ** 32)),
      );
      if (indexes.length === 0) return;
      const request = { keys: indexes.map((at) => keys[at] as number) };
      const answer = await exchange.ask(peer, keysQuestion, request, timing.askDeadlineMs).catch(reportIfBug);
      if (!answer) return;
      for (const [place, at] of indexes.entries()) if (told[at] !== 1) told[at] = answer.body.content[place] ?? 0;
    };
    await Promise.all(this.#askable.map(ask));
    return told;
  }
}
