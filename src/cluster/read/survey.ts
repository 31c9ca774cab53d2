// The first half of a read: asks every member for its dirty marks in the range, before any data is read. The result says which
// members answered, and whether the answer may leave out the rest.
//
// The marks of members are kept by window: "unchanged" takes 16 bytes instead of up to 130 KB, and plans are remembered by
// them.
//
// While nothing changes, a read *recalls* the marks instead of asking first. Such a survey is only an assumption, until each member
// has confirmed that its marks have been the same ever since it told them. They were then so when the read began, before any data
// was read.
import { errorMessage, reportIfBug, type Span, TimbalaError, windowMs } from '../../base/index.ts';
import type { Encoded } from '../codec.ts';
import type { NodeName, StateHash, StoreId } from '../contracts.ts';
import { defineQuestion, type Exchange, type Question } from '../exchange.ts';
import { formatsOf, type ToldFormats } from '../formats.ts';
import { packLayer, type ToldLayer, unpackLayer } from '../marks/index.ts';
import { type AssumedMarks, countedMarksReply, marksReply, marksRequest } from '../messages.ts';
import type { Member } from '../cluster-state/index.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import type { HeardMarks } from './plan.ts';

type MarksRequest = Encoded<typeof marksRequest>;
type CountedReply = Encoded<typeof countedMarksReply>;

const marksQuestion = defineQuestion('marks', 'marks', marksRequest, marksReply);

const countedMarksQuestion = defineQuestion('marks', 'marks-counted', marksRequest, countedMarksReply);

/** Windows that are kept for each member: more than it has marks of. */
const layersKeptMax = 20;

/** The last answer of a member. */
interface Told {
  readonly epoch: number;
  readonly topologyHash: StateHash;
  readonly dropsCount: number;
  /** Undefined if it runs an earlier version, which can't confirm marks. */
  readonly emptiedCount: number | undefined;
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
  /** Of a recalled survey: what each other member has to confirm. */
  readonly assumed?: ReadonlyMap<NodeName, AssumedMarks>;
}

/** Why a member counts as unheard, by its name. */
export type Excluded = ReadonlyMap<NodeName, string>;

export class Surveyor {
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #timing: ClusterTiming;
  readonly #toldFormats: ToldFormats;
  readonly #told = new Map<NodeName, Told>();
  readonly #doubtedUntilMs = new Map<NodeName, number>();
  /** Since when all members have answered with marks that were known. Infinite if the last answers were not so. */
  #steadySinceMs = Number.POSITIVE_INFINITY;
  /** Answers with marks that were not known. */
  #changesCount = 0;

