// Takes one entry through the queue, round by round. Its position advances only when the receiver has answered for a whole round, or
// together with a gap. A round stays within one segment, so the queue drops all of it or nothing. A large pushed batch takes several
// rounds, and the position passes it with the last of them.
import { isDeepStrictEqual } from 'node:util';
import { errorText, hasCode, kib, mib, minuteMs, present, reportIfBug, secondMs } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import { type Hashes, type Log, sleep } from '../ports/index.ts';
import { relabelingOf } from '../relabel/index.ts';
import { isWanted, orderRuleOf, readersOf } from './batch-points.ts';
import { type EndpointPorts, type ReceiverFailure, WriteEndpoint } from './endpoint.ts';
import { type ForwardGap, type GapExtent, type GapReason, queuedBetween, type SampleTimes } from './gaps.ts';
import { LoopWatch } from './loop-watch.ts';
import { MetadataSender } from './metadata-sender.ts';
import { OrderCheck } from './order-check.ts';
import type { PointReader } from './point-reader.ts';
import type { PushedTimes } from './pushed-times.ts';
import type { BatchQueue } from './queue/batch-queue.ts';
import type { QueuedBatch } from './queue/records.ts';
import type { EntryCursor } from './queue/saved-state.ts';
import { RemoteReceiver, type RetriedFailure } from './receiver.ts';
import { newSampleCounts, type SampleCounts, SendRound } from './round.ts';
import { OutgoingCache } from './series-cache.ts';
import type { ForwardEntry } from './settings/index.ts';

/** A round may take this for each sample of `max_samples_per_send`, so it grows with that setting. */
const roundBytesPerSample = 4 * kib;
const roundBytesMin = 8 * mib;
/** A round's part of an entry's memory. The rest is for its cache. */
const roundFractionMax = 0.25;
const metadataFraction = 0.1;
/** How far old probes look beyond a round. Each target has had a scrape by then, and no receiver's head moves far ahead of the round. */
const probedAheadMs = 5 * minuteMs;
/** How much of the queue is read to find a probe. */
const probedBytesMax = 4 * mib;
/** How many parts of a pushed batch are searched for a probe. */
const probedPartsMax = 4;
/** A short failure, as during a restart of the receiver, needs no operator. */
const quietMs = 10 * secondMs;

export interface SenderContext {
  readonly ports: EndpointPorts & { readonly hashes: Hashes; readonly log: Log; readonly isMember: boolean };
  readonly queue: BatchQueue;
  readonly pushedTimes: PushedTimes;
  /** Saves the cursors. Never throws. */
  save(): void;
  noteGap(gap: Omit<ForwardGap, 'notedMs'>): void;
}

export interface EntryTerms {
  readonly entry: ForwardEntry;
  readonly externalLabels: Labels;
  readonly memoryBytes: number;
}

export interface EntryReport extends Readonly<Pick<EntryCursor, 'name' | 'tenant' | 'removedMs'>> {
  readonly pushed: boolean;
  readonly counts: SampleCounts;
  readonly retriesCount: number;
  /** For how long the oldest unsent batch has waited. */
  readonly delayMs: number;
  /** What has kept the last round from being larger or faster. */
  readonly bottleneck: 'retries' | 'memory' | 'request-size';
  /** How long ago the receiver has accepted a sample. Undefined if it has accepted none with the present settings. */
  readonly acceptedAgoMs: number | undefined;
  /** Only while they last. */
  readonly failure: RetriedFailure | undefined;
  readonly metadataFailure: ReceiverFailure | undefined;
  /** The latest. */
  readonly rejection: ReceiverFailure | undefined;
  /** While the receiver of a cluster's pushed samples refuses them out of order. */
  readonly orderRefusal: ReceiverFailure | undefined;
  readonly seemsLoop: boolean;
}

/** What is known about the receiver holds until the terms change. */
interface Destination extends EntryTerms {
  readonly receiver: RemoteReceiver;
  readonly metadata: MetadataSender;
  readonly orderCheck: OrderCheck | undefined;
}

/** An attempt is replaced whenever a round is given up, because the cache takes the samples of that round for sent. */
interface SendAttempt extends Destination {
  readonly cache: OutgoingCache;
  readonly round: SendRound;
  readonly isShortOfMemory: boolean;
  readonly stop: AbortController;
  /** The parts of the batch at the entry's position that the last round had no room for. */
  rest?: BatchParts | undefined;
}

interface BatchParts {
  readonly readers: Iterator<PointReader, void>;
  readonly next: IteratorResult<PointReader, void>;
}

export class EntrySender {
  readonly cursor: EntryCursor;
  readonly #context: SenderContext;
  readonly #counts = newSampleCounts();
  readonly #loopWatch: LoopWatch;
  #retriesCount = 0;
  #bottleneck: EntryReport['bottleneck'] = 'request-size';
  #failure: (RetriedFailure & { readonly sinceMs: number; readonly isLasting: boolean }) | undefined;
  #rejection: ReceiverFailure | undefined;
  /** Undefined while the entry is not in the configuration. */
  #destination: Destination | undefined;
  #attempt: SendAttempt | undefined;
  #sending: Promise<void> | undefined;

