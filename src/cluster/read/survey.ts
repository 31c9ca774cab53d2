// The first half of a read: asks every member for its dirty marks in the range, before any data is read. The result says which
// members answered, and whether the answer may leave out the rest.
//
// The marks of members are kept by window: "unchanged" takes 16 bytes instead of up to 130 KB, and plans are remembered by
// them.
import { errorMessage, type Span, TimbalaError, windowMs } from '../../base/index.ts';
import type { Encoded } from '../codec.ts';
import type { NodeName, StoreId } from '../contracts.ts';
import type { Exchange, Question } from '../exchange.ts';
import { packLayer, type ToldLayer, unpackLayer } from '../marks/index.ts';
import { type MarksReply, marksReply, marksRequest } from '../messages.ts';
import type { Member } from '../cluster-state/index.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import type { HeardMarks } from './plan.ts';

type MarksRequest = Encoded<typeof marksRequest>;

const marksQuestion: Question<MarksRequest, MarksReply> = {
  kind: 'marks',
  topic: 'marks',
  request: marksRequest,
  reply: marksReply,
};

/** Windows that are kept for each member: more than it has marks of. */
const layersKeptMax = 20;

/** The last answer of a member. */
interface Told {
  readonly epoch: number;
  readonly layers: ReadonlyMap<number | undefined, ToldLayer>;
}

export interface HeardNode {
  readonly marks: HeardMarks;
  readonly dropsCount: number;
}

export interface Survey {
  readonly heard: ReadonlyMap<NodeName, HeardNode>;
  /** What may be missing; empty if no more is left out than allowed. */
  readonly warnings: readonly string[];
  /** Nothing is left out, so one node with a mark may be skipped. */
  readonly maySpare: boolean;
}

type Asked = Pick<Member, 'name' | 'store'>;

/** Why a member counts as unheard, by its name. */
export type Excluded = ReadonlyMap<NodeName, string>;

export class Surveyor {
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #timing: ClusterTiming;
  readonly #told = new Map<NodeName, Told>();
  readonly #doubtedUntilMs = new Map<NodeName, number>();

