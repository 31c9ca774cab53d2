// Reads: first the dirty marks of every member, then a plan, and only then data. The order matters: data from before the marks
// may lack samples that a missing mark guarantees. All replies must belong to one topology. If the topology changes, a
// partition is dropped or a node fails in between, there is a new plan (read-stream.ts). The first plan may rest on
// recalled marks (survey.ts): members confirm them with their share of the read, or beside it if they have none.
import type { ReadSegment } from '../../model/index.ts';
import { errorMessage, hasCode, present, reportIfBug, type Span, TimbalaError } from '../../base/index.ts';
import type { StepReach } from '../../promql/index.ts';
import { type NodeName, type ReadSelection, type Scope, windowStartOf } from '../contracts.ts';
import { replicasCount } from '../decisions.ts';
import type { Exchange } from '../exchange.ts';
import { formatsOf, type ToldFormats } from '../formats.ts';
import type { AssumedMarks } from '../messages.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import type { Topology } from '../topology.ts';
import { type AgreedSurvey, AgreedSurveys, type AgreementRound } from './agreed-survey.ts';
import { AgreedPlans } from './plan-agreed.ts';
import { AloneMemory, mayBeServedAlone, planAlone, planWholeAlone } from './plan-alone.ts';
import { partitionsIn, without } from './bitmaps.ts';
import { noReads } from './counters.ts';
import { MarksExchange } from './marks-exchange.ts';
import type { PlanInput } from './plan-input.ts';
import { PlanMemory, planOneCopy, planRead, planWithin, type ReadPlan } from './plan.ts';
import { ReadOfPeer } from './read-of-peer.ts';
import {
  attemptsMax,
  ClusterReadStream,
  type PlannedRead,
  PlanStale,
  type ReadHost,
  type ReadStream,
  SourceSlow,
} from './read-stream.ts';
import { ReadServer } from './serve.ts';
import { SharedSurvey, type SurveyAttempt, surveyedMsMax } from './shared-survey.ts';
import { sharesOf } from './shares.ts';
import { Stragglers } from './stragglers.ts';
import { type Excluded, type Survey, Surveyor } from './survey.ts';

/** How many scopes one read moves to the front of the repair. */
const hurriedMax = 16;
/** How long reads avoid a node that failed, in multiples of the deadline of one frame. */
const suspicionFactor = 3;

export interface ClusterRead {
  /** Samples of all sources. The caller unites them. */
  readonly frames: readonly { readonly from: NodeName; readonly isShared: boolean; readonly frame: Uint8Array }[];
  /** What could not be reached; empty if the answer is complete. */
  readonly warnings: readonly string[];
  /** As in ReadEvent. */
  readonly isOfMinority?: true | undefined;
}

export interface ReadOptions {
  /** Limit for all attempts together. */
  readonly deadlineMs: number;
  /** Which nodes to read; by default as few as the marks allow. */
  readonly plan?: (input: PlanInput) => ReadPlan;
  /**
   * For aggregations, which must count no sample twice: steps that read this far. The read then covers the longest stretch that
   * single owners serve, each partition from one node. `open` or `next` throws READ_NOT_ALONE if that is not worthwhile.
   */
  readonly alone?: StepReach | undefined;
  /**
   * The read is this round of an agreement (plan-agreed.ts). `next` throws READ_AGREEMENT_LOST if it must
   * begin again, and READ_NOT_SHARED if a partition has no owner that answers.
   */
  readonly round?: AgreementRound | undefined;
  /** The same object for all its rounds. */
  readonly agreementOf?: object | undefined;
  /** The format of what is wanted, if not all versions read it. `open` throws READ_FORMAT_UNKNOWN unless all members do. */
  readonly format?: string | undefined;
  /** Only these partitions are read, a bit each; undefined: all. */
  readonly partitions?: Uint8Array | undefined;
  /** Only this partition is read, from one owner, and no other member is asked. So any of its samples may be missing. */
  readonly oneCopyOf?: number | undefined;
  /** Reads with the same object here share a survey of the marks (shared-survey.ts). Undefined: the read makes its own. */
  readonly surveyOf?: object | undefined;
  /** Of what the read is a part. */
  readonly span?: Span | undefined;
}

type Surveyed = Survey & Partial<AgreedSurvey> & Pick<PlannedRead, 'surveyNumber'>;

