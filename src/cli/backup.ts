// `timbala backup` and its actions.
import {
  type BackupList,
  chooseBackup,
  daysOf,
  fullerBackup,
  heldProblem,
  Inventory,
  newestComplete,
  piecesOf,
  pruneBackups,
  readHeld,
  readHistory,
  readList,
  releaseBackup,
  runBackup,
  spanName,
  verifyBackup,
} from '../backup/index.ts';
import { count, errorMessage, sizeText, TimbalaError } from '../base/index.ts';
import { Progress } from './progress.ts';
import type { BackupAction, SaveAction } from './backup-arguments.ts';
import { type BackupPorts, shortenedText } from './backup-ports.ts';

type Action<Name> = Extract<BackupAction, { action: Name }>;

const faultsShownMax = 50;

const bytesOf = (list: BackupList): number => piecesOf(list).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

/** Spans without totals are not counted. */
function samplesText({ spans }: BackupList): string {
  const samplesCount = spans.reduce((sum, { totals }) => sum + (totals?.all.samplesCount ?? 0), 0);
  return `${spans.every(({ totals }) => totals) ? '' : 'at least '}${count(samplesCount, 'sample')}`;
}

const contentsText = (list: BackupList): string =>
  `${count(daysOf(list.spans).length, 'day')}, ${samplesText(list)}, ${sizeText(bytesOf(list))}`;

export async function save(
  { httpAddress, place, isPartial, takesOver }: SaveAction,
  ports: BackupPorts,
): Promise<void> {
  const { clock, random, print, tell } = ports;
  const origin = ports.connect(httpAddress);
  const objects = await ports.openObjects(place, takesOver ? 'create' : 'write');
  const progress = new Progress(ports);
  const { list, saved, writtenBytes, fullerName } = await runBackup({
    origin,
    objects,
    clock,
    random,
    isPartial,
    takesOver,
    onProgress: ({ share, samplesCount, span }) => progress.show({ fraction: share, samplesCount, what: span }),
    warn: (text) => {
      progress.end();
      tell(`${text}.\n`);
    },
  }).finally(() => progress.end());
  print(`Backup ${list.name} in ${objects.place} is ${list.state}: ${contentsText(list)}.\n`);
  print(`This run wrote ${sizeText(writtenBytes)}, covering ${count(daysOf(saved).length, 'day')}.\n`);
  if (takesOver)
    tell('The backup location is taken over. The Status page shows that after the next scheduled attempt.\n');
  for (const warning of list.warnings) tell(`Samples may be missing: ${warning}.\n`);
  if (fullerName)
    tell(`${shortenedText(list, fullerName)} If that is not intended, correct it, and make another backup.\n`);
  tellHeld(list.held, objects.place, ports);
}

/** Throws BACKUP_DAMAGED at the end if a list cannot be read, or the newest backup lacks objects. */
export async function list({ place }: Action<'list'>, { openObjects, print }: BackupPorts): Promise<void> {
  const objects = await openObjects(place, 'read');
  const history = await readHistory(objects);
  const { lists, unreadable } = history;
  const held = await readHeld(objects, history);
  if (lists.length + unreadable.length === 0) print(`${objects.place} has no backups.\n`);
  // A prune removes a list before its pieces, so a list that is read after this must have all its objects.
  const inventory = await Inventory.take(objects);
  const damaged = new Set<string>();
  for (const [i, { name, state, beganMs, origin }] of lists.entries()) {
    // In a bucket that replaces no object, a run leaves its earlier lists behind.
    if (state === 'unfinished' && lists[i - 1]?.beganMs === beganMs) continue;
    const each = state === 'unfinished' ? undefined : await readList(objects, name);
    const days = [each?.spans.at(-1), each?.spans[0]].map((span) => span && spanName(span).slice(0, 10));
    const contents = each ? `  ${contentsText(each)}${days[0] ? `, ${days.join(' to ')}` : ''}` : '';
    const carried = each?.spans.some((span) => span.carried) ? ', some carried over' : '';
    const shortened = each && fullerBackup(each, lists.slice(i + 1)) ? ', under a shortened retention' : '';
    const hold = held.some((other) => other.name === name) ? ', held' : '';
    if (each && inventory.faultsOfAll(piecesOf(each)).length > 0) damaged.add(name);
    const condition = damaged.has(name) ? 'damaged' : state;
    print(`${name}  ${condition.padEnd(10)}  cluster ${origin.slice(0, 8)}${contents}${carried}${shortened}${hold}\n`);
  }
  for (const { name } of unreadable) print(`${name}  unreadable\n`);
  if (unreadable.length > 0)
    throw failed(
      unreadable.map(({ error }) => errorMessage(error)),
      'lists cannot be read',
    );
  const newest = newestComplete(history)?.name;
  if (newest === undefined || !damaged.has(newest)) return;
  const remedy = '`timbala backup verify` names the objects that it lacks. The next backup saves their days again';
  throw new TimbalaError('BACKUP_DAMAGED', `the newest backup, ${newest}, is damaged. ${remedy}`);
}

