// The whole cluster as a Queryable, for one query. The main thread plans the read and forwards the answers of other
// nodes. The worker reads this node's share from its own reader, without encoding it.
import { errorMessage, hasCode, minuteMs, present, type RpcPeer, TimbalaError, utf8Text } from '../../base/index.ts';
import { compareUtf8, decodeLabels, Labels, type ReadSegment } from '../../model/index.ts';
import type { ReadEvent, ReadOptions, WantedOfShared } from '../../cluster/index.ts';
import {
  CountedControl,
  evaluateFragment,
  type GrowthKernel,
  type FragmentAnswer,
  type FragmentRequest,
  type LabelRequest,
  type QueryControl,
  type Queryable,
  type SelectedSeries,
  type Selection,
  type SelectRequest,
} from '../../promql/index.ts';
import { labelsBytesUsual, type Reader, type ReadSession } from '../../storage/index.ts';
import { AnswerUnion } from './answer-union.ts';
import { knownSeries } from './known-series.ts';
import type { ClusterReadHandlers } from './read-protocol.ts';
import { SegmentSession } from './segment-session.ts';
import { readTextFrame } from './text-frame.ts';
import { encodeWanted, type WantedLabels } from './wanted.ts';

/** Time limit of reads for queries without a limit of their own. */
const readTimeoutMs = 2 * minuteMs;

/** Collects the results of one attempt of a read. A new attempt begins with a new object. */
interface Gathering {
  /**
   * Reads this node's share of the plan, from one fixed state of the storage. Returns what to request from nodes that
   * share partitions with this one.
   */
  begin(session: ReadSession, planned: PlannedEvent, control: QueryControl): Promise<WantedOfShared | undefined>;
  add(source: string, frame: Uint8Array, control: QueryControl): void;
}

type PlannedEvent = Extract<ReadEvent, { kind: 'plan' }>;

type OwnTexts = (share: SegmentSession, control: QueryControl) => Promise<string[]>;

/** Ids of reads. They are unique on the channel of a worker. */
export class ReadIds {
  #next = 1;

  take(): number {
    return this.#next++;
  }
}

export interface ClusterSessionOptions {
  readonly reader: Reader;
  readonly main: RpcPeer<ClusterReadHandlers>;
  readonly readIds: ReadIds;
  readonly callId: number;
  readonly growthKernel?: GrowthKernel;
}

export class ClusterSession implements Queryable {
  readonly #options: ClusterSessionOptions;
  readonly #sessions = new Set<ReadSession>();
  /** The snapshot for each survey that reads share. It stays open until the query ends. */
  readonly #sessionsOfSurveys = new Map<number, ReadSession>();
  #surveyId: number | undefined;
  readonly #warnings = new Set<string>();
  readonly #lacks = new Set<string>();
  #isClosed = false;
  /** Set if the bucket has failed other nodes, which are now asked for what they have without it. */
  #ofOthersBucket: string | undefined;
  /** False if other nodes were read for the older half of a selected range. Usually they are read for the current window only. */
  isMostlyOwn = true;
  /** True if this holds for one of its reads (ReadEvent). */
  isOfMinority = false;

  constructor(options: ClusterSessionOptions) {
    this.#options = options;
  }

