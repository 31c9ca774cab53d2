// Backups that a node makes by itself. Members agree on nothing: each looks at the place, and runs a backup that is due unless another
// member says that it is at work. They take turns, so usually only the first runs. Two runners would only waste work.
// An unfinished list proves nothing: its runner may be this node before a restart.
//
// Only the time of a backup follows the clock. Waits are monotonic, and a backup from the future does not count as the last one.
import { errorMessage, hourMs, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import type { Clock, Log, ObjectPlace, ObjectStore, OpenObjectStore, Random, Timer } from '../ports/index.ts';
import type { RunningOrigin } from './contracts.ts';
import { DamageWatch } from './damage-watch.ts';
import { heldProblem, readHeld } from './held-backups.ts';
import { type History, type KnownList, newestComplete, readHistory, skewMsMax } from './history.ts';
import type { HeldBackup } from './list.ts';
import { Ownership } from './ownership.ts';
import { type KeepRule, pruneBackups } from './prune.ts';
import { type BackupProgress, runBackup } from './run.ts';

const lookIntervalMs = minuteMs;
/** Longer than two looks, so that a member sees the run of the one before it. */
const turnMs = 3 * minuteMs;
/** A run that has shown no progress for this long is probably stuck, and no member waits for it. */
const silenceMsMax = hourMs;
/** After failures in a row. Other members get their turns in the longer pauses. */
const retriesMs = [minuteMs, 5 * minuteMs, 20 * minuteMs, 2 * hourMs];

export interface BackupSettings {
  readonly place: ObjectPlace;
  /** Backups are due at the multiples of this time, counted from `atMs` of the first day of 1970. */
  readonly everyMs: number;
  readonly atMs: number;
  readonly keep: KeepRule;
}

export interface ScheduleStatus {
  /** Null until it has been opened, because its name may have a password in it. */
  readonly place: string | null;
  readonly everyMs: number;
  /** The newest complete backup of this cluster, whoever has made it. Null if there is none, or the place has not been read. */
  readonly last: { readonly name: string; readonly beganMs: number; readonly sizeBytes: number } | null;
  readonly nextMs: number;
  /** The progress of a run of this node. */
  readonly progress: BackupProgress | null;
  /** Why this node's last attempt has failed, until a backup has succeeded. */
  readonly failure: string | null;
  readonly failuresCount: number;
  /** What needs an operator although backups succeed. */
  readonly problems: readonly { readonly what: string; readonly remedy: string }[];
}

export interface SchedulePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly openObjects: OpenObjectStore;
  readonly origin: RunningOrigin;
  /** The id of the cluster, and how many living members come before this one. Undefined while the node is not ready. */
  readonly standing: () => Promise<{ readonly id: string; readonly rank: number } | undefined>;
  /** Whether the schedule of another member `isAtWork`. */
  readonly isOtherAtWork: () => Promise<boolean>;
}

export class BackupSchedule {
  readonly #settings: BackupSettings;
  readonly #ports: SchedulePorts;
  readonly #stop = new AbortController();
  readonly #damage: DamageWatch;
  #objects: ObjectStore | undefined;
  #timer: Timer | undefined;
  #history: History | undefined;
  /** For each state of a list: whether it lay in the future when this node first saw it. */
  readonly #wasInFuture = new WeakMap<KnownList, boolean>();
  /** The cluster that may use the place as `#history` has it. */
  #checkedId: string | undefined;
  /** The single nodes from which it has grown. Their backups count as its own. */
  #formerIds: readonly string[] = [];
  #last: KnownList | undefined;
  #held: readonly HeldBackup[] = [];
  /** Why the last prune of this node could not remove all that it should. */
  #denial: string | undefined;
  #progress: BackupProgress | undefined;
  /** `retryMs` is monotonic. */
  #failure: { readonly reason: string; readonly count: number; readonly retryMs: number } | undefined;
  #failuresCount = 0;
  /** Stays true if the prune fails, so that this is shown until the next run. */
  #isPruning = false;
  /** Monotonic: since when a backup has been due while no other member was at work. The members' turns count from then. */
  #freeSinceMs: number | undefined;
  /** How many living members came before this one at the last look. */
  #rank = 0;
  /** Monotonic: when the run of this node has last shown progress. Undefined between runs. */
  #advancedMs: number | undefined;

