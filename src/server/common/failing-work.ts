// Finds background work that keeps failing, in any thread, for the page Status. Such work logs each failure and tries again. So this
// watches the log for the events of one table, and the work itself needs no way to the main thread.
//
// Events that tell of wrong data are a problem at once, and for a day.
//
// Work that knows its own state is not listed, because it reports a better problem: backups, the bucket, repair, fills, rules, scraping.
// All threads share the board without a lock. A race can only garble a count or a reason.
import type { Problem } from '../../api/index.ts';
import { dayMs, type ErrorCode, errorMessage, hourMs, minuteMs, secondMs } from '../../base/index.ts';
import type { Clock, Log, LogFields, Workers } from '../../ports/index.ts';

/** The problem ends after such a pause without a failure. So each is longer than the time between two attempts of its work. */
const shortMs = minuteMs;
const mediumMs = 5 * minuteMs;
const longMs = 3 * hourMs;

/** By log event: the work, and its pause. */
export const watchedWork: ReadonlyMap<string, readonly [work: string, pauseMs: number]> = new Map([
  ['flush-failed', ['Writing recent samples to data files', shortMs]],
  ['log-write-failed', ['Writing the WAL', shortMs]],
  ['generation-not-opened', ['Starting a new WAL segment', shortMs]],
  ['log-not-removed', ['Removing old WAL segments', longMs]],
  ['maintenance-failed', ['Merging or expiring data files', mediumMs]],
  ['part-check-failed', ['Checking data files', mediumMs]],
  ['part-not-removed', ['Removing old data files', longMs]],
  ['damaged-part-not-moved', ['Setting a damaged data file aside', shortMs]],
  ['reserve-not-made', ['Reserving disk space', longMs]],
  ['cache-not-trimmed', ["Trimming the bucket's cache", shortMs]],
  ['delete-not-settled', ['Applying a delete', shortMs]],
  ['correction-not-saved', ['Preparing data files for comparisons', mediumMs]],
  ['retention-state-not-saved', ['Saving the state of retention', longMs]],
  ['metadata-not-saved', ['Saving metric metadata', mediumMs]],
  ['active-series-not-saved', ['Saving the list of active series', longMs]],
  ['self-scrape-failed', ["Storing the node's own metrics", shortMs]],
  ['traces-not-sent', ['Sending traces', 2 * mediumMs]],
  ['removed-rule-not-ended', ['Marking the series of a removed rule as stale', mediumMs]],
  ['front-ended', ['A thread for writes', mediumMs]],
  ['lane-thread-ended', ['A thread for writes', mediumMs]],
  ['rules-worker-died', ['The rule evaluation thread', mediumMs]],
  ['replica-worker-died', ['The thread that reads for other members', mediumMs]],
  ['piece-worker-died', ['The thread that copies data to a new node', mediumMs]],
  ['hello-failed', ['Exchanging the cluster state', shortMs]],
  ['documents-not-exchanged', ['Exchanging rules and limits with other members', shortMs]],
  ['metadata-not-exchanged', ['Exchanging metric metadata with other members', shortMs]],
  ['active-series-not-fetched', ['Fetching counts of active series from other members', shortMs]],
  ['audit-failed', ['The daily comparison of copies', hourMs]],
  ['drop-failed', ['Removing samples that other members now own', shortMs]],
  ['window-not-fetched', ['Fetching a good copy of a damaged data file', longMs]],
]);

/** By log event: what has happened. Its reason follows. */
export const alarms: ReadonlyMap<string, string> = new Map([
  ['rewrite-mismatch', 'Rewritten samples failed verification, and the node has discarded the result'],
  ['merge-given-up', 'A merge has been suspended until the next restart, and its data files stay as they are'],
  ['derived-data-wrong', 'A data file had wrong rollups or a wrong index, and is written again from its samples'],
  ['unflushed-not-read', `A file in unflushed/ can't be read, so its samples are missing`],
]);
const events = [...watchedWork.keys(), ...alarms.keys()];

/** The status names these causes by itself: a member that is away, starting or busy, a full disk, and a bucket that is away. */
// prettier-ignore
const shownCauses: readonly ErrorCode[] = [
  'PEER_UNREACHABLE', 'PEER_TIMEOUT', 'PEER_SILENT', 'PEER_CLOSED', 'PEER_WRONG_NODE', 'PEER_OTHER_CLUSTER',
  'PEER_STARTING', 'PEER_REPLAYING', 'PEER_CHANGED', 'PEER_DROPPED', 'PEER_BUSY', 'STORE_BUSY', 'WRITE_UNAVAILABLE',
  'CLUSTER_OTHER', 'CLUSTER_NONE', 'CLUSTER_FOUNDING', 'CLUSTER_NOT_JOINED', 'DISK_FULL', 'STORE_FULL', 'BUCKET_UNAVAILABLE',
];

