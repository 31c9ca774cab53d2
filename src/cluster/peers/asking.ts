// The asking side of a connection: requests of this node, from the call until the answer, the failure or the cancellation. Each
// is settled once.
import { TimbalaError } from '../../base/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';
import { controlFrame, encodePeerFrame, peerFrameTypes } from '../../wire/index.ts';
import type { PeerFrame, ReceivedFrame } from '../contracts.ts';
import { type Outgoing, sizeOf } from './outbox.ts';
import { asTimbalaError, type Traffic } from './traffic.ts';

/** How often a request is sent if the other node answers PEER_DICTIONARY: its series may get new numbers repeatedly. */
const triesMax = 3;

interface Pending {
  readonly resolve: (frame: ReceivedFrame) => void;
  readonly reject: (error: TimbalaError) => void;
  readonly item: Outgoing;
  triesCount: number;
  /** Cancels the timers, and removes the listener from the caller's signal. */
  readonly release: () => void;
}

export interface AskingOptions {
  readonly clock: Clock;
  readonly traffic: Traffic;
  /** Name of the other node, for errors. */
  readonly peerName: () => string;
  /** Called when a request was not answered within its timeout. */
  readonly onUnanswered: (patienceMs: number) => void;
  /** Whether the other node has sent something recently. If it has, but returns no credit, it is busy and not down. */
  readonly isPeerAlive: () => boolean;
}

export class Asking {
  readonly #options: AskingOptions;
  readonly #pending = new Map<number, Pending>();
  #lastId = 0;

  constructor(options: AskingOptions) {
    this.#options = options;
  }

  get waitingCount(): number {
    return this.#pending.size;
  }

  /** Rejects with PEER_UNREACHABLE, PEER_TIMEOUT, PEER_BUSY, PEER_CANCELLED, or the failure that the other node returned. */
  request(frame: PeerFrame, patienceMs: number, signal: AbortSignal | undefined): Promise<ReceivedFrame> {
    const { clock, traffic, peerName } = this.#options;
    const { outbox, counters, limits } = traffic;
    if (signal?.aborted) return Promise.reject(cancelled(frame));
    const { queuedBytes } = outbox;
    if (queuedBytes > 0 && queuedBytes + sizeOf(frame) > limits.queuedBytesMax) {
      counters.requestsHeldBack++;
      return Promise.reject(new TimbalaError('PEER_BUSY', `${queuedBytes} bytes wait to be sent to ${peerName()}`));
    }
    const dueMs = clock.monotonicMs() + patienceMs;
    this.#lastId = (this.#lastId + 1) >>> 0;
    const id = this.#lastId;
    counters.requestsSent++;
    return new Promise((resolve, reject) => {
      const item: Outgoing = {
        type: peerFrameTypes.request,
        id,
        frame,
        patienceMs: () => Math.max(1, Math.ceil(dueMs - clock.monotonicMs())),
        isAbandoned: () => !this.#pending.has(id),
        fail: (error) => this.fail(id, asTimbalaError(error)),
      };
      const timers = [clock.setTimer(patienceMs, () => this.#timeOut(id, frame, patienceMs))];
      const cancel = (): void => {
        counters.requestsCancelled++;
        this.#withdraw(id, cancelled(frame));
      };
      signal?.addEventListener('abort', cancel, { once: true });
      const release = (): void => {
        for (const timer of timers) timer.cancel();
        signal?.removeEventListener('abort', cancel);
      };
      this.#pending.set(id, { resolve, reject, item, release, triesCount: 1 });
      outbox.add(item);
      if (limits.creditWaitMsMax !== undefined && outbox.has(item)) timers.push(this.#watchCredit(id, item));
    });
  }

  #watchCredit(id: number, item: Outgoing): Timer {
    const { clock, traffic, peerName, isPeerAlive } = this.#options;
    const waitMs = traffic.limits.creditWaitMsMax ?? 0;
    return clock.setTimer(waitMs, () => {
      // With credit left, it waits for definitions from this node's store, which says nothing about the peer.
      if (!traffic.outbox.has(item) || traffic.outbox.creditBytes > 0 || !isPeerAlive()) return;
      traffic.counters.requestsHeldBack++;
      this.#withdraw(
        id,
        new TimbalaError('PEER_BUSY', `${peerName()} accepted no more bytes for ${Math.round(waitMs)} ms`),
      );
    });
  }

  #timeOut(id: number, { kind }: PeerFrame, patienceMs: number): void {
    const { traffic, peerName } = this.#options;
    traffic.counters.requestsTimedOut++;
    this.#options.onUnanswered(patienceMs);
    const text = `${kind} to ${peerName()}: no response within ${Math.round(patienceMs)} ms`;
    this.#withdraw(id, new TimbalaError('PEER_TIMEOUT', text));
  }

  /**
   * Rejects a request for which the caller no longer waits. If it was not sent yet, it is dropped. Otherwise the other node gets
   * a cancel frame.
   */
  #withdraw(id: number, error: TimbalaError): void {
    const pending = this.#settle(id);
    if (!pending) return;
    const { outbox, window, write } = this.#options.traffic;
    if (!outbox.drop(pending.item)) {
      write(encodePeerFrame(controlFrame(peerFrameTypes.cancel, id, window.takeGrant()), []));
    }
    pending.reject(error);
  }

  answered(id: number, frame: ReceivedFrame): void {
    this.#settle(id)?.resolve(frame);
  }

  /**
   * Handles a failure that the other node returned. After PEER_DICTIONARY, the request is sent again with all definitions: the
   * other node has kept none of its samples.
   */
  refused(id: number, error: TimbalaError): void {
    const pending = this.#pending.get(id);
    const { outbox } = this.#options.traffic;
    if (pending?.item.frame.samples && error.code === 'PEER_DICTIONARY' && pending.triesCount < triesMax) {
      pending.triesCount++;
      if (pending.item.edition !== undefined) outbox.redefine(pending.item.edition);
      outbox.add(pending.item);
      return;
    }
    this.fail(id, error);
  }

  fail(id: number, error: TimbalaError): void {
    this.#settle(id)?.reject(error);
  }

  /** Rejects all requests, because the connection has ended. */
  end(error: TimbalaError): void {
    for (const id of this.#pending.keys()) this.fail(id, error);
  }

  #settle(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    pending?.release();
    this.#pending.delete(id);
    return pending;
  }
}

const cancelled = ({ kind }: PeerFrame): TimbalaError =>
  new TimbalaError('PEER_CANCELLED', `the response to this ${kind} is no longer needed`);
