// The *list* of a backup names its pieces (docs/formats/backup.md). Writing it as complete is the commit. No list depends on another.
import { hasCode, TimbalaError, utf8Text } from '../base/index.ts';
import type { PieceWindow } from '../model/index.ts';
import type { ObjectStore, StoredObject } from '../ports/index.ts';
import type { RememberedDelete, SpanTotals } from './contracts.ts';
import { fromJson, toJson } from './json.ts';
import { type SavedPiece, sha256Of } from './saved-piece.ts';

const version = 1;

export interface SavedSpan extends PieceWindow {
  /** Undefined if a sample may be in several pieces. The next run then saves the span again. */
  readonly totals: SpanTotals | undefined;
  readonly pieces: readonly SavedPiece[];
}

export interface BackupList {
  readonly name: string;
  /** `partial`: samples may be missing, as `warnings` say. `unfinished`: no backup, only pieces that a run has saved or may keep. */
  readonly state: 'complete' | 'partial' | 'unfinished';
  /** The id of the cluster. */
  readonly origin: string;
  /** By the cluster's clock. The backup has what was acknowledged before. */
  readonly beganMs: number;
  readonly retainedFromMs: number;
  readonly deletes: readonly RememberedDelete[];
  readonly areDeletesSettled: boolean;
  readonly warnings: readonly string[];
  /** A piece of one file. Undefined in an unfinished list. */
  readonly metadata: SavedPiece | undefined;
  /** Likewise. Left out if the cluster has no documents. */
  readonly documents?: SavedPiece;
  /** The newest first. Only those of an unfinished list may overlap. */
  readonly spans: readonly SavedSpan[];
}

export const piecesOf = ({ spans, metadata, documents }: BackupList): SavedPiece[] => [
  ...spans.flatMap(({ pieces }) => pieces),
  ...[metadata, documents].filter((piece) => piece !== undefined),
];

/** Names sort by time. */
export const backupName = (beganMs: number, id: string): string =>
  `${new Date(beganMs).toISOString().replace(/[-:]|\.\d+/g, '')}-${id}`;

export const listKey = (name: string): string => `backups/${name}.json`;

export interface FoundList extends StoredObject {
  readonly name: string;
}

/** The newest first. Objects with other names are not ours. */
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
  const bytes = await objects.get(key).catch((error: unknown) => {
    if (!hasCode(error, 'OBJECT_NOT_FOUND')) throw error;
  });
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

/** The backup with this name, or the newest complete one. Throws BACKUP_NOT_FOUND, and the errors of `readList`. */
export async function chooseBackup(objects: ObjectStore, name: string | undefined): Promise<BackupList> {
  const found = await findLists(objects);
  for (const each of name === undefined ? found : found.filter((other) => other.name === name)) {
    const list = await readList(objects, each.name);
    if (list && (name === undefined ? list.state === 'complete' : list.state !== 'unfinished')) return list;
  }
  const what = name === undefined ? 'no complete backup' : `no finished backup ${name}`;
  const remedy = found.length === 0 ? 'Check the address' : '`timbala backup list` shows what there is';
  throw new TimbalaError('BACKUP_NOT_FOUND', `${objects.place} has ${what}. ${remedy}`);
}
