// Forwards the batches of one node to the receivers of its entries (decision 0056). All entries share one queue, and none waits for
// another. Every sample that it is given is accepted by the receiver, or counted, or lies in a gap.
import { discardIfLarge, errorMessage, hourMs, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import { type Disk, onNextTick, type Timer, waitAtMost } from '../ports/index.ts';
import { packRequest } from '../wire/index.ts';
import { type EntryReport, EntrySender, type SenderContext } from './entry-sender.ts';
import { type ForwardGap, type GapExtent, GapList, queuedBetween, type SampleTimes, spanning } from './gaps.ts';
import { type HeardDebt, type MemberDebt, MemberDebts, type MemberStore } from './member-debts.ts';
import { PushedTimes } from './pushed-times.ts';
import { BatchQueue } from './queue/batch-queue.ts';
import { queueDirectory } from './queue/files.ts';
import { type PushedRequest, type QueuedBatch, queuedTenantsOf } from './queue/records.ts';
import { SavedState } from './queue/saved-state.ts';
import type { ForwardEntry } from './settings/index.ts';

const syncMs = 8 * secondMs;
const drainMs = 5 * secondMs;
/** An entry that was removed by mistake loses nothing if it is back within this time. */
export const removedKeptMs = hourMs;
/** The fraction of the memory for batches that find no room on the disk. The entries share the rest. */
const queueFraction = 0.1;
/** The growth of the queue is averaged over one to two of these periods. Less than a minute may not have a scrape of each target. */
const growthMs = hourMs / 2;
const growthMsMin = minuteMs;

/** A pushed request arrives with its body as the sender has made it, which the forwarder takes over. */
export type ArrivingBatch =
  | QueuedBatch
  | (Pick<QueuedBatch, 'tenant' | 'queuedMs'> & { readonly pushed: PushedRequest; readonly body: Uint8Array });

/** Batches that have not reached the queue, by the times of their samples. */
export interface LostBatches extends SampleTimes {
  readonly reason: 'crash' | 'memory';
  /** The tenant, if they were pushed. */
  readonly pushedTo?: string | undefined;
}

export type ForwardPorts = SenderContext['ports'] & {
  readonly disk: Disk;
  /** Is told whose batches the entries need, with `pushedTenant` for pushed ones. With none, the forwarder has removed its files. */
  onTenants(tenants: readonly string[]): void;
};

export interface ForwardReport {
  readonly entries: readonly EntryReport[];
  readonly gaps: readonly ForwardGap[];
  readonly queueBytes: number;
  /** The longest outage of a receiver that would leave no gap. Undefined if the growth of the queue is not known. */
  readonly outageMsMax: number | undefined;
  /** Why the backlog would not outlast a restart. Empty if it would. */
  readonly diskFailure: string;
}

interface QueueMark {
  readonly end: number;
  readonly atMs: number;
}

function packed(batch: ArrivingBatch): QueuedBatch {
  if (!('body' in batch)) return batch;
  const { body, ...rest } = batch;
  const queued = { ...rest, isOfRules: false, packed: packRequest(body) };
  discardIfLarge(body);
  return queued;
}

export class Forwarder {
  readonly #ports: ForwardPorts;
  readonly #state: SavedState;
  readonly #queue: BatchQueue;
  readonly #gaps: GapList;
  readonly #pushedTimes: PushedTimes;
  readonly #memberDebts: MemberDebts;
  readonly #context: SenderContext;
  readonly #senders = new Map<string, EntrySender>();
  /** If the positions are lost, the first entries begin at the oldest batch. */
  #arePositionsLost: boolean;
  /** Where the queue has ended at two earlier times, which are monotonic. The older one comes first. */
  #marks: readonly [QueueMark, QueueMark];
  #expectedTimes: SampleTimes | undefined;
  #capacityBytes = 0;
  #saveFailure = '';
  #timer: Timer | undefined;
  #isStopped = false;

  /** Throws if the directory of the queue can't be listed. */
  constructor(ports: ForwardPorts) {
    const { disk, clock, log, memoryBytes } = ports;
    this.#ports = ports;
    this.#state = new SavedState(disk);
    const {
      cursors = [],
      gaps = [],
      pushedTimes = [],
      expectedTimes,
      memberDebts = [],
      end = 0,
      runningMs,
    } = this.#state.loaded ?? {};
    this.#queue = new BatchQueue(disk, end, queueFraction * memoryBytes);
    this.#arePositionsLost = !this.#state.loaded && this.#queue.sizeBytes > 0;
    this.#gaps = new GapList(gaps);
    this.#pushedTimes = new PushedTimes(pushedTimes);
    this.#memberDebts = new MemberDebts(memberDebts);
    this.#marks = [this.#mark(), this.#mark()];
    this.#context = {
      ports,
      pushedTimes: this.#pushedTimes,
      queue: this.#queue,
      save: () => this.#save(false),
      noteGap: (gap) => {
        const { entry, reason, fromMs, toMs } = gap;
        if (this.#gaps.add({ ...gap, notedMs: clock.nowMs() }))
          log.warn('forwarding-gap', { entry, reason, fromMs, toMs });
      },
    };
    for (const cursor of cursors) this.#senders.set(cursor.name, new EntrySender(cursor, this.#context));
    if (runningMs === undefined) return;
    const usual = queuedBetween(runningMs, Math.min(clock.nowMs(), runningMs + minuteMs));
    for (const sender of this.#senders.values())
      sender.noteGap('crash', sender.cursor.pushed ? spanning(expectedTimes, usual) : usual);
  }

  #mark(): QueueMark {
    return { end: this.#queue.end, atMs: this.#ports.clock.monotonicMs() };
  }

  /** A new entry begins with the batches that follow. Until the external labels are known, batches are only queued. */
  follow(entries: readonly ForwardEntry[], externalLabels: Labels | undefined): void {
    const { clock, log, memoryBytes } = this.#ports;
    const added = entries.filter(({ name }) => !this.#senders.has(name));
    for (const entry of entries) {
      const sender = this.#senders.get(entry.name) ?? this.#add(entry);
      Object.assign(sender.cursor, { tenant: entry.tenant, pushed: entry.pushed, removedMs: undefined });
      sender.follow(
        externalLabels && { entry, externalLabels, memoryBytes: ((1 - queueFraction) * memoryBytes) / entries.length },
      );
    }
    this.#arePositionsLost = false;
    for (const [name, sender] of this.#senders) {
      if (entries.some((entry) => entry.name === name) || sender.cursor.removedMs !== undefined) continue;
      log.warn('forwarding-entry-removed', { entry: name });
      sender.cursor.removedMs = clock.nowMs();
      sender.follow(undefined);
    }
    for (const entry of added) for (const sender of this.#senders.values()) void this.#noteReplaced(sender, entry);
    this.#tick();
  }

  /** An entry that appears while one of its tenant is removed has probably got a new name. It does not get the backlog of the old one. */
  async #noteReplaced(former: EntrySender, { name, tenant }: ForwardEntry): Promise<void> {
    const { cursor } = former;
    const { end } = this.#queue;
    const nowMs = this.#ports.clock.nowMs();
    if (cursor.removedMs === undefined || cursor.tenant !== tenant) return;
    // The former sender's last round may still be accepted.
    await former.send();
    if (cursor.position >= end) return;
    const times = former.unsentTimes(end, nowMs);
    this.#context.noteGap({ entry: name, reason: 'damaged', formerEntry: cursor.name, ...times });
  }

  #add({ name, tenant }: ForwardEntry): EntrySender {
    const nowMs = this.#ports.clock.nowMs();
    const { start, firstMs = nowMs } = this.#queue.after(this.#arePositionsLost ? -1 : Infinity);
    const sender = new EntrySender(
      { name, tenant, position: start, roundEnd: start, reachedMs: firstMs },
      this.#context,
    );
    if (this.#arePositionsLost) sender.noteGap('damaged', queuedBetween(firstMs, nowMs));
    this.#senders.set(name, sender);
    return sender;
  }

  append(batches: readonly ArrivingBatch[]): void {
    const queue = this.#queue;
    const start = this.#queue.end;
    const last = batches.at(-1);
    if (!last || this.#senders.size === 0) return;
    queue.append(batches.map(packed));
    const times = batches
      .flatMap(({ pushed }) => pushed?.times ?? [])
      .reduce<SampleTimes | undefined>(spanning, undefined);
    const span = times && { ...times, start, end: queue.end, queuedMs: last.queuedMs };
    if (span && this.#pushedTimes.add(span, (position) => queue.after(position).start <= start)) this.#save(false);
    this.#send();
  }

  /**
   * A crash's gap includes these times from now on. The queue is synced first, so they need not cover what was appended before.
   */
  expect(times: SampleTimes | undefined): void {
    this.#expectedTimes = times;
    if (this.#senders.size > 0) this.#save(true);
  }

  /** What this node may owe its receivers. */
  debt(): MemberDebt {
    const { end } = this.#queue;
    const nowMs = this.#ports.clock.nowMs();
    const unsent = this.#activeSenders.map((sender) => {
      const { name: entry, position, pushed } = sender.cursor;
      const queued = position < end ? sender.unsentTimes(end, nowMs) : queuedBetween(nowMs, nowMs);
      return { entry, ...spanning(pushed ? this.#expectedTimes : undefined, queued) };
    });
    return { unsent, gaps: this.#gaps.recent(nowMs) };
  }

  hearDebt(debt: HeardDebt): void {
    this.#memberDebts.hear(debt);
  }

  /** `members`: all others. The debts of those that are gone become gaps. */
  settleDebts(members: readonly MemberStore[]): void {
    const entries = this.#activeSenders.map(({ cursor }) => cursor.name);
    for (const gap of this.#memberDebts.settle(members, entries, this.#ports.clock.nowMs())) this.#context.noteGap(gap);
  }

  get #activeSenders(): EntrySender[] {
    return [...this.#senders.values()].filter(({ cursor }) => cursor.removedMs === undefined);
  }

  noteLost({ reason, pushedTo, ...times }: LostBatches): void {
    for (const sender of this.#senders.values()) {
      const { tenant, pushed } = sender.cursor;
      if (pushedTo === undefined || (pushed && tenant === pushedTo)) sender.noteGap(reason, times);
    }
  }

  /** These samples were sent again, or an operator has given them up. Returns how many gaps that has changed. */
  closeGaps(entry: string, extent: GapExtent): number {
    const count = this.#gaps.close(entry, extent);
    if (count > 0) this.#save(true);
    return count;
  }

  #send(): void {
    for (const sender of this.#senders.values()) {
      sender.skipDropped();
      void sender.send();
    }
  }

  #tick(): void {
    const { clock, disk, onTenants } = this.#ports;
    this.#timer?.cancel();
    if (this.#isStopped) return;
    for (const [name, { cursor }] of this.#senders)
      if (clock.nowMs() - (cursor.removedMs ?? Infinity) >= removedKeptMs) this.#senders.delete(name);
    if (this.#senders.size > 0) {
      this.#save(true);
      this.#onDisk(() => this.#queue.makeRoom());
      this.#onDisk(() => (this.#capacityBytes = this.#queue.capacityBytes()));
      if (clock.monotonicMs() - this.#marks[1].atMs >= growthMs) this.#marks = [this.#marks[1], this.#mark()];
      this.#send();
      this.#timer = onNextTick(clock, syncMs, () => this.#tick());
    } else {
      this.#isStopped = true;
      this.#onDisk(() => disk.removeTree(queueDirectory));
    }
    onTenants([...new Set(this.#senders.values().flatMap(({ cursor }) => queuedTenantsOf(cursor)))]);
  }

  #save(isSynced: boolean, isLast = false): void {
    if (this.#isStopped) return;
    const queue = this.#queue;
    const nowMs = this.#ports.clock.nowMs();
    const cursors = Array.from(this.#senders.values(), ({ cursor }) => cursor);
    const gaps = this.#gaps.recent(nowMs);
    const pushedTimes = this.#pushedTimes.spans;
    const state = {
      cursors,
      gaps,
      pushedTimes,
      expectedTimes: this.#expectedTimes,
      memberDebts: this.#memberDebts.all,
      end: queue.end,
      runningMs: isLast ? undefined : nowMs,
    };
    const passed = Math.min(...cursors.map(({ position }) => position));
    this.#saveFailure = '';
    if (isSynced) this.#onDisk(() => queue.sync());
    this.#onDisk(() => this.#state.save(state, isSynced));
    this.#onDisk(() => queue.release(passed));
    this.#pushedTimes.release(passed);
  }

  /** Forwarding goes on without a disk. */
  #onDisk(work: () => unknown): void {
    try {
      work();
    } catch (error) {
      reportIfBug(error);
      this.#saveFailure = errorMessage(error);
    }
  }

  report(): ForwardReport {
    const [then] = this.#marks;
    const now = this.#mark();
    const outageMsMax = (this.#capacityBytes * (now.atMs - then.atMs)) / (now.end - then.end);
    return {
      outageMsMax: now.atMs - then.atMs >= growthMsMin && outageMsMax < Infinity ? Math.round(outageMsMax) : undefined,
      entries: Array.from(this.#senders.values(), (sender) => sender.report()),
      gaps: this.#gaps.recent(this.#ports.clock.nowMs()),
      queueBytes: this.#queue.sizeBytes,
      diskFailure: this.#queue.failure || this.#saveFailure,
    };
  }

  /** First sends what it can within a few seconds, because other members go on with the same series. */
  async stop(): Promise<void> {
    const senders = [...this.#senders.values()];
    await waitAtMost(this.#ports.clock, drainMs, Promise.all(senders.map((sender) => sender.send())));
    this.#timer?.cancel();
    for (const sender of senders) sender.follow(undefined);
    this.#save(true, true);
    this.#isStopped = true;
  }
}