/** Memory and WAL grow while it fails, so it is a problem from its first failure on. */
const urgentEvent = 'flush-failed';
const failuresCountMin = 3;
const lastingMsMin = 15 * secondMs;

const field = { firstMs: 0, lastMs: 1, count: 2, reasonBytes: 3, total: 4 } as const;
const fieldsCount = 5;
const slotBytes = 512;

export class FailingWork {
  readonly #clock: Clock;
  readonly #board: SharedArrayBuffer;

  constructor(clock: Clock, board = new SharedArrayBuffer(events.length * slotBytes)) {
    this.#clock = clock;
    this.#board = board;
  }

  /** In a worker: the log for its role. `start` has the board if the worker came from `spawning`. */
  static logOfWorker(start: unknown, clock: Clock, log: Log): Log {
    const { failureBoard } = (start ?? {}) as { readonly failureBoard?: SharedArrayBuffer };
    return failureBoard ? new FailingWork(clock, failureBoard).watching(log) : log;
  }

  /** The same workers, whose start data also have the board. */
  spawning(workers: Workers): Workers {
    return {
      spawn: (role, start, channels) =>
        workers.spawn(role, { ...(start as object), failureBoard: this.#board }, channels),
      createChannel: () => workers.createChannel(),
    };
  }

  /** The same log. It notes a failure at any level, also if that level is not printed. */
  watching(log: Log): Log {
    const at = (level: 'debug' | 'info' | 'warn' | 'error') => (event: string, fields?: LogFields) => {
      if (watchedWork.has(event) || alarms.has(event)) this.#note(event, fields ?? {});
      log[level](event, fields);
    };
    const child = (fields: LogFields): Log => this.watching(log.child(fields));
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), child };
  }

  /** How often an event has been logged since the start. */
  totalOf(event: string): number {
    return this.#slotOf(event).numbers[field.total] ?? 0;
  }

  problems(): Problem[] {
    return events.flatMap((event): Problem | [] => {
      const { numbers, text, isRecent } = this.#slotOf(event);
      if (!isRecent) return [];
      const [firstMs = 0, lastMs = 0, count = 0, reasonBytes = 0] = numbers;
      const reason = Buffer.from(text.slice(0, reasonBytes)).toString().replace(/\.$/, '');
      const inLog = `In the log, this is the event ${event}.`;
      const [work] = watchedWork.get(event) ?? [];
      if (work === undefined) {
        const remedy = `Check the machine's memory, and see docs/operating/integrity.md. ${inLog}`;
        return { level: 'warning', what: `${alarms.get(event)}: ${reason}.`, remedy };
      }
      const isLasting = count >= failuresCountMin && lastMs - firstMs >= lastingMsMin;
      if (!isLasting && event !== urgentEvent) return [];
      const what = `${work} ${isLasting ? 'keeps failing' : 'has failed'}: ${reason}.`;
      return { level: 'warning', what, remedy: `Fix the cause. The node retries automatically. ${inLog}` };
    });
  }

  #note(event: string, fields: LogFields): void {
    const reason = errorMessage(fields.reason ?? fields.error);
    if (watchedWork.has(event) && shownCauses.some((code) => reason.includes(`${code}: `))) return;
    const { numbers, text, isRecent } = this.#slotOf(event);
    const nowMs = this.#clock.nowMs();
    if (!isRecent) numbers[field.firstMs] = nowMs;
    numbers[field.lastMs] = nowMs;
    numbers[field.count] = isRecent ? (numbers[field.count] ?? 0) + 1 : 1;
    numbers[field.total] = (numbers[field.total] ?? 0) + 1;
    const peer = fields.peer ?? fields.owner;
    const told = typeof peer === 'string' ? `with ${peer}, ${reason}` : reason;
    numbers[field.reasonBytes] = new TextEncoder().encodeInto(told, text).written;
  }

  #slotOf(event: string): { numbers: Float64Array; text: Uint8Array; isRecent: boolean } {
    const numbers = new Float64Array(this.#board, events.indexOf(event) * slotBytes, fieldsCount);
    const text = new Uint8Array(this.#board, numbers.byteOffset + numbers.byteLength, slotBytes - numbers.byteLength);
    // Threads share only the wall clock, which may be set back.
    const sinceMs = Math.abs(this.#clock.nowMs() - (numbers[field.lastMs] ?? 0));
    return { numbers, text, isRecent: numbers[field.count] !== 0 && sinceMs < (watchedWork.get(event)?.[1] ?? dayMs) };
  }
}