  constructor(cursor: EntryCursor, context: SenderContext) {
    this.cursor = cursor;
    this.#context = context;
    this.#loopWatch = new LoopWatch(context.ports.clock);
  }

  /** New terms apply to the backlog too. */
  follow(terms: EntryTerms | undefined): void {
    const plain = (each: EntryTerms | undefined) => [each?.entry, each?.externalLabels.pairs, each?.memoryBytes];
    if (isDeepStrictEqual(plain(terms), plain(this.#destination))) return;
    this.#destination = terms && this.#destinationOf(terms);
    this.#giveUpRound();
  }

  #destinationOf(terms: EntryTerms): Destination {
    const { entry, memoryBytes } = terms;
    const { ports } = this.#context;
    const endpoint = new WriteEndpoint(entry, ports);
    const orderCheck = ports.isMember && entry.pushed ? new OrderCheck(endpoint, ports.clock) : undefined;
    const receiver = new RemoteReceiver(entry, endpoint, ports.clock, {
      counts: this.#counts,
      onFailure: (failure) => this.#noteFailure(failure),
      onStored: (list, samples) => orderCheck?.noteStored(list, samples),
      onRejected: (failure, extent) => {
        this.#rejection = failure;
        this.noteGap('rejected', extent);
      },
    });
    const metadata = new MetadataSender(entry, endpoint, ports.clock, metadataFraction * memoryBytes);
    return { ...terms, receiver, metadata, orderCheck };
  }

  #giveUpRound(): void {
    this.#attempt?.stop.abort();
    this.#attempt = undefined;
  }

  noteGap(reason: GapReason, extent: GapExtent): void {
    this.#context.noteGap({ entry: this.cursor.name, reason, ...extent });
  }

  /** To be called when the queue may have dropped segments. The gap then shows at once, and not only when the receiver is back. */
  skipDropped(): void {
    if (this.#context.queue.hasDropped(this.cursor.position)) this.#skipSegment('full');
  }

  /** The times of the samples from its position to `end`, which the queue has reached at `endMs`. */
  unsentTimes(end: number, endMs: number): SampleTimes {
    const { position, reachedMs, pushed } = this.cursor;
    const usual = queuedBetween(reachedMs, endMs);
    return pushed ? this.#context.pushedTimes.between(position, end, usual) : usual;
  }

  #skipSegment(reason: GapReason): void {
    const { queue, ports } = this.#context;
    const { cursor } = this;
    const { start, firstMs = ports.clock.nowMs() } = queue.after(cursor.position);
    this.noteGap(reason, this.unsentTimes(start, firstMs));
    Object.assign(cursor, { position: start, roundEnd: start, reachedMs: firstMs });
    this.#giveUpRound();
  }

  /** Sends until the entry has caught up, unless it is sending already. Never rejects. */
  send(): Promise<void> {
    if (this.#isBehind) this.#sending ??= this.#catchUp();
    return this.#sending ?? Promise.resolve();
  }

  get #isBehind(): boolean {
    return this.#destination !== undefined && this.cursor.position < this.#context.queue.end;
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
      this.#noteFailure({ reason: errorText(error), response: '', blame: 'setup', areOthersAccepted: false });
    }
    this.#sending = undefined;
  }