  constructor(state: NodeState, exchange: Exchange, timing: ClusterTiming) {
    this.#state = state;
    this.#exchange = exchange;
    this.#timing = timing;
    exchange.answer(marksQuestion, async ({ body }) => ({ body: this.#tell(body) }));
  }

  /**
   * Asks every member except the excluded ones. The cluster state may change meanwhile: compare the topology before and after.
   */
  async survey(fromMs: number, toMs: number, excluded: Excluded, span?: Span): Promise<Survey> {
    const { clusterState, decisions } = this.#state;
    const heard = new Map<NodeName, HeardNode>();
    const unheard = new Map<NodeName, string>();
    const ask = async ({ name, store }: Member, deadlineMs: number): Promise<void> => {
      try {
        const failure = excluded.get(name);
        if (failure !== undefined) throw new TimbalaError('PEER_FAILED', failure);
        heard.set(name, await this.#hear({ name, store }, fromMs, toMs, deadlineMs, span));
        unheard.delete(name);
      } catch (error) {
        unheard.set(name, errorMessage(error));
      }
    };
    const lostStores = decisions.countedLostStores(clusterState);
    const isComplete = (): boolean =>
      decisions.mayLeaveOut(unheard.size + lostStores.length) &&
      clusterState.members.every(({ name, alone }) => alone === 0 || heard.has(name));

    const { askDeadlineMs, briefAskDeadlineMs } = this.#timing;
    const doubted = new Set(clusterState.members.filter(({ name }) => this.#isDoubted(name)));
    await Promise.all(
      clusterState.members.map((member) => ask(member, doubted.has(member) ? briefAskDeadlineMs : askDeadlineMs)),
    );
    if (!isComplete()) {
      // A member that is only slow should not make an answer incomplete.
      const again = clusterState.members.filter(({ name }) => unheard.has(name) && !excluded.has(name));
      await Promise.all(again.map((member) => ask(member, askDeadlineMs)));
    }
    const warnings = isComplete()
      ? []
      : [...this.#missing(clusterState.members, unheard), ...lostStores.map(lostStoreText)];
    // Always in the same order, because plans are remembered by it.
    const ordered = new Map([...heard].sort(([a], [b]) => (a < b ? -1 : 1)));
    return { heard: ordered, warnings, maySpare: unheard.size + lostStores.length === 0 };
  }

  #missing(members: readonly Member[], unheard: ReadonlyMap<NodeName, string>): string[] {
    const { diskTrouble } = this.#state;
    if (diskTrouble) return [`${diskTrouble}, so it can't ask other nodes; samples may be missing. Ask another node`];
    return members.flatMap(({ name, alone }) => {
      const reason = unheard.get(name);
      if (reason === undefined) return [];
      return [`not heard: ${name} (${alone > 0 ? 'may alone hold samples; ' : ''}${reason}); samples may be missing`];
    });
  }

  /** Whether it did not respond recently. A query that can leave it out does not wait long for it. */
  #isDoubted(name: NodeName): boolean {
    return (this.#doubtedUntilMs.get(name) ?? Number.NEGATIVE_INFINITY) > this.#state.clock.monotonicMs();
  }

  async #hear(member: Asked, fromMs: number, toMs: number, deadlineMs: number, span?: Span): Promise<HeardNode> {
    const { name } = member;
    if (name === this.#state.name) return this.#ownMarks(fromMs, toMs);
    try {
      const heard = await this.#askMarks(member, fromMs, toMs, deadlineMs, span);
      this.#doubtedUntilMs.delete(name);
      return heard;
    } catch (error) {
      this.#doubtedUntilMs.set(name, this.#state.clock.monotonicMs() + this.#timing.doubtMs);
      throw error;
    }
  }

  #ownMarks(fromMs: number, toMs: number): HeardNode {
    const { marks, isReady, dropsCount, name } = this.#state;
    if (!isReady) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its log`);
    return { marks: byWindow(marks.told(fromMs, toMs)), dropsCount };
  }

  async #askMarks(
    { name, store }: Asked,
    fromMs: number,
    toMs: number,
    deadlineMs: number,
    span: Span | undefined,
  ): Promise<HeardNode> {
    const told = this.#told.get(name);
    const known = [...(told?.layers.values() ?? [])].filter((layer) => isInRange(layer, fromMs, toMs));
    const answer = await this.#exchange.ask(
      name,
      marksQuestion,
      {
        fromMs,
        toMs,
        epoch: told?.epoch ?? 0,
        known: known.map(({ windowStartMs, shape }) => ({ windowStartMs, shape })),
      },
      deadlineMs,
      { span },
    );
    if (answer.store !== store || answer.topologyHash !== this.#state.topology.hash) {
      throw new TimbalaError('PEER_CHANGED', `the data directory or the cluster state of ${name} has changed`);
    }
    const { isReplaying, dropsCount, epoch, unchanged, layers } = answer.body;
    if (isReplaying) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its log`);
    const byStart = byWindow(known);
    const kept = unchanged.map((windowStartMs) => byStart.get(windowStartMs)).filter((layer) => layer !== undefined);
    if (kept.length < unchanged.length) throw new TimbalaError('PEER_FAILED', `${name} sent an unexpected answer`);
    const current = [...kept, ...layers.map(unpackLayer)];
    this.#keep(name, epoch, current, fromMs, toMs);
    return { marks: byWindow(current), dropsCount };
  }

  /** Windows outside the range stay as they are known. Those behind the newest are forgotten over time. */
  #keep(name: NodeName, epoch: number, current: readonly ToldLayer[], fromMs: number, toMs: number): void {
    const before = this.#told.get(name);
    const layers = new Map<number | undefined, ToldLayer>();
    if (before?.epoch === epoch) {
      for (const [start, layer] of before.layers) if (!isInRange(layer, fromMs, toMs)) layers.set(start, layer);
    }
    for (const layer of current) layers.set(layer.windowStartMs, layer);
    for (const start of layers.keys()) {
      if (layers.size <= layersKeptMax) break;
      if (start !== undefined) layers.delete(start);
    }
    this.#told.set(name, { epoch, layers });
  }

  #tell({ fromMs, toMs, epoch, known }: MarksRequest): MarksReply {
    const { marks, isReady, dropsCount } = this.#state;
    const shapes = new Map(known.map(({ windowStartMs, shape }) => [windowStartMs, shape]));
    const isKnown = ({ windowStartMs, shape }: ToldLayer): boolean =>
      epoch === this.#state.epoch && shapes.get(windowStartMs) === shape;
    const layers = isReady ? marks.told(fromMs, toMs) : [];
    return {
      isReplaying: !isReady,
      dropsCount,
      epoch: this.#state.epoch,
      unchanged: layers.filter(isKnown).map(({ windowStartMs }) => windowStartMs),
      layers: layers.filter((layer) => !isKnown(layer)).map(packLayer),
    };
  }
}

function isInRange({ windowStartMs }: ToldLayer, fromMs: number, toMs: number): boolean {
  return windowStartMs === undefined || (windowStartMs <= toMs && windowStartMs + windowMs > fromMs);
}

function byWindow(layers: readonly ToldLayer[]): Map<number | undefined, ToldLayer> {
  return new Map(layers.map((layer) => [layer.windowStartMs, layer]));
}

function lostStoreText(store: StoreId): string {
  return `the data directory ${store} was lost, and its new copies are not complete; samples may be missing`;
}