  warnings(): readonly string[] {
    return [...this.#warnings, ...this.lacks()];
  }

  /** Those of the warnings that tell of samples which a node has and can't read. With the others, samples only may be missing. */
  lacks(): readonly string[] {
    const own = [...[...this.#sessions].flatMap((session) => session.warnings()), ...this.#lacks];
    return this.#ofOthersBucket === undefined ? own : [this.#ofOthersBucket, ...own];
  }

  noteLack(warning: string): void {
    this.#lacks.add(warning);
  }

  /**
   * True if this node's share lacks damaged samples. Repeated queries then read from other nodes, which may have them.
   */
  leaveDamageToOthers(): boolean {
    const isDamaged = [...this.#sessions].some((session) => session.warnings().length > 0);
    if (isDamaged) this.#options.main.notify('suspectOwn', undefined);
    return isDamaged;
  }

  /** Frees this node's snapshots. Selected series can no longer be read, and running reads fail. */
  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions) session.close();
    this.#sessions.clear();
    if (this.#surveyId !== undefined) this.#options.main.notify('forgetSurvey', { surveyId: this.#surveyId });
  }

  /** Further reads share one survey of the marks, and so one snapshot of this node's storage, unless the cluster changes. */
  expectStretches(): void {
    this.#surveyId ??= this.#options.readIds.take();
  }

  async select(requests: readonly SelectRequest[], control: QueryControl): Promise<Selection[]> {
    if (requests.length === 0) return [];
    if (this.#ofOthersBucket === undefined) {
      const counted = new CountedControl(control);
      try {
        return await this.#select(requests, counted);
      } catch (error) {
        if (!hasCode(error, 'BUCKET_UNAVAILABLE')) throw error;
        counted.giveBack();
        this.#ofOthersBucket = `other nodes can't read the bucket; old samples may be missing (${errorMessage(error)})`;
      }
    }
    return this.#select(
      requests.map((request) => ({ ...request, mayLack: true })),
      control,
    );
  }

  async #select(requests: readonly SelectRequest[], control: QueryControl): Promise<Selection[]> {
    const sparingly = requests.map(({ rollups, sparing, ...request }) => ({
      ...request,
      spare: rollups && sparing && { windows: rollups, needed: sparing.needed },
    }));
    const wanted = encodeWanted({ kind: 'samples', requests: sparingly });
    const fromMs = Math.min(...requests.map(({ startMs }) => startMs));
    const toMs = Math.max(...requests.map(({ endMs }) => endMs));
    const { gathered, warnings } = await this.#read({ fromMs, toMs, wanted }, control, () => {
      const union = new AnswerUnion(requests.length);
      let own: readonly { readonly series: readonly SelectedSeries[] }[] = [];
      return {
        begin: async (session, planned, attempt) => {
          this.isMostlyOwn &&= planned.othersFromMs > (fromMs + toMs) / 2;
          if (planned.own.length > 0) own = await this.#shown(session, planned.own).select(requests, attempt);
          const series = own.map((selection) => selection.series);
          return new Map(
            planned.shared.map(({ from, segments }) => {
              const known = knownSeries(this.#options.reader, series, segments, () => attempt.check());
              for (const { length } of known) attempt.addBytes(length);
              return [from, encodeWanted({ kind: 'samples', requests, known })];
            }),
          );
        },
        add: (source, frame) => union.add(source, frame),
        finish: () =>
          requests.map(({ sparing }, request) => {
            const ofOwn = own[request]?.series ?? [];
            const series = union.series(request, ofOwn, sparing);
            // The series of this node were counted when they were found.
            control.addBytes(labelsBytesUsual * (series.length - ofOwn.length));
            return { series };
          }),
      };
    });
    this.#warn(warnings);
    return gathered.finish();
  }

  #shown(session: ReadSession, own: readonly ReadSegment[]): SegmentSession {
    return new SegmentSession(session, own, this.#options.reader);
  }

