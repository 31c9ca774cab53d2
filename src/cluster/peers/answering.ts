// The answering side of a connection: requests of the other node, from their arrival until the answer is sent. Their number and
// size are limited, and work stops if the other node no longer waits for it.
import { discard, errorMessage, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import {
  controlFrame,
  encodePeerFailure,
  encodePeerFrame,
  peerFrameTypes,
  type PeerFrameHeader,
} from '../../wire/index.ts';
import type { PeerFrame, PeerWork, ReceivedFrame } from '../contracts.ts';
import { messageKinds } from './classes.ts';
import type { Outgoing } from './outbox.ts';
import { failureOf, isSmall, type Traffic } from './traffic.ts';

export interface AnsweringOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly traffic: Traffic;
  readonly peerName: () => string;
  readonly onRequest: (frame: ReceivedFrame, work: PeerWork) => Promise<PeerFrame>;
  /** Called when messages were processed, so that credit may be due. */
  readonly onFreed: () => void;
  /** Called when a request has failed with PEER_DICTIONARY: the definitions of its edition are no longer valid. */
  readonly onVoid: (edition: number) => void;
}

/** A request of the other node, until it is answered. */
class Work implements PeerWork {
  readonly dueMs: number;
  readonly id: number;
  /** The edition of the series dictionary for its samples; undefined if it has none. */
  readonly edition: number | undefined;
  isAbandoned = false;
  /** An answer that needs credit, and may wait for it in the outbox. */
  answer: Outgoing | undefined;
  readonly #clock: Clock;
  readonly #onAbandoned: (work: Work) => void;
  /** Bytes of the receive window that the request still takes. */
  #heldBytes: number;
  /** Created when `signal` is first read: most handlers are fast, and do not need it. */
  #controller: AbortController | undefined;
  #timer: Timer | undefined;

  constructor(
    clock: Clock,
    { id, patienceMs }: PeerFrameHeader,
    heldBytes: number,
    edition: number | undefined,
    onAbandoned: (work: Work) => void,
  ) {
    this.#clock = clock;
    this.edition = edition;
    this.id = id;
    this.#heldBytes = heldBytes;
    this.#onAbandoned = onAbandoned;
    this.dueMs = clock.monotonicMs() + patienceMs;
  }

  get isLate(): boolean {
    return this.#clock.monotonicMs() >= this.dueMs;
  }

  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController();
      if (this.isAbandoned) this.#controller.abort();
      else
        this.#timer = this.#clock.setTimer(Math.max(0, this.dueMs - this.#clock.monotonicMs()), () => this.abandon());
    }
    return this.#controller.signal;
  }

  abandon(): void {
    this.isAbandoned = true;
    this.#timer?.cancel();
    this.#controller?.abort();
    this.#onAbandoned(this);
  }

  /** Returns the bytes to free in the receive window; 0 if that has been done. */
  takeHeldBytes(): number {
    const bytes = this.#heldBytes;
    this.#heldBytes = 0;
    return bytes;
  }

  end(): void {
    this.#timer?.cancel();
  }
}

export class Answering {
  readonly #options: AnsweringOptions;
  /** Requests by id, from arrival until the answer is written to the stream. */
  readonly #inHand = new Map<number, Work>();
  /** Requests that have not begun, because too many are in progress, or too many answers wait for credit. */
  readonly #waiting: { readonly work: Work; readonly frame: ReceivedFrame }[] = [];
  /** Requests that the handler is working on, and that count against the limit. */
  readonly #working = new Set<Work>();
  #isEnded = false;

  constructor(options: AnsweringOptions) {
    this.#options = options;
  }

