// Removes the backups that need not be kept, and then the pieces that no list names. If a list cannot be read, it removes nothing.
//
// It reads no clock. Ages count back from the newest complete backup, so nothing goes while backups fail. The times of the lists may be
// wrong, so a leap among them counts only in part.
import { dayMs, hasCode, hourMs } from '../base/index.ts';
import type { ObjectStore, StoredObject } from '../ports/index.ts';
import { readHeld } from './held-backups.ts';
import { type KnownList, newestComplete, readHistory } from './history.ts';
import { findLists, type HeldBackup, piecesOf, readList } from './list.ts';

/** How far back backups are kept: all of them, the last of each day, and the last of each month (UTC). */
export interface KeepRule {
  readonly allMs: number;
  readonly dailyMs: number;
  readonly monthlyMs: number;
}

export const usualKeepRule: KeepRule = { allMs: 2 * dayMs, dailyMs: 30 * dayMs, monthlyMs: 365 * dayMs };

/** Younger pieces and unfinished lists may belong to a run that is still going on. */
const graceMs = 2 * dayMs;
/** A gap between two backups up to this long always counts in full; see `agesOf`. */
const believedGapMsMin = 6 * hourMs;

/** Whether an object that no backup needs may go, by the newest complete list. */
export const isOutlived = (object: StoredObject, newest: StoredObject): boolean =>
  object.writtenMs < newest.writtenMs - graceMs;

export interface Pruned {
  readonly backups: readonly string[];
  readonly objectsCount: number;
  readonly sizeBytes: number;
  readonly held: readonly HeldBackup[];
  /** The first refusal of the store to remove a backup or a piece. All else has been removed. */
  readonly denial: Error | undefined;
}

/** `isTrial`: only says what would go. Throws BACKUP_DAMAGED, BACKUP_VERSION, and the errors of the store. */
export async function pruneBackups(objects: ObjectStore, rule: KeepRule, isTrial = false): Promise<Pruned> {
  const history = await readHistory(objects);
  if (history.unreadable[0]) throw history.unreadable[0].error;
  const held = await readHeld(objects, history);
  let denial: Error | undefined;
  const newest = newestComplete(history);
  if (!newest) return { backups: [], objectsCount: 0, sizeBytes: 0, held, denial };
  // A bucket with a lock refuses until its time is over. Every run leaves unfinished lists there, so those are not reported.
  const remove = async (key: string, matters = true): Promise<boolean> => {
    try {
      if (!isTrial) await objects.remove(key);
      return true;
    } catch (error) {
      if (!hasCode(error, 'OBJECTS_DENIED')) throw error;
      if (matters) denial ??= error as Error;
      return false;
    }
  };
  const kept = new Set([...keptOf(history.lists, newest, rule), ...held].map(({ name }) => name));
  const gone: KnownList[] = [];
  for (const list of history.lists) {
    const isBackup = list.state !== 'unfinished';
    if ((isBackup ? !kept.has(list.name) : isOutlived(list, newest)) && (await remove(list.key, isBackup)))
      gone.push(list);
  }
  // A run may have begun meanwhile, and keep pieces of a list that is now gone.
  const named = await namedPaths(objects, new Set(isTrial ? gone.map(({ name }) => name) : []));
  const unnamed: StoredObject[] = [];
  for await (const object of objects.list('pieces/')) {
    const path = /^(pieces\/[^/]+\/[\da-f]{32})\/[^/]+$/.exec(object.key)?.[1];
    if (path !== undefined && !named.has(path) && isOutlived(object, newest)) unnamed.push(object);
  }
  let objectsCount = 0;
  let sizeBytes = 0;
  for (const object of unnamed) {
    if (await remove(object.key)) [objectsCount, sizeBytes] = [objectsCount + 1, sizeBytes + object.sizeBytes];
  }
  const backups = gone.filter(({ state }) => state !== 'unfinished').map(({ name }) => name);
  return { backups, objectsCount, sizeBytes, held, denial };
}

/** Begins again if another prune removes a list, because a run that keeps its pieces may have been missed. */
async function namedPaths(objects: ObjectStore, leftOut: ReadonlySet<string>): Promise<Set<string>> {
  const paths = new Set<string>();
  for (const { name } of await findLists(objects)) {
    if (leftOut.has(name)) continue;
    const list = await readList(objects, name);
    if (!list) return namedPaths(objects, leftOut);
    for (const { path } of piecesOf(list)) paths.add(path);
  }
  return paths;
}

/** The newest complete backup of each cluster stays for ever, also after another has taken over. */
function keptOf(lists: readonly KnownList[], newest: KnownList, { allMs, dailyMs, monthlyMs }: KeepRule): KnownList[] {
  const finished = lists.filter(({ state }) => state !== 'unfinished');
  const older = finished.slice(finished.indexOf(newest));
  const agesMs = agesOf(older.map(({ madeMs }) => madeMs));
  const within = (ageMsMax: number): KnownList[] => older.filter((_, i) => (agesMs[i] as number) < ageMsMax);
  const newestOfEach = (ageMsMax: number, groupOf: (list: KnownList) => string): KnownList[] => {
    const complete = within(ageMsMax).filter(({ state }) => state === 'complete');
    return Array.from(Map.groupBy(complete, groupOf).values(), ([first]) => first as KnownList);
  };
  const dateOf = ({ madeMs }: KnownList): string => new Date(madeMs).toISOString();
  return [
    ...finished.slice(0, finished.indexOf(newest)),
    ...within(allMs),
    ...newestOfEach(dailyMs, (list) => dateOf(list).slice(0, 10)),
    ...newestOfEach(monthlyMs, (list) => dateOf(list).slice(0, 7)),
    ...newestOfEach(Infinity, ({ origin }) => origin),
  ];
}

/**
 * `timesMs`: the newest first. A long gap between two backups may be a pause, or a clock that has leapt. It counts up to twice the gaps
 * before it, or up to the time that has passed since. So a leap makes backups age at most twice as fast, and only while it lasts.
 */
function agesOf(timesMs: readonly number[]): number[] {
  const gapsMs = timesMs.slice(1).map((timeMs, i) => Math.max(0, (timesMs[i] as number) - timeMs));
  let believedMs = 0;
  return timesMs.map((timeMs, i) => {
    const before = gapsMs.slice(i, i + 3);
    const usualMs = before.length > 0 ? Math.min(...before) : 0;
    believedMs += Math.min(gapsMs[i - 1] ?? 0, Math.max(believedGapMsMin, 2 * usualMs, believedMs));
    const plainMs = (timesMs[0] as number) - timeMs;
    return plainMs < 0 ? believedMs : Math.min(plainMs, believedMs);
  });
}
