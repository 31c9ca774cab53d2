// Finds the backup that an operator means.
import { TimbalaError } from '../base/index.ts';
import type { ObjectStore } from '../ports/index.ts';
import type { RememberedDelete } from './contracts.ts';
import { fullerBackup, unreadableNewer, type History, newestComplete, readHistory } from './history.ts';
import { type BackupList, readList } from './list.ts';
import { distinct } from './open-deletes.ts';
import { SavedOrigin } from './saved-origin.ts';

/** The backup with this name, or the newest complete one. Throws BACKUP_NOT_FOUND, and the errors of `readList`. */
export async function chooseBackup(objects: ObjectStore, name: string | undefined): Promise<BackupList> {
  return chosenOf(objects, await readHistory(objects), name);
}

/** Like `chooseBackup`, but returns an origin, which also has the deletes of newer lists. */
export async function openBackup(objects: ObjectStore, name: string | undefined): Promise<SavedOrigin> {
  const history = await readHistory(objects);
  const list = await chosenOf(objects, history, name);
  const deletesOf = (each: BackupList | undefined): RememberedDelete[] => [
    ...(each?.deletes ?? []),
    ...(each?.heardDeletes ?? []),
  ];
  let later: RememberedDelete[] = [];
  const index = history.lists.findIndex((each) => each.name === list.name);
  for (const newer of history.lists.slice(0, index))
    later = distinct([...later, ...deletesOf(await readList(objects, newer.name))]);
  const known = new Set(deletesOf(list).map(({ id }) => id));
  return new SavedOrigin(
    objects,
    list,
    later.filter(({ id }) => !known.has(id)),
    fullerBackup(list, history.lists.slice(index + 1)),
  );
}

async function chosenOf(objects: ObjectStore, history: History, name: string | undefined): Promise<BackupList> {
  const { lists, unreadable } = history;
  const [hindrance] = name === undefined ? unreadableNewer(history) : unreadable.filter((each) => each.name === name);
  if (hindrance) throw hindrance.error;
  const chosen = name === undefined ? newestComplete(history) : lists.find((each) => each.name === name);
  const list = chosen && chosen.state !== 'unfinished' ? await readList(objects, chosen.name) : undefined;
  if (list) return list;
  const what = name === undefined ? 'no complete backup' : `no finished backup ${name}`;
  const remedy =
    lists.length + unreadable.length === 0 ? 'Check the address' : '`timbala backup list` shows the available backups';
  throw new TimbalaError('BACKUP_NOT_FOUND', `${objects.place} has ${what}. ${remedy}`);
}