  /**
   * Takes a request that has arrived. `edition` belongs to its samples, and is undefined if it has none. The caller calls
   * `deliver` when the series of the samples are known, or `refuse` with the error if they are not. Throws PEER_FRAME_CORRUPT if
   * another request in progress has the same id.
   */
  arrive(
    header: PeerFrameHeader,
    heldBytes: number,
    edition: number | undefined,
  ): { readonly deliver: (frame: ReceivedFrame) => void; readonly refuse: (error: unknown) => void } {
    const { clock, traffic } = this.#options;
    traffic.counters.requestsReceived++;
    if (this.#inHand.has(header.id)) {
      throw new TimbalaError('PEER_FRAME_CORRUPT', `request ${header.id} came twice`);
    }
    const work = new Work(clock, header, heldBytes, edition, (abandoned) => this.#dropAnswer(abandoned));
    const isRefused = this.#inHand.size >= traffic.limits.requestsMax;
    if (!isRefused) this.#inHand.set(work.id, work);
    return {
      deliver: (frame) => {
        if (!isRefused) this.#waiting.push({ work, frame });
        else this.#refuse(work);
        this.begin();
        if (this.#waiting.length > 0) traffic.counters.requestsDelayed++;
      },
      refuse: (error) => this.#fail(work, error),
    };
  }

  #refuse(work: Work): void {
    const { counters, limits } = this.#options.traffic;
    counters.requestsRefused++;
    this.#fail(work, new TimbalaError('PEER_BUSY', `${limits.requestsMax} requests are already running`));
  }

  /** Begins waiting requests as far as the limits allow. Must be called whenever answers have left the outbox. */
  begin(): void {
    const { outbox, limits, counters } = this.#options.traffic;
    if (limits.ignoresLateWork && this.#working.size >= limits.workMax) {
      for (const work of this.#working) if (work.isLate) this.#working.delete(work);
    }
    while (!this.#isEnded && this.#working.size < limits.workMax && outbox.queuedBytes < limits.answersBytesMax) {
      const next = this.#waiting.shift();
      if (!next) return;
      const { work, frame } = next;
      if (work.isAbandoned) {
        this.#giveUp(work);
      } else if (work.isLate) {
        counters.requestsLate++;
        this.#fail(work, new TimbalaError('PEER_TIMEOUT', 'the request waited longer than its timeout'));
      } else {
        void this.#answer(work, frame);
      }
    }
  }

  /** The other node no longer waits for this answer. */
  cancel(id: number): void {
    this.#inHand.get(id)?.abandon(); // missing if the answer was already written
  }

  /**
   * Drops the answer if it waits for credit. A request that has not begun is dropped when its turn comes, and an answer that is
   * still being made, when it is ready.
   */
  #dropAnswer(work: Work): void {
    if (this.#isEnded || !work.answer || !this.#options.traffic.outbox.drop(work.answer)) return;
    this.#giveUp(work);
    this.begin();
  }

  /** The connection has ended, so no answer is needed. */
  end(): void {
    this.#isEnded = true;
    for (const work of this.#inHand.values()) work.abandon();
    this.#inHand.clear();
    this.#waiting.length = 0;
  }

  async #answer(work: Work, request: ReceivedFrame): Promise<void> {
    this.#working.add(work);
    try {
      const frame = await this.#options.onRequest(request, work);
      if (this.#isEnded) return;
      if (work.isAbandoned) this.#giveUp(work);
      else this.#send(work, frame);
    } catch (error) {
      reportIfBug(error);
      this.#fail(work, error);
    }
    // The handler has finished with the samples, so their memory is freed at once.
    if (request.samples) discard(request.samples.bytes);
    this.#working.delete(work);
    this.begin();
  }

  #send(work: Work, frame: PeerFrame): void {
    const { outbox, window, write } = this.#options.traffic;
    window.free(work.takeHeldBytes());
    if (isSmall(frame.samples !== undefined, frame.body)) {
      this.#finish(work);
      const kind = messageKinds.indexOf(frame.kind);
      const header = { ...controlFrame(peerFrameTypes.answer, work.id, window.takeGrant()), kind };
      write(encodePeerFrame(header, [frame.body]));
      return;
    }
    work.answer = {
      type: peerFrameTypes.answer,
      id: work.id,
      frame,
      patienceMs: () => 0,
      isAbandoned: () => work.isAbandoned || work.isLate,
      onTaken: () => this.#finish(work),
      fail: (error) => this.#sendFailure(work, error),
    };
    outbox.add(work.answer);
    this.#options.onFreed();
  }

  #fail(work: Work, error: unknown): void {
    if (this.#isEnded) return;
    this.#options.traffic.window.free(work.takeHeldBytes());
    this.#sendFailure(work, error);
  }

  #sendFailure(work: Work, error: unknown): void {
    reportIfBug(error);
    const { traffic, log, peerName, onVoid } = this.#options;
    const failure = failureOf(error);
    if (failure.code === 'PEER_FAILED') {
      log.error('peer-request-failed', { node: peerName(), error: errorMessage(error) });
    }
    this.#finish(work);
    traffic.counters.failuresSent++;
    const header = controlFrame(peerFrameTypes.failure, work.id, traffic.window.takeGrant());
    traffic.write(encodePeerFrame(header, [encodePeerFailure(failure)]));
    if (failure.code === 'PEER_DICTIONARY' && work.edition !== undefined) onVoid(work.edition);
  }

  /** No answer is needed: only the credit is returned. */
  #giveUp(work: Work): void {
    const { traffic, onFreed } = this.#options;
    traffic.counters.requestsAbandoned++;
    traffic.window.free(work.takeHeldBytes());
    this.#finish(work);
    onFreed();
  }

  #finish(work: Work): void {
    work.end();
    // A refused request was never in the map, and another one may have its id by now.
    if (this.#inHand.get(work.id) === work) this.#inHand.delete(work.id);
  }
}