/** Results that were derived from the marks while the owners were those of one topology. */
class TopologyMemory {
  readonly topology: Topology;
  readonly plans = new PlanMemory();
  readonly alone = new AloneMemory();
  readonly agreed = new AgreedPlans();
  /** The partitions that the node owns. In a cluster of three, these are all. */
  ownedCount: number | undefined;

  constructor(topology: Topology) {
    this.topology = topology;
  }
}

export class ClusterReader {
  readonly counters = noReads();
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #timing: ClusterTiming;
  readonly #partitionsCount: number;
  readonly #hurry: (scope: Scope) => void;
  readonly #toldFormats: ToldFormats;
  readonly #marks: MarksExchange;
  readonly #surveyor: Surveyor;
  /** Members that are slow to send samples. They may still be quick to tell their marks, so they are only avoided. */
  readonly #stragglers: Stragglers;
  readonly #suspectUntilMs = new Map<NodeName, number>();
  readonly #sharedSurveys = new WeakMap<object, SharedSurvey>();
  readonly #agreedSurveys: AgreedSurveys;
  #remembered: TopologyMemory | undefined;
  #hurryDueMs = Number.NEGATIVE_INFINITY;

  constructor(
    state: NodeState,
    exchange: Exchange,
    timing: ClusterTiming,
    partitionsCount: number,
    toldFormats: ToldFormats,
    hurry: (scope: Scope) => void,
  ) {
    this.#toldFormats = toldFormats;
    this.#hurry = hurry;
    this.#state = state;
    this.#exchange = exchange;
    this.#timing = timing;
    this.#partitionsCount = partitionsCount;
    this.#marks = new MarksExchange(state, exchange, toldFormats);
    this.#surveyor = new Surveyor(state, this.#marks, timing);
    this.#agreedSurveys = new AgreedSurveys(state.decisions);
    this.#stragglers = new Stragglers(state.clock, timing);
    // Its constructor registers it for the questions of other nodes.
    void new ReadServer(state, exchange, timing, this.counters, {
      hasMarks: (assumed) => this.#marks.areOwnAs(assumed),
      read: (selection, segments, signal) => {
        const served = this.#lasting(this.#unexpired(segments));
        this.#hurryRepair(served);
        return state.store.read(selection, served, signal);
      },
    });
  }