  constructor(state: NodeState, exchange: Exchange, timing: ClusterTiming, toldFormats: ToldFormats) {
    this.#state = state;
    this.#exchange = exchange;
    this.#timing = timing;
    this.#toldFormats = toldFormats;
    exchange.answer(marksQuestion, async ({ body }) => ({ body: this.#tell(body).marks }));
    exchange.answer(countedMarksQuestion, async ({ body }) => ({ body: this.#tell(body) }));
  }

  /** The marks as members told them last; undefined if they are unlikely to be confirmed. */
  recall(fromMs: number, toMs: number): Survey | undefined {
    const { clusterState, decisions, topology, clock, name: self } = this.#state;
    if (clock.monotonicMs() - this.#steadySinceMs < this.#timing.steadyMarksMs) return undefined;
    if (decisions.countedLostStores(clusterState).length > 0) return undefined;
    const heard = new Map([[self, this.#ownMarks(fromMs, toMs)]]);
    const assumed = new Map<NodeName, AssumedMarks>();
    for (const { name } of clusterState.members) {
      if (name === self) continue;
      const told = this.#told.get(name);
      if (told?.topologyHash !== topology.hash || told.emptiedCount === undefined) return undefined;
      const known = layersIn(told, fromMs, toMs);
      heard.set(name, { marks: byWindow(known), dropsCount: told.dropsCount });
      assumed.set(name, { emptiedCount: told.emptiedCount, marks: { fromMs, toMs, epoch: told.epoch, known } });
    }
    return { heard: ordered(heard), warnings: [], maySpare: true, assumed };
  }

  /** Something has changed or failed: nothing is recalled until surveys find the marks steady again. */
  unsettle(): void {
    this.#steadySinceMs = Number.POSITIVE_INFINITY;
  }

  /** Asks a member whether its marks are as assumed. Throws PEER_… errors. */
  async confirm(name: NodeName, assumed: AssumedMarks, span: Span | undefined): Promise<boolean> {
    const reply = await this.#ask(name, countedMarksQuestion, assumed.marks, this.#timing.askDeadlineMs, span);
    return this.#confirms(reply, assumed);
  }

  /** Whether this node's marks are as another node assumes. */
  areOwnAs(assumed: AssumedMarks): boolean {
    return this.#confirms(this.#tell(assumed.marks), assumed);
  }

  #confirms({ emptiedCount, marks }: CountedReply, assumed: AssumedMarks): boolean {
    const { epoch, known } = assumed.marks;
    const looksSame = marks.epoch === epoch && marks.layers.length === 0 && marks.unchanged.length === known.length;
    return looksSame && !marks.isReplaying && this.#state.decisions.haveMarksStayed(assumed.emptiedCount, emptiedCount);
  }

  /**
   * Asks every member except the excluded ones. The cluster state may change meanwhile: compare the topology before and after.
   */
  async survey(fromMs: number, toMs: number, excluded: Excluded, span?: Span): Promise<Survey> {
    const { clusterState, decisions } = this.#state;
    const changesCount = this.#changesCount;
    const heard = new Map<NodeName, HeardNode>();
    const unheard = new Map<NodeName, string>();
    const ask = async (member: Member, deadlineMs: number): Promise<void> => {
      const { name } = member;
      try {
        const failure = excluded.get(name);
        if (failure !== undefined) throw new TimbalaError('PEER_FAILED', failure);
        heard.set(name, await this.#hear(member, fromMs, toMs, deadlineMs, span));
        unheard.delete(name);
      } catch (error) {
        reportIfBug(error);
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
    if (unheard.size > 0 || this.#changesCount !== changesCount) this.unsettle();
    else this.#steadySinceMs = Math.min(this.#steadySinceMs, this.#state.clock.monotonicMs());
    return { heard: ordered(heard), warnings, maySpare: unheard.size + lostStores.length === 0 };
  }

  #missing(members: readonly Member[], unheard: ReadonlyMap<NodeName, string>): string[] {
    const { diskTrouble } = this.#state;
    if (diskTrouble) return [`${diskTrouble}, so it can't ask other nodes; samples may be missing. Try another node`];
    return members.flatMap(({ name, alone }) => {
      const reason = unheard.get(name);
      if (reason === undefined) return [];
      return [
        `no response from ${name} (${alone > 0 ? 'may have the only copy of some samples; ' : ''}${reason}); samples may be missing`,
      ];
    });
  }

  /** Whether it did not respond recently. A query that can leave it out does not wait long for it. */
  #isDoubted(name: NodeName): boolean {
    return (this.#doubtedUntilMs.get(name) ?? Number.NEGATIVE_INFINITY) > this.#state.clock.monotonicMs();
  }

  async #hear(member: Member, fromMs: number, toMs: number, deadlineMs: number, span?: Span): Promise<HeardNode> {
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
    if (!isReady) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its WAL`);
    return { marks: byWindow(marks.told(fromMs, toMs)), dropsCount };
  }

  async #ask<Reply>(
    name: NodeName,
    question: Question<MarksRequest, Reply>,
    request: MarksRequest,
    deadlineMs: number,
    span: Span | undefined,
  ): Promise<Reply> {
    const store = this.#state.clusterState.member(name)?.store;
    const answer = await this.#exchange.ask(name, question, request, deadlineMs, { span });
    if (answer.store === store && answer.topologyHash === this.#state.topology.hash) return answer.body;
    throw new TimbalaError('PEER_CHANGED', `the data directory or the cluster state of ${name} has changed`);
  }

  async #askMarks(
    member: Member,
    fromMs: number,
    toMs: number,
    deadlineMs: number,
    span: Span | undefined,
  ): Promise<HeardNode> {
    const { name } = member;
    const { name: self, topology } = this.#state;
    const told = this.#told.get(name);
    const known = layersIn(told, fromMs, toMs);
    const request = { fromMs, toMs, epoch: told?.epoch ?? 0, known };
    const { marks, emptiedCount } = formatsOf(member, self, this.#toldFormats).has('early')
      ? await this.#ask(name, countedMarksQuestion, request, deadlineMs, span)
      : { marks: await this.#ask(name, marksQuestion, request, deadlineMs, span), emptiedCount: undefined };
    const { isReplaying, dropsCount, epoch, unchanged, layers } = marks;
    if (isReplaying) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its WAL`);
    const byStart = byWindow(known);
    const kept = unchanged.map((windowStartMs) => byStart.get(windowStartMs)).filter((layer) => layer !== undefined);
    if (kept.length < unchanged.length) throw new TimbalaError('PEER_FAILED', `${name} sent an unexpected response`);
    const current = [...kept, ...layers.map(unpackLayer)];
    if (layers.length > 0 || (told && told.emptiedCount !== emptiedCount)) this.#changesCount++;
    const all = this.#withOthers(name, epoch, current, fromMs, toMs);
    this.#told.set(name, { epoch, topologyHash: topology.hash, dropsCount, emptiedCount, layers: all });
    return { marks: byWindow(current), dropsCount };
  }

  /** Windows outside the range stay as they are known. Those behind the newest are forgotten over time. */
  #withOthers(
    name: NodeName,
    epoch: number,
    current: readonly ToldLayer[],
    fromMs: number,
    toMs: number,
  ): Told['layers'] {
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
    return layers;
  }

  #tell({ fromMs, toMs, epoch, known }: MarksRequest): CountedReply {
    const { marks, isReady, dropsCount } = this.#state;
    const shapes = new Map(known.map(({ windowStartMs, shape }) => [windowStartMs, shape]));
    const isKnown = ({ windowStartMs, shape }: ToldLayer): boolean =>
      epoch === this.#state.epoch && shapes.get(windowStartMs) === shape;
    const layers = isReady ? marks.told(fromMs, toMs) : [];
    return {
      emptiedCount: marks.emptiedCount,
      marks: {
        isReplaying: !isReady,
        dropsCount,
        epoch: this.#state.epoch,
        unchanged: layers.filter(isKnown).map(({ windowStartMs }) => windowStartMs),
        layers: layers.filter((layer) => !isKnown(layer)).map(packLayer),
      },
    };
  }
}

/** Always the same order, because plans are remembered by it. */
function ordered(heard: ReadonlyMap<NodeName, HeardNode>): Map<NodeName, HeardNode> {
  return new Map([...heard].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function layersIn(told: Told | undefined, fromMs: number, toMs: number): ToldLayer[] {
  return [...(told?.layers.values() ?? [])].filter((layer) => isInRange(layer, fromMs, toMs));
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
