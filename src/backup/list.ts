// The *list* of a backup names its pieces (docs/formats/backup.md). Writing it as complete is the commit. No list depends on another.
// The lists of release 0.3.0 lack the optional fields, except `documents`.
import { dayMs, TimbalaError, utf8Text } from '../base/index.ts';
import type { Digest, HalfOpenRange } from '../model/index.ts';
import { getIfThere, type ObjectStore, type StoredObject } from '../ports/index.ts';
import type { HeardDelete, RememberedDelete, SpanTotals } from './contracts.ts';
import { fromJson, toJson } from './json.ts';
import { type SavedPiece, sha256Of } from './saved-piece.ts';
import { addTotals } from './spans.ts';

const version = 1;

export interface SavedSpan extends HalfOpenRange {
  /** Undefined if a sample may be in several pieces. The next run then saves the span again. */
  readonly totals: SpanTotals | undefined;
  readonly pieces: readonly SavedPiece[];
  /** Set if the origin could not read the day (carried-day.ts). */
  readonly carried?: {
    /** The ids of the deletes that came after some of the pieces were saved. */
    readonly missedDeletes: readonly string[];
    /** The last of the pieces, with what the origin could read. */
    readonly rest?: { readonly piecesCount: number; readonly total: Digest | undefined };
  };
}

/** A backup that has samples which have since vanished (held-backups.ts). */
export interface HeldBackup {
  readonly name: string;
  readonly days: readonly { readonly startMs: number; readonly samplesCount: number }[];
}

export interface BackupList {
  readonly name: string;
  /** `partial`: samples may be missing, as `warnings` say. `unfinished`: no backup, only pieces that a run has saved or may keep. */
  readonly state: 'complete' | 'partial' | 'unfinished';
  /** The id of the cluster. */
  readonly origin: string;
  /** By the cluster's clock. The backup has what was acknowledged before. */
  readonly beganMs: number;
  /** Its place in the order, and the lists without a number that come before it whatever their times say (history.ts). */
  readonly number?: number | undefined;
  readonly follows?: readonly string[] | undefined;
  /** How many runs a single node has begun with this one (ownership.ts). */
  readonly runsCount?: number | undefined;
  readonly retainedFromMs: number;
  readonly deletes: readonly RememberedDelete[];
  readonly heardDeletes?: readonly HeardDelete[];
  readonly areDeletesSettled: boolean;
  /** A complete list has one if it has carried days over. */
  readonly warnings: readonly string[];
  readonly held?: readonly HeldBackup[] | undefined;
  /** A piece of one file. Undefined in an unfinished list. */
  readonly metadata: SavedPiece | undefined;
  /** Likewise. Left out if the cluster has no documents. */
  readonly documents?: SavedPiece;
  /** The newest first. Only those of an unfinished list may overlap. */
  readonly spans: readonly SavedSpan[];
}

export const piecesOf = ({ spans, metadata, documents }: Omit<BackupList, 'name'>): SavedPiece[] => [
  ...spans.flatMap(({ pieces }) => pieces),
  ...[metadata, documents].filter((piece) => piece !== undefined),
];

/** The spans of each day as one. */
export function daysOf(spans: readonly SavedSpan[]): SavedSpan[] {
  const byDay = Map.groupBy(spans, ({ startMs }) => Math.floor(startMs / dayMs) * dayMs);
  return Array.from(byDay, ([startMs, inside]) => ({
    startMs,
    endMs: startMs + dayMs,
    totals: inside.map(({ totals }) => totals).reduce(addTotals),
    pieces: inside.flatMap(({ pieces }) => pieces),
  }));
}

export const backupName = (beganMs: number, id: string): string =>
  `${new Date(beganMs).toISOString().replace(/[-:]|\.\d+/g, '')}-${id}`;

export const timeOfName = (name: string): number =>
  Date.parse(name.replace(/^(....)(..)(..)T(..)(..)(..)Z.*/, '$1-$2-$3T$4:$5:$6Z'));

export const listKey = (name: string): string => `backups/${name}.json`;

export interface FoundList extends StoredObject {
  readonly name: string;
}

/** By name, the latest time first; history.ts has their order. Objects with other names are not ours. */
export async function findLists(objects: ObjectStore): Promise<FoundList[]> {
  const found: FoundList[] = [];
  for await (const object of objects.list('backups/')) {
    const name = /^backups\/(\d{8}T\d{6}Z-[\da-f]+)\.json$/.exec(object.key)?.[1];
    if (name !== undefined) found.push({ ...object, name });
  }
  return found.sort((a, b) => (a.name < b.name ? 1 : -1));
}

const headOf = (sha256: string): string => `{"version":${version},"sha256":"${sha256}","backup":`;
const tail = '}\n';

export async function writeList(objects: ObjectStore, list: BackupList): Promise<void> {
  const text = toJson(list);
  const head = headOf(await sha256Of(Buffer.from(text)));
  await objects.put(listKey(list.name), Buffer.from(`${head}${text}${tail}`));
}

/** Undefined if there is no such list. Throws BACKUP_DAMAGED, BACKUP_VERSION, and the errors of the store. */
export async function readList(objects: ObjectStore, name: string): Promise<BackupList | undefined> {
  const key = listKey(name);
  const bytes = await getIfThere(objects, key);
  if (!bytes) return undefined;
  const head = Buffer.from(bytes.subarray(0, headOf('0'.repeat(64)).length)).toString('latin1');
  const found = Number(/^\{"version":(\d+),/.exec(head)?.[1]);
  if (found > version) {
    const what = `has version ${found} of the format, and this program reads up to ${version}`;
    throw new TimbalaError(
      'BACKUP_VERSION',
      `${objects.place}/${key} ${what}. Use the release that wrote it, or a later one`,
    );
  }
  const body = bytes.subarray(head.length, -tail.length);
  if (head !== headOf(await sha256Of(body)) || !Buffer.from(tail).equals(bytes.subarray(-tail.length))) {
    const remedy = 'Use another backup, and remove this object: nothing is pruned while it is there';
    throw new TimbalaError('BACKUP_DAMAGED', `${objects.place}/${key} does not match its hash. ${remedy}`);
  }
  // The hash is right, so `writeList` has written this. The key counts, because an operator may have copied the object.
  return { ...(fromJson(utf8Text(body)) as BackupList), name };
}
