// Runs the reads of one query in its worker: pulls their events from the main thread, and keeps the snapshots of this node's storage. Each
// snapshot is taken after the survey on which its plan rests.
import { hasCode, minuteMs, present, type RpcPeer, TimbalaError } from '../../base/index.ts';
import type { ReadEvent, ReadSelection, WantedOfShared } from '../../cluster/index.ts';
import { CountedControl, type QueryControl } from '../../promql/index.ts';
import type { Reader, ReadSession } from '../../storage/index.ts';
import type { ClusterReadHandlers, ReadCall } from './read-protocol.ts';

/** Time limit of reads for queries without a limit of their own. */
const readTimeoutMs = 2 * minuteMs;

export const remainingMsOf = (control: QueryControl): number => control.remainingMs?.() ?? readTimeoutMs;

/** Collects the results of one attempt of a read. A new attempt begins with a new object. */
export interface Gathering {
  /**
   * Reads this node's share of the plan, from one fixed state of the storage. Returns what to request from nodes that
   * share partitions with this one.
   */
  begin(session: ReadSession, planned: PlannedEvent, control: QueryControl): Promise<WantedOfShared | undefined>;
  add(source: string, frame: Uint8Array, control: QueryControl): void;
}

type PlannedEvent = Extract<ReadEvent, { kind: 'plan' }>;

export type ReadTerms = Partial<Omit<ReadCall, 'readId' | 'callId' | 'selection'>>;

/** Makes this node's frame. The memory that it counts is released afterwards. */
export type FrameOfOwn = (session: ReadSession, planned: PlannedEvent, control: QueryControl) => Promise<Uint8Array>;

interface Frames {
  readonly planned: PlannedEvent;
  readonly own: Uint8Array | undefined;
  readonly others: ReadonlyMap<string, Uint8Array>;
  readonly warnings: readonly string[];
}

/** Ids of reads. They are unique on the channel of a worker. */
export class ReadIds {
  #next = 1;

  take(): number {
    return this.#next++;
  }
}

export interface QueryReadsOptions {
  readonly reader: Reader;
  readonly main: RpcPeer<ClusterReadHandlers>;
  readonly readIds: ReadIds;
  readonly callId: number;
  /** As in ReadOptions, for all reads. */
  readonly oneCopyOf?: number | undefined;
  /** Called when the query has waited for the main thread or for other nodes, before it goes on. */
  readonly onResume?: () => void;
}

export class QueryReads {
  /** True if this holds for one of the reads (ReadEvent). */
  isOfMinority = false;
  readonly #options: QueryReadsOptions;
  readonly #sessions = new Set<ReadSession>();
  /** The snapshot for each survey that reads share. It stays open until the query ends. */
  readonly #sessionsOfSurveys = new Map<number, ReadSession>();
  readonly #surveyIds: number[] = [];
  #sharedSurveyId: number | undefined;
  #isClosed = false;

  constructor(options: QueryReadsOptions) {
    this.#options = options;
  }

  /** What this node's storage could not read. */
  ownWarnings(): string[] {
    return [...new Set(this.#sessions.values().flatMap((session) => session.warnings()))];
  }

  /** The main thread keeps the survey until the query ends. */
  newSurveyId(): number {
    const surveyId = this.#options.readIds.take();
    this.#surveyIds.push(surveyId);
    return surveyId;
  }

  /** Further reads share one survey. */
  shareSurvey(): void {
    this.#sharedSurveyId ??= this.newSurveyId();
  }

  close(): void {
    this.#isClosed = true;
    for (const session of this.#sessions) session.close();
    this.#sessions.clear();
    for (const surveyId of this.#surveyIds.splice(0)) this.#options.main.notify('forgetSurvey', { surveyId });
  }

  /** Runs a read that each node answers with one frame at most. */
  async frames(selection: ReadSelection, terms: ReadTerms, control: QueryControl, ofOwn: FrameOfOwn): Promise<Frames> {
    const { gathered, warnings } = await this.read(selection, terms, control, () => {
      const others = new Map<string, Uint8Array>();
      let planned: PlannedEvent | undefined;
      let own: Uint8Array | undefined;
      return {
        begin: async (session, event, attempt) => {
          planned = event;
          const counted = new CountedControl(attempt);
          if (event.own.length > 0) own = await ofOwn(session, event, counted).finally(() => counted.giveBack());
          attempt.addBytes(own?.length ?? 0);
          return undefined;
        },
        add: (source, frame) => others.set(source, frame),
        finish: () => ({ planned: present(planned, 'a plan'), own, others }),
      };
    });
    return { ...gathered.finish(), warnings };
  }

  /** Runs one read of the cluster, with as many attempts as it needs. */
  async read<G extends Gathering>(
    selection: ReadSelection,
    terms: ReadTerms,
    control: QueryControl,
    gathering: () => G,
  ): Promise<{ readonly gathered: G; readonly warnings: readonly string[] }> {
    const { main, readIds, callId, oneCopyOf, onResume } = this.#options;
    const readId = readIds.take();
    const usual = { deadlineMs: remainingMsOf(control), surveyId: this.#sharedSurveyId, oneCopyOf };
    let gathered: G | undefined;
    let session: ReadSession | undefined;
    // Counts the memory of one attempt, so that it can be freed before the next.
    const attempt = new CountedControl(control);
    let isOver = false;
    let wantedOfShared: WantedOfShared | undefined;
    try {
      let event = await main.call('open', { ...usual, ...terms, readId, callId, selection });
      for (;;) {
        onResume?.();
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
      attempt.giveBack();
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
    if (!session || this.#sharedSurveyId !== undefined) return;
    session.close();
    this.#sessions.delete(session);
  }
}
