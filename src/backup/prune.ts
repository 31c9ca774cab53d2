// Removes the backups that need not be kept, and then the pieces that no list names. If a list cannot be read, it removes nothing.
//
// It uses no clock. Ages count back from the newest complete backup, so nothing goes while backups fail, or because a clock is wrong.
import { dayMs } from '../base/index.ts';
import type { ObjectStore, StoredObject } from '../ports/index.ts';
import { type BackupList, findLists, type FoundList, piecesOf, readList } from './list.ts';

/** How far back backups are kept: all of them, the last of each day, and the last of each month (UTC). */
export interface KeepRule {
  readonly allMs: number;
  readonly dailyMs: number;
  readonly monthlyMs: number;
}

export const usualKeepRule: KeepRule = { allMs: 2 * dayMs, dailyMs: 30 * dayMs, monthlyMs: 365 * dayMs };

/** Younger pieces and unfinished lists may belong to a run that is still going on. */
const graceMs = 2 * dayMs;

/** Whether an object that no backup needs may go, by the newest complete list. */
export const isOutlived = (object: StoredObject, newest: StoredObject): boolean =>
  object.writtenMs < newest.writtenMs - graceMs;

export interface Pruned {
  readonly backups: readonly string[];
  readonly objectsCount: number;
  readonly sizeBytes: number;
}

/** What a prune needs to know of a list. */
interface KnownList extends FoundList, Pick<BackupList, 'state' | 'origin' | 'beganMs'> {
  readonly paths: readonly string[];
}

/** `isTrial`: only says what would go. Throws BACKUP_DAMAGED, BACKUP_VERSION, and the errors of the store. */
export async function pruneBackups(objects: ObjectStore, rule: KeepRule, isTrial = false): Promise<Pruned> {
  const lists = await readAll(objects);
  const newest = lists.find(({ state }) => state === 'complete');
  if (!newest) return { backups: [], objectsCount: 0, sizeBytes: 0 };
  const kept = keptOf(lists, rule, newest.beganMs);
  const gone = lists.filter((list) => (list.state === 'unfinished' ? isOutlived(list, newest) : !kept.has(list)));
  if (!isTrial) for (const { key } of gone) await objects.remove(key);
  // A run may have begun meanwhile, and keep pieces of a list that is now gone.
  const remaining = isTrial ? lists.filter((list) => !gone.includes(list)) : await readAll(objects);
  const named = new Set(remaining.flatMap(({ paths }) => paths));
  const unnamed: StoredObject[] = [];
  for await (const object of objects.list('pieces/')) {
    const path = /^(pieces\/[^/]+\/[\da-f]{32})\/[^/]+$/.exec(object.key)?.[1];
    if (path !== undefined && !named.has(path) && isOutlived(object, newest)) unnamed.push(object);
  }
  if (!isTrial) for (const { key } of unnamed) await objects.remove(key);
  const sizeBytes = unnamed.reduce((sum, object) => sum + object.sizeBytes, 0);
  const backups = gone.filter(({ state }) => state !== 'unfinished').map(({ name }) => name);
  return { backups, objectsCount: unnamed.length, sizeBytes };
}

/** The newest first. Begins again if another prune removes one, because a run that keeps its pieces may have been missed. */
async function readAll(objects: ObjectStore): Promise<KnownList[]> {
  const lists: KnownList[] = [];
  for (const found of await findLists(objects)) {
    const list = await readList(objects, found.name);
    if (!list) return readAll(objects);
    const { state, origin, beganMs } = list;
    lists.push({ ...found, state, origin, beganMs, paths: piecesOf(list).map(({ path }) => path) });
  }
  return lists;
}

/** The newest complete backup of each cluster stays for ever, also after another has taken over. */
function keptOf(lists: readonly KnownList[], { allMs, dailyMs, monthlyMs }: KeepRule, nowMs: number): Set<KnownList> {
  const complete = lists.filter(({ state }) => state === 'complete');
  const newestOfEach = (withinMs: number, groupOf: (list: KnownList) => string): KnownList[] => {
    const young = complete.filter(({ beganMs }) => nowMs - beganMs < withinMs);
    return Array.from(Map.groupBy(young, groupOf).values(), ([newest]) => newest as KnownList);
  };
  return new Set([
    ...lists.filter(({ beganMs }) => nowMs - beganMs < allMs || beganMs > nowMs),
    ...newestOfEach(dailyMs, ({ name }) => name.slice(0, 8)),
    ...newestOfEach(monthlyMs, ({ name }) => name.slice(0, 6)),
    ...newestOfEach(Infinity, ({ origin }) => origin),
  ]);
}
