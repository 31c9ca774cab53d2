// Takes one entry through the queue, round by round. Its position advances only when the receiver has answered for a whole round, or
// together with a gap. A round stays within one segment, so the queue drops all of it or nothing.
import { isDeepStrictEqual } from 'node:util';
import { errorText, hourMs, mib, minuteMs, present, reportIfBug, secondMs } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import { type Hashes, type Log, sleep } from '../ports/index.ts';
import { relabelingOf } from '../relabel/index.ts';
import type { ClientPorts } from '../targets/client/index.ts';
import { unpackRequest } from '../wire/index.ts';
import { type GapReason, queuedBetween, type SampleTimes } from './gaps.ts';
import type { BatchQueue } from './queue/batch-queue.ts';
import type { EntryCursor } from './queue/saved-state.ts';
import { type ReceiverFailure, RemoteReceiver } from './receiver.ts';
import { newSampleCounts, type SampleCounts, SendRound } from './round.ts';
import { OutgoingCache } from './series-cache.ts';
import type { ForwardEntry } from './settings/index.ts';

const roundBytesMax = 8 * mib;
/** Of an entry's memory. The rest is for its cache. */
const roundShareMax = 0.25;
/** A short failure, as during a restart of the receiver, needs no operator. */
const quietMs = 10 * secondMs;

export interface SenderContext {
  readonly ports: ClientPorts & { readonly hashes: Hashes; readonly log: Log };
  readonly queue: BatchQueue;
  /** Saves the cursors. Never throws. */
  save(): void;
  noteGap(entry: string, reason: GapReason, times: SampleTimes): void;
}

export interface EntryTerms {
  readonly entry: ForwardEntry;
  readonly externalLabels: Labels;
  readonly memoryBytes: number;
}

export interface EntryReport extends Readonly<Pick<EntryCursor, 'name' | 'tenant' | 'removedMs'>> {
  readonly counts: SampleCounts;
  readonly retriesCount: number;
  /** For how long the oldest unsent batch has waited. */
  readonly delayMs: number;
  /** Only while it lasts. */
  readonly failure: ReceiverFailure | undefined;
  /** The latest. */
  readonly rejection: ReceiverFailure | undefined;
}

/** It is replaced whenever a round is given up, because the cache takes the samples of that round for sent. */
interface SendAttempt extends EntryTerms {
  readonly cache: OutgoingCache;
  readonly receiver: RemoteReceiver;
  readonly round: SendRound;
  readonly stop: AbortController;
}

export class EntrySender {
  readonly cursor: EntryCursor;
  readonly #context: SenderContext;
  readonly #counts = newSampleCounts();
  #retriesCount = 0;
  #failure: (ReceiverFailure & { readonly sinceMs: number; readonly isLasting: boolean }) | undefined;
  #rejection: ReceiverFailure | undefined;
  /** Undefined while the entry is not in the configuration. */
  #terms: EntryTerms | undefined;
  #attempt: SendAttempt | undefined;
  #sending: Promise<void> | undefined;

  constructor(cursor: EntryCursor, context: SenderContext) {
    this.cursor = cursor;
    this.#context = context;
  }