  #warn(warnings: readonly string[]): void {
    for (const warning of warnings) this.#warnings.add(warning);
  }

  /**
   * Lets each node, this one included, aggregate the partitions that it alone serves. Returns undefined if samples may
   * be missing: the caller then reads samples, and gets warnings. Throws the errors of the read, above all
   * READ_NOT_SHARED.
   */
  async fragments(
    { encoded, reach, format }: FragmentRequest,
    control: QueryControl,
  ): Promise<FragmentAnswer | undefined> {
    const { startMs, stepMs, stepsCount, beforeMs, afterMs } = reach;
    const lastMs = startMs + (stepsCount - 1) * stepMs;
    // Leaves half of the time for reading samples, in case this fails.
    const deadlineMs = (control.remainingMs?.() ?? readTimeoutMs) / 2;
    const selection = { fromMs: startMs - beforeMs, toMs: lastMs + afterMs, wanted: encoded };
    const { gathered, warnings } = await this.#read(
      selection,
      control,
      () => {
        const frames = new Map<string, Uint8Array>();
        let planned: PlannedEvent | undefined;
        return {
          begin: async (session, event, attempt) => {
            planned = event;
            if (event.own.length === 0) return undefined;
            const shown = this.#shown(session, event.own);
            // The samples of all nodes are counted later, when the fragments are combined.
            const options = { growthKernel: this.#options.growthKernel };
            frames.set('', await evaluateFragment(encoded, event.selection, shown, withoutSamples(attempt), options));
            return undefined;
          },
          add: (source, frame) => frames.set(source, frame),
          finish: () => ({ frames, planned: present(planned, 'a plan') }),
        };
      },
      { deadlineMs, alone: reach, format },
    );
    const { frames, planned } = gathered.finish();
    if (warnings.length > 0 || !planned.others.every((source) => frames.has(source))) return undefined;
    const { fromMs, toMs } = planned.selection;
    // A fixed order, because the result of a sum depends on the order of its terms.
    const inOrder = [...frames.keys()].sort().map((source) => present(frames.get(source), 'a frame'));
    return { fromMs, toMs, frames: inOrder };
  }

  /** `partitions`: as in the storage's reader. */
  async series(request: LabelRequest & { readonly partitions?: Uint8Array }, control: QueryControl): Promise<Labels[]> {
    const { partitions, ...asked } = request;
    const found = await this.#labels(
      { ...asked, of: 'series', name: '', limit: request.limit },
      control,
      () => new Map<string, Labels>(),
      {
        own: async (into, share, attempt) => {
          for (const labels of await share.series(request, attempt)) into.set(labels.key(), labels);
        },
        told: (into, text, attempt) => {
          const labels = decodeLabels(text);
          if (!into.has(labels.key())) attempt.addBytes(labelsBytesUsual);
          into.set(labels.key(), labels);
        },
      },
      partitions,
    );
    return [...found.values()].sort(Labels.compare);
  }

  /** The names of the owners of each series. */
  nodesOf(series: readonly Labels[]): Promise<readonly (readonly string[])[]> {
    const { main, reader } = this.#options;
    return main.call(
      'owners',
      series.map((labels) => reader.partitionOf(labels)),
    );
  }

  labelNames(request: LabelRequest, control: QueryControl): Promise<string[]> {
    const own: OwnTexts = (share, attempt) => share.labelNames(request, attempt);
    return this.#texts({ ...request, of: 'names', name: '', limit: request.limit }, control, own);
  }

  labelValues(name: string, request: LabelRequest, control: QueryControl): Promise<string[]> {
    const own: OwnTexts = (share, attempt) => share.labelValues(name, request, attempt);
    return this.#texts({ ...request, of: 'values', name, limit: request.limit }, control, own);
  }

  async #texts(request: WantedLabels, control: QueryControl, own: OwnTexts): Promise<string[]> {
    const found = await this.#labels(request, control, () => new Set<string>(), {
      own: async (into, share, attempt) => {
        for (const text of await own(share, attempt)) into.add(text);
      },
      told: (into, text) => into.add(utf8Text(text)),
    });
    return [...found].sort(compareUtf8);
  }

  /** Collects texts from this node's storage and from other nodes. */
  async #labels<Found>(
    request: WantedLabels,
    control: QueryControl,
    empty: () => Found,
    gather: {
      own(into: Found, share: SegmentSession, control: QueryControl): Promise<void>;
      told(into: Found, text: Uint8Array, control: QueryControl): void;
    },
    partitions?: Uint8Array,
  ): Promise<Found> {
    const { startMs, endMs } = request;
    const selection = { fromMs: startMs, toMs: endMs, wanted: encodeWanted({ kind: 'labels', request }) };
    const gathering = (): Gathering & { readonly found: Found } => {
      const into = empty();
      return {
        found: into,
        begin: async (session, { own }, attempt) => {
          if (own.length > 0) await gather.own(into, this.#shown(session, own), attempt);
          return undefined;
        },
        add: (_source, frame, attempt) => {
          for (const text of readTextFrame(frame)) gather.told(into, text, attempt);
        },
      };
    };
    const { gathered, warnings } = await this.#read(selection, control, gathering, { partitions });
    this.#warn(warnings);
    return gathered.found;
  }

  /** Runs one read of the cluster, with as many attempts as it needs. */
  async #read<G extends Gathering>(
    selection: { readonly fromMs: number; readonly toMs: number; readonly wanted: Uint8Array },
    control: QueryControl,
    gathering: () => G,
    options: Partial<Pick<ReadOptions, 'deadlineMs' | 'alone' | 'format' | 'partitions'>> = {},
  ): Promise<{ readonly gathered: G; readonly warnings: readonly string[] }> {
    const { main, readIds, callId } = this.#options;
    const readId = readIds.take();
    const { alone, format, partitions, deadlineMs = control.remainingMs?.() ?? readTimeoutMs } = options;
    let gathered: G | undefined;
    let session: ReadSession | undefined;
    // Counts the memory of one attempt, so that it can be freed before the next.
    const attempt = new CountedControl(control);
    let isOver = false;
    let wantedOfShared: WantedOfShared | undefined;
    try {
      const surveyId = this.#surveyId;
      let event = await main.call('open', {
        readId,
        callId,
        selection,
        deadlineMs,
        alone,
        format,
        partitions,
        surveyId,
      });
      for (;;) {
        control.check();
        if (event.kind === 'end') {
          isOver = true;
          this.isOfMinority ||= event.isOfMinority === true;
          return { gathered: present(gathered, 'an attempt'), warnings: event.warnings };
        }
        if (event.kind === 'frame') {
          attempt.addBytes(event.frame.length);
          // A node may send two shares. Each of them is a sorted list of its own.
          const source = event.isShared ? `${event.from}, shared` : event.from;
          present(gathered, 'an attempt').add(source, event.frame, attempt);
        } else {
          attempt.giveBack();
          this.#giveBack(session);
          session = this.#openSession(event);
          gathered = gathering();
          // The final event confirms the state that is read here. So this must be read before the next event is
          // requested.
          wantedOfShared = await gathered.begin(session, event, attempt);
        }
        event = await main.call('next', wantedOfShared ? { readId, wantedOfShared } : { readId });
        wantedOfShared = undefined;
      }
    } catch (error) {
      // The main thread has cancelled the read already.
      isOver ||= hasCode(error, 'RPC_CLOSED');
      this.#giveBack(session);
      throw error;
    } finally {
      if (!isOver) main.notify('cancel', { readId });
    }
  }

  #openSession({ surveyNumber }: PlannedEvent): ReadSession {
    if (this.#isClosed) throw new TimbalaError('QUERY_CANCELLED', 'the query has ended already');
    const shared = surveyNumber === undefined ? undefined : this.#sessionsOfSurveys.get(surveyNumber);
    const session = shared ?? this.#options.reader.openQuerySession();
    this.#sessions.add(session);
    if (surveyNumber !== undefined) this.#sessionsOfSurveys.set(surveyNumber, session);
    return session;
  }

  #giveBack(session: ReadSession | undefined): void {
    // Other reads may still use the snapshot of a shared survey.
    if (!session || this.#surveyId !== undefined) return;
    session.close();
    this.#sessions.delete(session);
  }
}

function withoutSamples(control: QueryControl): QueryControl {
  return { check: () => control.check(), addSamples: () => {}, addBytes: (count) => control.addBytes(count) };
}
