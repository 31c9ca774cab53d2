// Backups that a node makes by itself. Members agree on nothing: each looks at the place, and runs a backup that is due unless the place
// shows that another is at work. They look one after the other, so usually only the first runs. Two runners would only waste work.
import { errorMessage, hasCode, hourMs, minuteMs, secondMs } from '../base/index.ts';
import type { Clock, Log, ObjectPlace, ObjectStore, OpenObjectStore, Random, Timer } from '../ports/index.ts';
import type { SpanOrigin } from './contracts.ts';
import { type BackupList, findLists, type FoundList, piecesOf, readList } from './list.ts';
import { type KeepRule, pruneBackups } from './prune.ts';
import { type BackupProgress, runBackup } from './run.ts';

const lookIntervalMs = minuteMs;
/** Longer than two looks, so that a member sees the list of the one before it. */
const turnMs = 3 * minuteMs;
/** A run that has shown no progress for this long has probably ended. */
const silenceMsMax = hourMs;
/** After failures in a row. The last is longer than `silenceMsMax`, so that another member gets its turn. */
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
  /** Of a run of this node. */
  readonly progress: BackupProgress | null;
  /** Why this node's last attempt has failed, until a backup has succeeded. */
  readonly failure: string | null;
  readonly failuresCount: number;
}

export interface SchedulePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly openObjects: OpenObjectStore;
  readonly origin: SpanOrigin;
  /** The id of the cluster, and how many living members come before this one. Undefined while the node is not ready. */
  readonly standing: () => Promise<{ readonly id: string; readonly rank: number } | undefined>;
}

type SeenList = FoundList & Pick<BackupList, 'state' | 'origin' | 'beganMs'> & { readonly savedBytes: number };

export class BackupSchedule {
  readonly #settings: BackupSettings;
  readonly #ports: SchedulePorts;
  readonly #stop = new AbortController();
  #objects: ObjectStore | undefined;
  #timer: Timer | undefined;
  /** From the newest list to the last complete one. */
  #seen: readonly SeenList[] = [];
  #last: SeenList | undefined;
  #progress: BackupProgress | undefined;
  #failure: { readonly reason: string; readonly count: number; readonly retryMs: number } | undefined;
  #failuresCount = 0;
  /** Stays true if the prune fails, so that this is shown until the next run. */
  #isPruning = false;
  /** Since when a backup has been due, as far as this node knows. Nodes that start together take their turns from then on. */
  #dueSinceMs: number | undefined;
  /** The lists of runs that have failed here. They show no work of another member. */
  readonly #ownNames = new Set<string>();

  constructor(settings: BackupSettings, ports: SchedulePorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.#lookIn(0);
  }

  /** A run ends after its present object. The next continues it. */
  stop(): void {
    this.#stop.abort();
    this.#timer?.cancel();
  }

  status(): ScheduleStatus {
    const last = this.#last;
    return {
      place: this.#objects?.place ?? null,
      everyMs: this.#settings.everyMs,
      last: last ? { name: last.name, beganMs: last.beganMs, sizeBytes: last.savedBytes } : null,
      nextMs: Math.max(this.#dueMs, this.#failure?.retryMs ?? 0, this.#ports.clock.nowMs()),
      progress: this.#progress ?? null,
      failure: this.#failure?.reason ?? null,
      failuresCount: this.#failuresCount,
    };
  }

  get #dueMs(): number {
    const { everyMs, atMs } = this.#settings;
    return this.#last ? (Math.floor((this.#last.beganMs - atMs) / everyMs) + 1) * everyMs + atMs : 0;
  }

  #lookIn(delayMs: number): void {
    if (this.#stop.signal.aborted) return;
    this.#timer = this.#ports.clock.setTimer(delayMs, () => {
      void this.#look().then(
        (isReady) => this.#lookIn(isReady ? lookIntervalMs : secondMs),
        (error: unknown) => {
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
    const objects = (this.#objects ??= await openObjects(this.#settings.place, 'write'));
    await this.#read(objects, standing.id);
    const nowMs = clock.nowMs();
    if (nowMs < this.#dueMs) {
      if (!this.#isPruning) this.#failure = undefined;
      this.#dueSinceMs = undefined;
      return true;
    }
    this.#dueSinceMs ??= nowMs;
    const others = this.#seen.filter((list) => list.state === 'unfinished' && !this.#ownNames.has(list.name));
    const freeFromMs = Math.max(this.#dueSinceMs, ...others.map(({ writtenMs }) => writtenMs + silenceMsMax));
    if (nowMs < Math.max(freeFromMs + standing.rank * turnMs, this.#failure?.retryMs ?? 0)) return true;
    await this.#run(objects, standing.id).finally(() => (this.#progress = undefined));
    return true;
  }

  async #run(objects: ObjectStore, id: string): Promise<void> {
    const { origin, clock, random, log } = this.#ports;
    const startMs = clock.monotonicMs();
    log.info('backup-started', { place: objects.place });
    const { list, writtenBytes } = await runBackup({
      origin,
      objects,
      clock,
      random,
      onNamed: (name) => this.#ownNames.add(name),
      signal: this.#stop.signal,
      onProgress: (progress) => (this.#progress = progress),
      warn: (reason) => log.warn('backup-damaged', { reason }),
    });
    this.#failure = undefined;
    this.#dueSinceMs = undefined;
    this.#ownNames.clear();
    await this.#read(objects, id);
    log.info('backup-done', { name: list.name, writtenBytes, durationMs: Math.round(clock.monotonicMs() - startMs) });
    this.#isPruning = true;
    const { backups, sizeBytes } = await pruneBackups(objects, this.#settings.keep);
    this.#isPruning = false;
    if (backups.length > 0 || sizeBytes > 0) log.info('backups-pruned', { backups, sizeBytes });
  }

  /** Reads only the lists that are new or have changed. */
  async #read(objects: ObjectStore, id: string): Promise<void> {
    const seen: SeenList[] = [];
    for (const found of await findLists(objects)) {
      const isSame = (each: SeenList): boolean =>
        each.key === found.key && each.writtenMs === found.writtenMs && each.sizeBytes === found.sizeBytes;
      const list = this.#seen.find(isSame) ?? (await seenOf(objects, found));
      if (list) seen.push(list);
      if (list?.state === 'complete') break;
    }
    this.#seen = seen;
    this.#last = seen.find(({ state, origin }) => state === 'complete' && origin === id);
  }

  #fail(error: unknown): void {
    if (this.#stop.signal.aborted) return;
    const { clock, log } = this.#ports;
    const reason = errorMessage(error);
    const nowMs = clock.nowMs();
    // Looks that fail before the next attempt are not counted.
    if (reason === this.#failure?.reason && nowMs < this.#failure.retryMs) return;
    const count = this.#failure?.count ?? 0;
    const pauseMs = retriesMs[Math.min(count, retriesMs.length - 1)] as number;
    this.#failure = { reason, count: count + 1, retryMs: nowMs + pauseMs };
    this.#failuresCount++;
    log.error('backup-failed', { reason });
  }
}

/** Undefined for a list that is gone or damaged. Runs and prunes report damage. */
async function seenOf(objects: ObjectStore, found: FoundList): Promise<SeenList | undefined> {
  const list = await readList(objects, found.name).catch((error: unknown) => {
    if (!hasCode(error, 'BACKUP_DAMAGED')) throw error;
  });
  if (!list) return undefined;
  const savedBytes = piecesOf(list).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  return { ...found, state: list.state, origin: list.origin, beganMs: list.beganMs, savedBytes };
}