  /** New terms apply to the backlog too. */
  follow(terms: EntryTerms | undefined): void {
    const plain = (each: EntryTerms | undefined) => [each?.entry, each?.externalLabels.pairs, each?.memoryBytes];
    if (isDeepStrictEqual(plain(terms), plain(this.#terms))) return;
    this.#terms = terms;
    this.#giveUpRound();
  }

  #giveUpRound(): void {
    this.#attempt?.stop.abort();
    this.#attempt = undefined;
  }

  noteGap(reason: GapReason, times: SampleTimes): void {
    this.#context.noteGap(this.cursor.name, reason, times);
  }

  /** To be called when the queue may have dropped segments. The gap then shows at once, and not only when the receiver is back. */
  skipDropped(): void {
    if (this.cursor.position < this.#context.queue.start) this.#skipSegment('full');
  }

  #skipSegment(reason: GapReason): void {
    const [{ queue, ports }, { cursor }] = [this.#context, this];
    const { start, firstMs = ports.clock.nowMs() } = queue.after(cursor.position);
    this.noteGap(reason, queuedBetween(cursor.reachedMs, firstMs));
    Object.assign(cursor, { position: start, roundEnd: start, reachedMs: firstMs });
    this.#giveUpRound();
  }

  /** Sends until the entry has caught up, unless it is sending already. Never rejects. */
  send(): Promise<void> {
    if (this.#isBehind) this.#sending ??= this.#catchUp();
    return this.#sending ?? Promise.resolve();
  }

  get #isBehind(): boolean {
    return this.#terms !== undefined && this.cursor.position < this.#context.queue.end;
  }

  /** Nothing is awaited between its last look at the queue and its end, or a batch that arrived in between would have to wait. */
  async #catchUp(): Promise<void> {
    try {
      while (this.#isBehind) {
        await this.#sendRound();
        // A round may send nothing at all, and the other entries need this thread too.
        await sleep(this.#context.ports.clock, 0);
      }
    } catch (error) {
      reportIfBug(error);
      this.#giveUpRound();
      this.#noteFailure({ reason: errorText(error), response: '' });
    }
    this.#sending = undefined;
  }

  #newAttempt(terms: EntryTerms): SendAttempt {
    const [{ entry, externalLabels, memoryBytes }, { ports }] = [terms, this.#context];
    const roundBytes = Math.min(roundBytesMax, roundShareMax * memoryBytes);
    const relabeling = relabelingOf(entry.write_relabel_configs, ports.hashes);
    const cache = new OutgoingCache(externalLabels, relabeling, memoryBytes - roundBytes);
    const round = new SendRound(entry, cache, this.#counts, roundBytes);
    const receiver = new RemoteReceiver(entry, round, ports, {
      counts: this.#counts,
      onFailure: (failure) => this.#noteFailure(failure),
      onRejected: (failure, times) => {
        this.#rejection = failure;
        this.noteGap('rejected', times);
      },
    });
    return { ...terms, cache, receiver, round, stop: new AbortController() };
  }

  async #sendRound(): Promise<void> {
    const attempt = (this.#attempt ??= this.#newAttempt(present(this.#terms, 'the terms of an entry')));
    const [{ cursor }, { entry, receiver, stop }] = [this, attempt];
    const start = cursor.position;
    const { end, lastMs } = this.#fill(attempt);
    if (end === start) return this.#skipSegment('damaged');
    cursor.roundEnd = Math.max(cursor.roundEnd, end);
    this.#context.save();
    if (!(await receiver.send(stop.signal)) || cursor.position !== start) return;
    Object.assign(cursor, { position: end, reachedMs: lastMs });
    this.#context.save();
    if (this.#failure?.isLasting) this.#context.ports.log.info('forwarding-resumed', { entry: entry.name });
    this.#failure = undefined;
  }

  /** Returns the position after the round, and when its last batch was queued. */
  #fill({ entry, cache, round }: SendAttempt): { readonly end: number; readonly lastMs: number } {
    const [{ queue }, { cursor }] = [this.#context, this];
    const isRepeated = cursor.roundEnd > cursor.position;
    const endMax = Math.min(queue.after(cursor.position).start, isRepeated ? cursor.roundEnd : Infinity);
    let [end, lastMs] = [cursor.position, cursor.reachedMs];
    round.clear();
    for (let read; end < endMax && !round.isFull && (read = queue.read(end)); end = read.next) {
      const { tenant, isOfRules, queuedMs, packed } = read.batch;
      if (end === cursor.position) cursor.reachedMs = queuedMs;
      lastMs = queuedMs;
      if (tenant !== entry.tenant) continue;
      const late = round.add(unpackRequest(packed), { fromMs: queuedMs - hourMs, toMs: queuedMs + 10 * minuteMs });
      // A target with odd timestamps has them in every scrape, so its gap would never end.
      if (late && isOfRules) this.noteGap('late', late);
    }
    cache.sweep(lastMs);
    return { end, lastMs };
  }

  #noteFailure(failure: ReceiverFailure): void {
    const { clock, log } = this.#context.ports;
    const { sinceMs = clock.monotonicMs(), isLasting: wasLasting } = this.#failure ?? {};
    const isLasting = clock.monotonicMs() - sinceMs >= quietMs;
    if (isLasting && !wasLasting) log.warn('forwarding-fails', { entry: this.cursor.name, reason: failure.reason });
    this.#retriesCount++;
    this.#failure = { ...failure, sinceMs, isLasting };
  }

  report(): EntryReport {
    const [{ queue, ports }, { name, tenant, removedMs, position, reachedMs }] = [this.#context, this.cursor];
    return {
      name,
      tenant,
      removedMs,
      counts: this.#counts,
      retriesCount: this.#retriesCount,
      delayMs: position < queue.end ? Math.max(0, ports.clock.nowMs() - reachedMs) : 0,
      failure: this.#failure,
      rejection: this.#rejection,
    };
  }
}