  #newAttempt(destination: Destination): SendAttempt {
    const { entry, externalLabels, memoryBytes, metadata } = destination;
    const wantedBytes = Math.max(roundBytesMin, roundBytesPerSample * entry.queue_config.max_samples_per_send);
    const roundBytes = Math.min(wantedBytes, roundFractionMax * memoryBytes);
    const relabeling = relabelingOf(entry.write_relabel_configs, this.#context.ports.hashes);
    const cache = new OutgoingCache(externalLabels, relabeling, memoryBytes - roundBytes);
    const round = new SendRound(entry, cache, this.#counts, roundBytes, metadata.add);
    // Then even twice `max_samples_per_send` would not fit.
    const isShortOfMemory = 2 * roundBytes > roundFractionMax * memoryBytes;
    return { ...destination, cache, round, isShortOfMemory, stop: new AbortController() };
  }

  async #sendRound(): Promise<void> {
    this.skipDropped();
    if (!this.#isBehind) return;
    const attempt = (this.#attempt ??= this.#newAttempt(present(this.#destination, 'the terms of an entry')));
    const { cursor } = this;
    const { entry, receiver, metadata, round, stop } = attempt;
    const start = cursor.position;
    const { end, lastMs } = this.#fill(attempt);
    if (end === start && !attempt.rest) return this.#skipSegment('damaged');
    cursor.roundEnd = Math.max(cursor.roundEnd, end);
    this.#context.save();
    const isSent = await receiver.send(round, stop.signal, {
      next: () => this.#batchesFrom(end, lastMs),
      newestFirst: () => this.#newestBatchesFrom(end),
    });
    if (!isSent || cursor.position !== start) return;
    void metadata.sendIfDue(stop.signal);
    void attempt.orderCheck?.sendIfDue();
    this.#loopWatch.noteRound(round.points.length, round.latePoints.length);
    if (this.#failure) this.#bottleneck = 'retries';
    else this.#bottleneck = attempt.isShortOfMemory && round.hasAllBytes ? 'memory' : 'request-size';
    Object.assign(cursor, { position: end, reachedMs: lastMs });
    this.#context.save();
    if (this.#failure?.isLasting) this.#context.ports.log.info('forwarding-resumed', { entry: entry.name });
    this.#failure = undefined;
  }

  /** Returns the position after the round, and when its last batch was queued. */
  #fill(attempt: SendAttempt): { readonly end: number; readonly lastMs: number } {
    const { queue } = this.#context;
    const { cursor } = this;
    const { cache, round } = attempt;
    const isRepeated = cursor.roundEnd > cursor.position;
    const endMax = Math.min(queue.after(cursor.position).start, isRepeated ? cursor.roundEnd : Infinity);
    let end = cursor.position;
    let lastMs = cursor.reachedMs;
    let { rest } = attempt;
    attempt.rest = undefined;
    round.clear();
    for (let read; end < endMax && !round.isFull && (read = queue.read(end)); end = read.next, rest = undefined) {
      const { batch } = read;
      if (end === cursor.position) cursor.reachedMs = batch.queuedMs;
      lastMs = batch.queuedMs;
      attempt.rest = isWanted(batch, cursor) ? this.#addBatch(round, batch, rest) : undefined;
      if (attempt.rest) break;
    }
    cache.sweep(lastMs);
    return { end, lastMs };
  }

  /** Returns the parts that the round has no room for. */
  #addBatch(round: SendRound, batch: QueuedBatch, rest: BatchParts | undefined): BatchParts | undefined {
    const readers = rest?.readers ?? readersOf(batch, this.#context.ports.snappy);
    try {
      for (let next = rest?.next ?? readers.next(); !next.done; next = readers.next()) {
        if (round.isFull) return { readers, next };
        round.add(next.value, orderRuleOf(batch));
      }
    } catch (error) {
      // Storage has read the request. If it still cannot be read here, it must not stop the entry for ever.
      if (!batch.pushed || !hasCode(error, 'WIRE_CORRUPT')) throw error;
      this.noteGap('damaged', batch.pushed.times);
    }
    return undefined;
  }

  *#batchesFrom(start: number, startMs: number): Generator<PointReader> {
    const { queue } = this.#context;
    const endMax = start + probedBytesMax;
    for (let position = start, read; position < endMax && (read = queue.read(position)); position = read.next) {
      if (read.batch.queuedMs > startMs + probedAheadMs) return;
      if (isWanted(read.batch, this.cursor))
        yield* readersOf(read.batch, this.#context.ports.snappy).take(probedPartsMax);
    }
  }

  *#newestBatchesFrom(start: number): Generator<PointReader> {
    const { queue } = this.#context;
    for (const batch of queue.newestFirst(Math.max(start, queue.end - probedBytesMax)))
      if (isWanted(batch, this.cursor)) yield* readersOf(batch, this.#context.ports.snappy).take(probedPartsMax);
  }

  #noteFailure(failure: RetriedFailure): void {
    const { clock, log } = this.#context.ports;
    const { sinceMs = clock.monotonicMs(), isLasting: wasLasting } = this.#failure ?? {};
    const isLasting = clock.monotonicMs() - sinceMs >= quietMs;
    if (isLasting && !wasLasting) log.warn('forwarding-fails', { entry: this.cursor.name, reason: failure.reason });
    this.#retriesCount++;
    this.#failure = { ...failure, sinceMs, isLasting };
  }

  report(): EntryReport {
    const { queue, ports } = this.#context;
    const { name, tenant, pushed = false, removedMs, position, reachedMs } = this.cursor;
    const acceptedAgoMs = ports.clock.monotonicMs() - (this.#destination?.receiver.acceptedMs ?? -Infinity);
    return {
      name,
      tenant,
      pushed,
      removedMs,
      counts: this.#counts,
      retriesCount: this.#retriesCount,
      delayMs: position < queue.end ? Math.max(0, ports.clock.nowMs() - reachedMs) : 0,
      bottleneck: this.#bottleneck,
      acceptedAgoMs: acceptedAgoMs < Infinity ? acceptedAgoMs : undefined,
      failure: this.#failure,
      metadataFailure: this.#destination?.metadata.failure,
      rejection: this.#rejection,
      orderRefusal: this.#destination?.orderCheck?.refusal,
      seemsLoop: pushed && this.#loopWatch.seemsLoop,
    };
  }
}
