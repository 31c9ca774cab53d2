// The lists of a place in the order in which they were made, which no clock decides (docs/formats/backup.md, "The order").
//
// A list has a number above that of all lists which its run has found. One of release 0.3.0 has none. It stands before the first numbered
// list that is later by the clock, or that names it.
import { dayMs, hasCode, minuteMs, type TimbalaError } from '../base/index.ts';
import type { ObjectStore } from '../ports/index.ts';
import { type BackupList, findLists, type FoundList, piecesOf, readList, timeOfName } from './list.ts';
import { bytesOfPieces } from './saved-piece.ts';

/** Two clocks that differ by more are not both right. */
export const skewMsMax = 5 * minuteMs;
/** Spans are whole days, and the cutoff time of retention moves in steps. */
const cutoffSlackMs = 3 * dayMs;

type Summary = Pick<
  BackupList,
  'state' | 'origin' | 'beganMs' | 'retainedFromMs' | 'number' | 'follows' | 'runsCount' | 'held' | 'warnings'
>;

export interface KnownList extends FoundList, Summary {
  /** `beganMs`, unless the store has written the list before that. */
  readonly madeMs: number;
  readonly savedBytes: number;
  /** The start of its oldest span. Infinite if it has none. */
  readonly oldestMs: number;
}

export interface UnreadableList extends FoundList {
  /** BACKUP_DAMAGED or BACKUP_VERSION. */
  readonly error: TimbalaError;
}

export interface History {
  /** The newest first. */
  readonly lists: readonly KnownList[];
  readonly unreadable: readonly UnreadableList[];
}

/** Reads only the lists that have changed since `before`, and keeps little of each. Throws the errors of the store. */
export async function readHistory(objects: ObjectStore, before?: History): Promise<History> {
  const known = new Map(before?.lists.map((list) => [list.name, list]));
  const gone = new Set<string>();
  for (;;) {
    const lists: KnownList[] = [];
    const unreadable: UnreadableList[] = [];
    const goneCount = gone.size;
    for (const found of await findLists(objects)) {
      const same = known.get(found.name);
      try {
        const isSame = same?.writtenMs === found.writtenMs && same.sizeBytes === found.sizeBytes;
        const list = isSame ? same : summaryOf(found, await readList(objects, found.name));
        if (list) lists.push(list);
        else gone.add(found.name);
      } catch (error) {
        if (!hasCode(error, 'BACKUP_DAMAGED', 'BACKUP_VERSION')) throw error;
        unreadable.push({ ...found, error: error as TimbalaError });
      }
    }
    // If a prune has removed a list meanwhile, there may be a newer one.
    if (gone.size === goneCount) return { lists: ordered(lists), unreadable };
    for (const list of lists) known.set(list.name, list);
  }
}

/** The store's time may be later for a good reason, because the place may have been copied. */
const madeMsOf = (beganMs: number, { writtenMs }: FoundList): number =>
  beganMs > writtenMs + skewMsMax ? writtenMs : beganMs;

function summaryOf(found: FoundList, list: BackupList | undefined): KnownList | undefined {
  if (!list) return undefined;
  const { state, origin, beganMs, retainedFromMs, number, follows, runsCount, held, warnings } = list;
  const summary = { state, origin, beganMs, retainedFromMs, number, follows, runsCount, held, warnings };
  const savedBytes = bytesOfPieces(piecesOf(list));
  const madeMs = madeMsOf(beganMs, found);
  return { ...found, ...summary, madeMs, savedBytes, oldestMs: list.spans.at(-1)?.startMs ?? Infinity };
}

function ordered(lists: readonly KnownList[]): KnownList[] {
  const numbered = lists.filter(({ number }) => number !== undefined);
  const rankOf = ({ number, name, madeMs }: KnownList): number =>
    number ??
    numbered
      .filter((other) => other.madeMs > madeMs || other.follows?.includes(name))
      .reduce((least, other) => Math.min(least, (other.number as number) - 0.5), Number.MAX_SAFE_INTEGER);
  const isFinished = ({ state }: KnownList): number => Number(state !== 'unfinished');
  return lists
    .map((list) => ({ list, rank: rankOf(list) }))
    .sort((a, b) => b.rank - a.rank || b.list.madeMs - a.list.madeMs || isFinished(b.list) - isFinished(a.list))
    .map(({ list }) => list);
}

/** The fields that put a list which begins now after all these. */
export function orderAfter({ lists }: History, nowMs: number): Pick<BackupList, 'number' | 'follows'> {
  const number = lists.reduce((highest, list) => Math.max(highest, list.number ?? 0), 0) + 1;
  const follows = lists.filter((list) => list.number === undefined && list.beganMs >= nowMs - skewMsMax);
  return { number, ...(follows.length > 0 && { follows: follows.map(({ name }) => name) }) };
}

export const newestComplete = ({ lists }: History): KnownList | undefined =>
  lists.find(({ state }) => state === 'complete');

/** The unreadable lists that may be newer than the newest complete one. Only their names can tell. */
export function unreadableNewer(history: History): UnreadableList[] {
  const fromMs = Math.floor((newestComplete(history)?.madeMs ?? -Infinity) / 1000) * 1000;
  return history.unreadable.filter((found) => madeMsOf(timeOfName(found.name), found) >= fromMs);
}

/**
 * The name of the newest of the `earlier` backups that has days which `list` lacks because retention was shortened between them. Days that
 * have expired only by the passing of time do not count.
 */
export function fullerBackup(list: BackupList, earlier: readonly KnownList[]): string | undefined {
  const isFuller = ({ state, oldestMs, retainedFromMs, beganMs }: KnownList): boolean => {
    const expectedFromMs = Math.max(oldestMs, retainedFromMs + Math.max(0, list.beganMs - beganMs));
    return state === 'complete' && expectedFromMs < list.retainedFromMs - cutoffSlackMs;
  };
  return earlier.find(isFuller)?.name;
}
