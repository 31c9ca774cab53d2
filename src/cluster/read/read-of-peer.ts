// A peer's share of a read, fetched frame by frame. If it fails, the plan becomes stale, and the next one leaves the peer out.
import { errorMessage, hasCode, reportIfBug, type Span, TimbalaError } from '../../base/index.ts';
import type { Timer } from '../../ports/index.ts';
import type { NodeName } from '../contracts.ts';
import type { Answer, Exchange, Question } from '../exchange.ts';
import { helloQuestion } from '../hello.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import { type PlannedRead, PlanStale, type RemoteRead } from './read-stream.ts';
import type { Share } from './shares.ts';
import {
  earlyReadQuestion,
  type OpenReadId,
  readEndQuestion,
  readMoreQuestion,
  type ReadPiece,
  readQuestion,
} from './serve.ts';

/** The peer has dropped a partition, changed its marks or ended the read meanwhile. The next plan takes that into account. */
const replannedCodes = ['PEER_DROPPED', 'PEER_MARKS_CHANGED', 'READ_CANCELLED'] as const;

export interface AskedOfPeer {
  readonly planned: PlannedRead;
  readonly share: Share;
  readonly wanted: Uint8Array;
  readonly span: Span | undefined;
}

export class ReadOfPeer implements RemoteRead {
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #timing: ClusterTiming;
  readonly #asked: AskedOfPeer;
  readonly #from: NodeName;
  readonly #signal: AbortSignal;
  /** Identifies the read at the peer, while it has more frames. */
  #read: OpenReadId | undefined;
  #number = 0;
  #isClosed = false;
  #isDone = false;

  constructor(state: NodeState, exchange: Exchange, timing: ClusterTiming, asked: AskedOfPeer, signal: AbortSignal) {
    this.#state = state;
    this.#exchange = exchange;
    this.#timing = timing;
    this.#asked = asked;
    this.#from = asked.share.from;
    this.#signal = signal;
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.#isDone) return undefined;
    try {
      const { read, frame, isLast } = await this.#ask();
      this.#isDone = isLast;
      this.#read = isLast ? undefined : read;
      if (this.#isClosed) this.#endThere();
      const { counters } = this.#asked.planned;
      counters.frames++;
      counters.bytes += frame.length;
      return frame;
    } catch (error) {
      reportIfBug(error);
      throw this.#signal.aborted ? new PlanStale() : this.#stale(error);
    }
  }

  async #ask(): Promise<ReadPiece> {
    if (this.#read) {
      return this.#checked(await this.#put(readMoreQuestion, { read: this.#read, number: ++this.#number }));
    }
    const { planned, share, wanted } = this.#asked;
    const dropsCount = planned.dropsCounts.get(this.#from) ?? 0;
    const read = { ...planned.selection, wanted, segments: share.segments, dropsCount };
    const assumed = planned.assumed?.get(this.#from);
    return this.#checked(
      await (assumed ? this.#put(earlyReadQuestion, { assumed, read }) : this.#put(readQuestion, read)),
    );
  }

  async #put<Request>(question: Question<Request, ReadPiece>, request: Request): Promise<Answer<ReadPiece>> {
    const { span } = this.#asked;
    const signal = this.#signal;
    const answer = this.#exchange.ask(this.#from, question, request, this.#timing.readDeadlineMs, { signal, span });
    let stopWatching: (() => void) | undefined;
    try {
      // If the peer is silent, the attempt fails, and its signal cancels the question.
      return await new Promise((resolve, reject) => {
        answer.then(resolve, reject);
        stopWatching = this.#watch(() => reject(new TimbalaError('PEER_SILENT', `${this.#from} has stopped sending`)));
      });
    } finally {
      stopWatching?.();
    }
  }

  /** Asks from time to time whether the peer responds at all, because a slow peer is not a dead one. */
  #watch(onSilent: () => void): () => void {
    const { readProbeAfterMs, askDeadlineMs } = this.#timing;
    let isOver = false;
    let timer: Timer | undefined;
    const probe = async (): Promise<void> => {
      try {
        await this.#exchange.ask(this.#from, helloQuestion, {}, askDeadlineMs);
        if (!isOver) probeLater();
      } catch (error) {
        reportIfBug(error);
        onSilent();
      }
    };
    const probeLater = (): void => {
      timer = this.#state.clock.setTimer(readProbeAfterMs, () => void probe());
    };
    probeLater();
    return () => {
      isOver = true;
      timer?.cancel();
    };
  }

  #checked({ topologyHash, store, body }: Answer<ReadPiece>): ReadPiece {
    const { planned } = this.#asked;
    const { clusterState, decisions } = this.#state;
    const isAsPlanned = topologyHash === planned.topologyHash && store === clusterState.member(this.#from)?.store;
    if (isAsPlanned && decisions.hasKeptSamples(planned.epochs.get(this.#from), body.read.epoch)) return body;
    throw new PlanStale();
  }

  /** Throws errors that the query itself caused: any node would answer with them. */
  #stale(error: unknown): PlanStale {
    if (error instanceof PlanStale) return error;
    if (hasCode(error, ...replannedCodes)) return new PlanStale();
    if (error instanceof TimbalaError && /^(?:READ|QUERY)_/.test(error.code)) throw error;
    return new PlanStale(this.#from, errorMessage(error), { cause: error });
  }

  close(): void {
    this.#isClosed = true;
    this.#endThere();
  }

  /** Without this the peer would notice it later. */
  #endThere(): void {
    const read = this.#read;
    this.#read = undefined;
    if (read) this.#exchange.ask(this.#from, readEndQuestion, read, this.#timing.askDeadlineMs).catch(reportIfBug);
  }
}