/** Throws BACKUP_DAMAGED. */
export async function verify({ place, name, readsAll }: Action<'verify'>, ports: BackupPorts): Promise<void> {
  const objects = await ports.openObjects(place, 'read');
  const chosen = await chooseBackup(objects, name);
  const progress = new Progress(ports);
  const { faults, samplesCount } = await verifyBackup(
    objects,
    chosen,
    readsAll ? await ports.openScratch() : undefined,
    (state) => progress.show({ ...state, fraction: state.share, what: state.span }),
  ).finally(() => progress.end());
  if (faults.length > 0) throw failed(faults, `backup ${chosen.name} is damaged or incomplete`);
  const checked = readsAll
    ? `${count(samplesCount, 'sample')} in ${sizeText(bytesOf(chosen))} were read, and are those that were saved`
    : `all objects are there (${sizeText(bytesOf(chosen))}). --read also checks their contents`;
  ports.print(`Backup ${chosen.name}: ${checked}.\n`);
  for (const warning of chosen.warnings)
    ports.tell(`It ${chosen.state === 'partial' ? 'is partial' : 'has a warning'}: ${warning}.\n`);
}

function failed(faults: readonly string[], what: string): TimbalaError {
  const lines = faults.slice(0, faultsShownMax).map((fault) => `\n  ${fault}`);
  const more = faults.length > faultsShownMax ? `\n  and ${faults.length - faultsShownMax} more` : '';
  return new TimbalaError('BACKUP_DAMAGED', `${what}:${lines.join('')}${more}`);
}

/** Throws OBJECTS_DENIED at the end if the store has kept something that should go. */
export async function prune({ place, keep, isTrial }: Action<'prune'>, ports: BackupPorts): Promise<void> {
  const { print } = ports;
  // Opened for reading, so that a mistyped directory is an error.
  const objects = await ports.openObjects(place, 'read');
  const { backups, objectsCount, sizeBytes, held, denial } = await pruneBackups(objects, keep, isTrial);
  for (const name of backups) print(`${name}\n`);
  const what = `${count(backups.length, 'backup')} and ${count(objectsCount, 'object')} (${sizeText(sizeBytes)})`;
  print(isTrial ? `Would remove ${what}.\n` : `Removed ${what}.\n`);
  tellHeld(held, objects.place, ports);
  if (denial) throw denial;
}

export async function release({ place, name }: Action<'release'>, { openObjects, print }: BackupPorts): Promise<void> {
  await releaseBackup(await openObjects(place, 'read'), name);
  print(`Backup ${name} is no longer held. It will be pruned like any other backup.\n`);
}

function tellHeld(held: BackupList['held'], place: string, { tell }: BackupPorts): void {
  for (const { what, remedy } of held?.map((each) => heldProblem(each, place)) ?? []) tell(`${what} ${remedy}\n`);
}