  /** A read for a caller that reads this node's share from its storage itself. */
  open(selection: ReadSelection, options: ReadOptions): ReadStream {
    if (options.format !== undefined) this.#demandFormat(options.format);
    const { deadlineMs, round, partitions, span, plan = this.#planner(selection, options) } = options;
    const planHere = (input: PlanInput): ReadPlan => (partitions ? planWithin(plan(input), partitions) : plan(input));
    const survey = this.#surveyFor(selection, options);
    const host: ReadHost = {
      clock: this.#state.clock,
      plan: (excluded) => this.#plan(selection, () => survey(excluded), planHere, round),
      noteStale: (stale) => this.#noteStale(stale),
      confirm: (name, assumed) => this.#confirm(name, assumed, span),
      watch: (maySkip) => this.#stragglers.watch((name) => maySkip && this.#maySkip(name)),
      open: (planned, share, wanted, signal) =>
        new ReadOfPeer(this.#state, this.#exchange, this.#timing, { planned, share, wanted, span }, signal),
    };
    return new ClusterReadStream(host, deadlineMs);
  }

  /**
   * For backups: plans a read whose shares the caller asks for by itself, each partition from one node if the marks allow it. The
   * caller must check the topology and the counts of drops afterwards. `avoided` nodes are read only if the others do not suffice. Throws
   * READ_NOT_MEMBER and READ_UNSETTLED.
   */
  async planShares(
    fromMs: number,
    toMs: number,
    avoided: readonly NodeName[],
  ): Promise<PlannedRead & { readonly isAlone: boolean }> {
    let isAlone = false;
    const plan = (surveyed: PlanInput): ReadPlan => {
      const input = { ...surveyed, suspects: new Set([...surveyed.suspects, ...avoided]) };
      const alone = planWholeAlone(input, this.#memory.alone);
      isAlone = alone !== undefined;
      return alone ?? planRead(input, this.#memory.plans);
    };
    try {
      const survey = (): Promise<Survey> => this.#surveyor.survey(fromMs, toMs);
      return { ...(await this.#plan({ fromMs, toMs, wanted: new Uint8Array() }, survey, plan)), isAlone };
    } catch (error) {
      throw error instanceof PlanStale ? new TimbalaError('READ_UNSETTLED', 'the cluster has just changed') : error;
    }
  }

  /** The returned function makes or finds the survey for each attempt of one read. */
  #surveyFor(selection: ReadSelection, options: ReadOptions): (excluded: Excluded) => Promise<Surveyed> {
    const { round, agreementOf } = options;
    let attemptsCount = 0;
    return (excluded) => {
      const attempt = { isFirst: attemptsCount++ === 0, excluded, topologyHash: this.#state.topology.hash };
      const survey = (): Promise<Surveyed> => this.#survey(selection, options, attempt);
      if (!round) return survey();
      const withSuspects = async (): Promise<AgreedSurvey> => ({ ...(await survey()), suspects: this.#suspects() });
      return this.#agreedSurveys.get(present(agreementOf, 'an agreement'), round, attempt, withSuspects);
    };
  }

  async #survey(
    { fromMs, toMs }: ReadSelection,
    { surveyOf, oneCopyOf, span }: ReadOptions,
    attempt: SurveyAttempt,
  ): Promise<Surveyed> {
    const terms = { excluded: attempt.excluded, maySkip: (name: NodeName) => this.#maySkip(name), span };
    if (surveyOf) {
      const shared = this.#sharedSurveys.get(surveyOf) ?? new SharedSurvey();
      this.#sharedSurveys.set(surveyOf, shared);
      return shared.get(attempt, () => this.#surveyor.survey(-surveyedMsMax, surveyedMsMax, terms));
    }
    const recall = (): Survey | undefined =>
      oneCopyOf === undefined
        ? this.#surveyor.recall(fromMs, toMs)
        : this.#surveyor.recallOne(this.#state.topology.owners(oneCopyOf), this.#suspects());
    return (attempt.isFirst && recall()) || this.#surveyor.survey(fromMs, toMs, terms);
  }

  async #confirm(name: NodeName, assumed: AssumedMarks, span: Span | undefined): Promise<void> {
    const isConfirmed = await this.#marks
      .confirm(name, assumed, this.#timing.askDeadlineMs, span)
      .catch((error: unknown) => {
        reportIfBug(error);
        throw hasCode(error, 'PEER_CHANGED') ? new PlanStale() : new PlanStale(name, errorMessage(error));
      });
    if (!isConfirmed) throw new PlanStale();
  }

  #noteStale(stale: PlanStale): void {
    this.counters.stale++;
    this.#surveyor.unsettle();
    if (stale instanceof SourceSlow) this.counters.slowSources++;
    else if (stale.source !== undefined) {
      this.counters.failedSources++;
      this.suspect(stale.source);
    }
  }

  /** Whether all other stores together surely have, and can read, every acknowledged sample of this member. */
  #maySkip(name: NodeName): boolean {
    const { clusterState, decisions, name: self } = this.#state;
    const isOthersComplete = decisions.countedLostStores(clusterState).length === 0 && !this.#suspects().has(self);
    return isOthersComplete && clusterState.members.some((member) => member.name === name && member.alone === 0);
  }

  /** For a while reads avoid a node that failed or can't read all that it has, if others suffice. */
  suspect(name: NodeName): void {
    const suspicionMs = suspicionFactor * this.#timing.readDeadlineMs;
    this.#suspectUntilMs.set(name, this.#state.clock.monotonicMs() + suspicionMs);
  }

  /** Reads everything, the own share through the store. Errors as ReadStream.next. */
  async read(selection: ReadSelection, plan?: (input: PlanInput) => ReadPlan): Promise<ClusterRead> {
    const { name, store } = this.#state;
    const deadlineMs = attemptsMax * this.#timing.readDeadlineMs;
    const stream = this.open(selection, plan ? { deadlineMs, plan } : { deadlineMs });
    let frames: { from: NodeName; isShared: boolean; frame: Uint8Array }[] = [];
    try {
      for (;;) {
        const event = await stream.next();
        if (event.kind === 'end') return { frames, warnings: event.warnings, isOfMinority: event.isOfMinority };
        if (event.kind === 'frame') frames.push(event);
        else {
          frames = [];
          if (event.own.length === 0) continue;
          for await (const frame of store.read(event.selection, event.own))
            frames.push({ from: name, isShared: false, frame });
        }
      }
    } finally {
      stream.cancel();
    }
  }

  /** Throws READ_NOT_MEMBER, PlanStale. */
  async #plan(
    selection: ReadSelection,
    survey: () => Promise<Surveyed>,
    plan: (input: PlanInput) => ReadPlan,
    round?: AgreementRound,
  ): Promise<PlannedRead> {
    const { self, name, isReady, topology, clusterState, decisions } = this.#state;
    if (!isReady || (self?.state !== 'active' && self?.state !== 'leaving')) {
      throw new TimbalaError('READ_NOT_MEMBER', `${name} is not a member of the cluster now; try another node`);
    }
    this.counters.plans++;
    const { heard, warnings: missing, maySpare, hasSkipped, surveyNumber, assumed, suspects } = await survey();
    if (assumed) this.counters.early++;
    if (hasSkipped) this.counters.slowSources++;
    this.#demandTopology(topology.hash);
    const planned = plan({
      fromMs: selection.fromMs,
      toMs: selection.toMs,
      partitionsCount: this.#partitionsCount,
      heard: new Map([...heard].map(([member, { marks }]) => [member, marks])),
      owners: (partition) => topology.owners(partition),
      token: (member) => topology.token(member),
      rank: (member) => rankOf(member, name, clusterState.actives),
      maySpare,
      counters: this.counters,
      suspects: suspects ?? this.#suspects(),
      unsparable: new Set(clusterState.members.filter(({ alone }) => alone > 0).map((member) => member.name)),
    });
    const { sources, ownerlessCount } = planned;
    const warnings = [...missing];
    if (ownerlessCount > 0 && warnings.length === 0) warnings.push(`${ownerlessCount} partitions without any owner`);
    this.counters.sources += sources.size;
    if (warnings.length > 0) this.counters.warned++;
    const own = this.#unexpired(sources.get(name) ?? []);
    this.#hurryRepair(own);
    const dropsCounts = new Map([...heard].map(([member, { dropsCount }]) => [member, dropsCount]));
    return {
      selection: planned.selection ?? selection,
      own: round ? this.#lasting(own) : own,
      // In an agreement, no answer depends on what this node has.
      shares: sharesOf(sources, name, round ? [] : own, selection.toMs - selection.fromMs),
      dropsCounts,
      epochs: new Map([...heard].map(([member, { epoch }]) => [member, epoch])),
      compared: round && round !== 'aggregate' ? sources : undefined,
      assumed,
      maySpare,
      surveyNumber,
      topologyHash: topology.hash,
      warnings,
      isOfMinority:
        warnings.length > 0 && (ownerlessCount > 0 || !decisions.isMajority(heard.size, clusterState.members.length)),
      demandUnchanged: () => {
        this.#demandTopology(topology.hash);
        this.#demandKept(own, dropsCounts.get(name) ?? 0);
      },
      counters: this.counters,
    };
  }

  #suspects(): Set<NodeName> {
    const nowMs = this.#state.clock.monotonicMs();
    for (const [name, untilMs] of this.#suspectUntilMs) if (untilMs <= nowMs) this.#suspectUntilMs.delete(name);
    const { current } = this.#stragglers;
    return new Set([...this.#suspectUntilMs.keys(), ...(current === undefined ? [] : [current])]);
  }

  #planner(
    selection: ReadSelection,
    { alone, round, partitions, oneCopyOf }: ReadOptions,
  ): (input: PlanInput) => ReadPlan {
    if (round === 'compare') this.counters.agreements++;
    if (round === 'aggregate' && partitions) this.counters.disputed++;
    if (round) return (input) => this.#planRound(round, input);
    if (oneCopyOf !== undefined) return (input) => planOneCopy(input, oneCopyOf);
    if (!alone) return (input) => planRead(input, this.#memory.plans);
    if (!mayBeServedAlone(alone, this.#state.clock.nowMs()) || this.#ownsAll()) {
      throw new TimbalaError('READ_NOT_ALONE', 'the steps are too new, or all is here');
    }
    this.counters.shared++;
    return (input) => {
      try {
        return planAlone(input, selection, alone, this.#memory.alone);
      } catch (error) {
        this.counters.notShared++;
        throw error;
      }
    };
  }

  #planRound(round: AgreementRound, input: PlanInput): ReadPlan {
    const { agreed } = this.#memory;
    const plan = round === 'aggregate' ? agreed.aggregation(input) : agreed.comparison(input);
    if (plan.ownerlessCount > 0)
      throw new TimbalaError('READ_NOT_SHARED', 'some partitions have no owner that answers');
    return plan;
  }

  /** The share of all partitions that this node owns. Undefined if it has them all, or a member does not read agreements. */
  ownShare(): number | undefined {
    return this.#ownsAll() || !this.#isCommon('agreement') ? undefined : this.#ownedCount() / this.#partitionsCount;
  }

  #ownsAll(): boolean {
    return this.#ownedCount() === this.#partitionsCount;
  }

  #ownedCount(): number {
    const memory = this.#memory;
    const { topology, name } = this.#state;
    memory.ownedCount ??= Array.from({ length: this.#partitionsCount }, (_, partition) =>
      topology.owners(partition),
    ).filter((owners) => owners.includes(name)).length;
    return memory.ownedCount;
  }

  /** Plans for the current owners. */
  get #memory(): TopologyMemory {
    const { topology } = this.#state;
    if (!this.#remembered?.topology.hasOwnersOf(topology)) this.#remembered = new TopologyMemory(topology);
    return this.#remembered;
  }

  #isCommon(format: string): boolean {
    const { clusterState, name } = this.#state;
    return clusterState.members.every((member) => formatsOf(member, name, this.#toldFormats).has(format));
  }

  #demandFormat(format: string): void {
    if (this.#isCommon(format)) return;
    throw new TimbalaError(
      'READ_FORMAT_UNKNOWN',
      `a member runs an earlier version, which does not read the format ${format}`,
    );
  }

  #demandTopology(topologyHash: string): void {
    if (this.#state.topology.hash !== topologyHash) throw new PlanStale();
  }

  #demandKept(segments: readonly ReadSegment[], dropsCount: number): void {
    try {
      for (const { partitions } of segments) this.#state.refuseDropped(partitionsIn(partitions), dropsCount);
    } catch (error) {
      throw hasCode(error, 'PEER_DROPPED') ? new PlanStale() : error;
    }
  }

  /** Without windows that are past retention. */
  #unexpired(segments: readonly ReadSegment[]): ReadSegment[] {
    const { horizonMs } = this.#state;
    return segments
      .filter(({ toMs }) => toMs >= horizonMs)
      .map((segment) => ({ ...segment, fromMs: Math.max(segment.fromMs, horizonMs) }));
  }

  /** Without partitions that are being dropped. Their samples may go at any moment, so no digest may vouch for them. */
  #lasting(segments: ReadSegment[]): ReadSegment[] {
    const { dropping, decisions } = this.#state;
    if (!decisions.withholdsSamples(dropping.size > 0)) return segments;
    const dropped = Uint16Array.from(dropping);
    return segments.map((segment) => ({ ...segment, partitions: without(segment.partitions, dropped) }));
  }

  /**
   * Read repair: cells that were read here because of their marks are compared before other marks. The read itself copies
   * nothing.
   */
  #hurryRepair(segments: readonly ReadSegment[]): void {
    // The search may walk all partitions, so it is made only as often as repair looks at its result.
    const nowMs = this.#state.clock.monotonicMs();
    if (nowMs < this.#hurryDueMs) return;
    this.#hurryDueMs = nowMs + this.#timing.repairIntervalMs;
    let left = hurriedMax;
    // Open windows are not compared, and to find their few marks would walk all partitions.
    const openMs = windowStartOf(this.#state.clock.nowMs() - this.#timing.windowGraceMs);
    for (const { fromMs, toMs, partitions } of segments) {
      for (const { scope } of this.#state.marks.inRange(fromMs, Math.min(toMs, openMs - 1))) {
        if (((partitions[scope.partition >> 3] ?? 0) & (1 << (scope.partition & 7))) === 0) continue;
        this.#hurry(scope);
        if (--left === 0) return;
      }
    }
  }
}

/**
 * The reading node comes first. If every member has everything, one other suffices for a whole read. That is the next by name, so
 * that each member serves one other.
 */
function rankOf(name: NodeName, self: NodeName, actives: readonly { readonly name: NodeName }[]): number {
  if (name === self) return 0;
  const next =
    actives.length > replicasCount ? undefined : (actives.find((member) => member.name > self) ?? actives[0]);
  return name === next?.name ? 1 : 2;
}