  constructor(settings: BackupSettings, ports: SchedulePorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.#damage = new DamageWatch(ports.clock);
    this.#lookIn(0);
  }

  /** A run ends after its present object. The next continues it. */
  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  status(): ScheduleStatus {
    const nowMs = this.#ports.clock.nowMs();
    const last = this.#last;
    return {
      place: this.#objects?.place ?? null,
      everyMs: this.#settings.everyMs,
      last: last ? { name: last.name, beganMs: last.beganMs, sizeBytes: last.savedBytes } : null,
      nextMs: Math.round(nowMs + this.#waitMsFrom(nowMs)),
      progress: this.#progress ?? null,
      failure: this.#failure?.reason ?? null,
      failuresCount: this.#failuresCount,
      problems: this.#problems(),
    };
  }

  get isAtWork(): boolean {
    return this.#ports.clock.monotonicMs() < (this.#advancedMs ?? -Infinity) + silenceMsMax;
  }

  /** The time until this node's next attempt, unless another member comes first. */
  #waitMsFrom(wallMs: number): number {
    const nowMs = this.#ports.clock.monotonicMs();
    const freeMs = this.#freeSinceMs ?? nowMs + Math.max(0, this.#dueMs - wallMs);
    return Math.max(nowMs, freeMs + this.#rank * turnMs, this.#failure?.retryMs ?? -Infinity) - nowMs;
  }

  get #dueMs(): number {
    const { everyMs, atMs } = this.#settings;
    if (!this.#last) return 0;
    // The cluster may have grown from a clone of a disk. An original that still runs gets the first turn, and so keeps its place.
    const delayMs = this.#formerIds.includes(this.#last.origin) ? turnMs : 0;
    return (Math.floor((this.#last.beganMs - atMs) / everyMs) + 1) * everyMs + atMs + delayMs;
  }

  #lookIn(delayMs: number): void {
    if (this.#stop.signal.aborted) return;
    this.#timer = this.#ports.clock.setTimer(delayMs, () => {
      void this.#look().then(
        (isReady) => this.#lookIn(isReady ? lookIntervalMs : secondMs),
        (error: unknown) => {
          reportIfBug(error);
          this.#fail(error);
          this.#lookIn(lookIntervalMs);
        },
      );
    });
  }

  /** False if the node is not ready. */
  async #look(): Promise<boolean> {
    const { clock, openObjects } = this.#ports;
    const standing = await this.#ports.standing();
    if (!standing) return false;
    this.#rank = standing.rank;
    const objects = (this.#objects ??= await openObjects(this.#settings.place, 'write'));
    await this.#read(objects, standing.id);
    if (clock.nowMs() < this.#dueMs) {
      if (!this.#isPruning) this.#failure = undefined;
      this.#freeSinceMs = undefined;
      return true;
    }
    if (await this.#ports.isOtherAtWork()) {
      this.#freeSinceMs = clock.monotonicMs() + lookIntervalMs;
      return true;
    }
    this.#freeSinceMs ??= clock.monotonicMs();
    if (this.#waitMsFrom(clock.nowMs()) > 0) return true;
    await this.#run(objects, standing.id).finally(() => (this.#progress = this.#advancedMs = undefined));
    return true;
  }

  async #run(objects: ObjectStore, id: string): Promise<void> {
    const { origin, clock, random, log } = this.#ports;
    const startMs = (this.#advancedMs = clock.monotonicMs());
    log.info('backup-started', { place: objects.place });
    const { list, writtenBytes } = await runBackup({
      origin,
      objects,
      clock,
      random,
      signal: this.#stop.signal,
      onProgress: (progress) => {
        this.#progress = progress;
        this.#advancedMs = clock.monotonicMs();
      },
      warn: (reason) => log.warn('backup-damaged', { reason }),
    });
    this.#failure = undefined;
    this.#freeSinceMs = undefined;
    await this.#read(objects, id);
    log.info('backup-done', { name: list.name, writtenBytes, durationMs: Math.round(clock.monotonicMs() - startMs) });
    for (const reason of list.warnings) log.warn('backup-carried-over', { reason });
    for (const { name, days } of this.#held) log.warn('backup-held', { name, daysCount: days.length });
    this.#isPruning = true;
    const { backups, sizeBytes, denial } = await pruneBackups(objects, this.#settings.keep);
    this.#isPruning = false;
    this.#denial = denial?.message;
    if (this.#denial) log.warn('backups-not-pruned', { reason: this.#denial });
    if (backups.length > 0 || sizeBytes > 0) log.info('backups-pruned', { backups, sizeBytes });
  }

  /** Throws if this cluster may make no backups there. What the place has is then no success of this one. */
  async #read(objects: ObjectStore, id: string): Promise<void> {
    const { clock, origin } = this.#ports;
    const history = await readHistory(objects, this.#history);
    const isNew = (list: KnownList): boolean => !this.#wasInFuture.has(list);
    // A backup that the place has lost is no longer the last one, although the check below throws.
    if (!history.lists.some((list) => list.name === this.#last?.name && list.origin === id)) this.#last = undefined;
    // The check asks all members, so it is not repeated while nothing changes.
    if (history.lists.some(isNew) || history.lists.length !== this.#history?.lists.length) this.#checkedId = undefined;
    this.#history = history;
    for (const list of history.lists.filter(isNew))
      this.#wasInFuture.set(list, list.beganMs > clock.nowMs() + skewMsMax);
    if (this.#checkedId !== id) this.#formerIds = await new Ownership(objects, origin, id).check(history);
    this.#checkedId = id;
    const isPast = (list: KnownList): boolean =>
      !this.#wasInFuture.get(list) && list.beganMs <= clock.nowMs() + skewMsMax;
    this.#last = history.lists.find(
      (list) => list.state === 'complete' && [id, ...this.#formerIds].includes(list.origin) && isPast(list),
    );
    this.#held = await readHeld(objects, history);
    // This must not hold up a backup. If the cause lasts, the next run reports it, because it makes the same listing.
    await this.#damage.look(objects, this.#last?.name).catch(reportIfBug);
  }

  #problems(): ScheduleStatus['problems'] {
    const warnings = (this.#history && newestComplete(this.#history)?.warnings) ?? [];
    const mend = 'Fix the cause, or restore these days from this backup. The next run then saves them again.';
    const allow =
      'Allow the credentials to delete objects. If the bucket has an object lock, set ' +
      'timbala.backup.keep.all to at least the lock period.';
    return [
      ...(this.#last ? this.#damage.problems(this.#objects?.place ?? '') : []),
      ...this.#held.map((held) => heldProblem(held, this.#objects?.place ?? '')),
      ...warnings.map((warning) => ({ what: `The last backup has a warning: ${warning}.`, remedy: mend })),
      ...(this.#denial === undefined ? [] : [{ what: `Old backups can't be pruned: ${this.#denial}.`, remedy: allow }]),
    ];
  }

  #fail(error: unknown): void {
    if (this.#stop.signal.aborted) return;
    const { clock, log } = this.#ports;
    const reason = errorMessage(error);
    const nowMs = clock.monotonicMs();
    // Looks that fail before the next attempt are not counted.
    if (reason === this.#failure?.reason && nowMs < this.#failure.retryMs) return;
    const count = this.#failure?.count ?? 0;
    const pauseMs = retriesMs[Math.min(count, retriesMs.length - 1)] as number;
    this.#failure = { reason, count: count + 1, retryMs: nowMs + pauseMs };
    this.#failuresCount++;
    log.error('backup-failed', { reason });
  }
}
