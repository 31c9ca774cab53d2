// Samples only leave a store by a delete or by retention. If a backup lacks others, the last one with them is *held*: no prune removes it
// until the samples are back or past retention, or an operator releases it. Each complete list names all backups that are held.
import { dayMs, TimbalaError } from '../base/index.ts';
import type { ObjectStore } from '../ports/index.ts';
import type { OriginFacts } from './contracts.ts';
import { fullerBackup, type History, readHistory } from './history.ts';
import { type BackupList, daysOf, type HeldBackup, readList, type SavedSpan } from './list.ts';
import { daysText } from './spans.ts';

/** A crash may take back the last samples that were read but not acknowledged, and that is no loss. */
const lostFractionMin = 0.01;
/** A shortened retention can be undone for a day. The second day leaves time for a backup after that. */
const undoMs = 2 * dayMs;
const releasedPrefix = 'released/';

type HeldDay = HeldBackup['days'][number];

/** Without the own metrics, which a sync does not bring back. Undefined if the day has no totals. */
const countOf = ({ totals }: SavedSpan): number | undefined =>
  totals && totals.all.samplesCount - totals.own.samplesCount;

/** Those of the days of which the spans have too little, although they are retained. */
function lacking(days: readonly HeldDay[], spans: readonly SavedSpan[], retainedFromMs: number): HeldDay[] {
  const counts = new Map(daysOf(spans).map((day) => [day.startMs, countOf(day) ?? Infinity]));
  return days.filter(
    ({ startMs, samplesCount }) =>
      startMs >= retainedFromMs && (counts.get(startMs) ?? 0) < samplesCount * (1 - lostFractionMin),
  );
}

/** The days of `before` that have vanished or shrunk in `spans` without a reason. Totals do not tell what a delete has matched. */
function vanishedDays(before: BackupList, spans: readonly SavedSpan[], facts: OriginFacts): HeldDay[] {
  const applied = new Set(before.areDeletesSettled ? before.deletes.map(({ id }) => id) : []);
  for (const id of before.spans.flatMap(({ carried }) => carried?.missedDeletes ?? [])) applied.delete(id);
  const deletes = facts.deletes.filter(({ id }) => !applied.has(id));
  const days = daysOf(before.spans)
    .filter(({ startMs }) => startMs >= (facts.selectorHorizonMs ?? -Infinity))
    .filter((day) => !deletes.some(({ startMs, endMs }) => startMs < day.endMs && endMs >= day.startMs))
    .map((day) => ({ startMs: day.startMs, samplesCount: countOf(day) ?? 1 }));
  return lacking(days, spans, facts.retainedFromMs);
}

/**
 * The backups that a new one is compared with: the `newest`, and, if that was made under a shorter retention than today's, those before
 * it with the days that it lacks. The last one of another cluster needs no hold, because no prune removes it. Throws the errors
 * of `readList`.
 */
export async function comparedBackups(
  objects: ObjectStore,
  history: History,
  newest: BackupList | undefined,
  facts: OriginFacts,
): Promise<BackupList[]> {
  if (newest?.origin !== facts.id) return [];
  const index = history.lists.findIndex(({ name }) => name === newest.name);
  const name = facts.retainedFromMs < newest.retainedFromMs && fullerBackup(newest, history.lists.slice(index + 1));
  const fuller = name ? await readList(objects, name) : undefined;
  const spans = fuller?.spans.filter(({ startMs }) => startMs < newest.retainedFromMs) ?? [];
  return [newest, ...(await comparedBackups(objects, history, fuller && { ...fuller, spans }, facts))];
}

/** The holds that begin if a backup has these spans. */
export function newlyHeld(
  compared: readonly BackupList[],
  spans: readonly SavedSpan[],
  facts: OriginFacts,
): HeldBackup[] {
  return compared
    .map((before) => ({ name: before.name, days: vanishedDays(before, spans, facts) }))
    .filter(({ days }) => days.length > 0);
}

/**
 * What remains of the holds if a backup has these spans. A mistyped retention must not end one, so the longest retention of the recent
 * backups counts. Throws the errors of the store.
 */
export async function stillHeld(
  objects: ObjectStore,
  history: History,
  spans: readonly SavedSpan[],
  facts: OriginFacts,
): Promise<HeldBackup[]> {
  const complete = history.lists.filter(({ state }) => state === 'complete');
  const recent = complete.filter(({ madeMs }, i) => i === 0 || madeMs > facts.nowMs - undoMs);
  const retainedFromMs = Math.min(...[facts, ...recent].map((each) => each.retainedFromMs));
  return (await readHeld(objects, history))
    .map(({ name, days }) => ({ name, days: lacking(days, spans, retainedFromMs) }))
    .filter(({ days }) => days.length > 0);
}

/** The backups that are held now. Release 0.3.0 passes no holds on, so its lists do not count. */
export async function readHeld(objects: ObjectStore, { lists }: History): Promise<HeldBackup[]> {
  const { held = [] } = lists.find(({ state, number }) => state === 'complete' && number !== undefined) ?? {};
  if (held.length === 0) return [];
  const released = await Array.fromAsync(objects.list(releasedPrefix), ({ key }) => key);
  return held.filter(({ name }) => lists.some((list) => list.name === name) && !released.includes(releaseKey(name)));
}

const releaseKey = (name: string): string => `${releasedPrefix}${name}`;

/** From now on a prune treats the backup like any other. Throws BACKUP_NOT_FOUND, and the errors of the store. */
export async function releaseBackup(objects: ObjectStore, name: string): Promise<void> {
  const held = await readHeld(objects, await readHistory(objects));
  if (!held.some((each) => each.name === name)) {
    const remedy = '`timbala backup list` shows the held backups';
    throw new TimbalaError('BACKUP_NOT_FOUND', `${objects.place} has no backup ${name} that is held. ${remedy}`);
  }
  await objects.put(releaseKey(name), new Uint8Array());
}

export function heldProblem({ name, days }: HeldBackup, place: string): { what: string; remedy: string } {
  const lost = daysText(days.map(({ startMs }) => ({ startMs, endMs: startMs + dayMs })));
  return {
    what: `Samples of ${lost} have vanished without a delete. Backup ${name} has them, and is not pruned.`,
    remedy:
      `Restore them with \`timbala restore --from=${place} --backup=${name}\`, or accept the loss ` +
      `with \`timbala backup release --from=${place} --backup=${name}\`.`,
  };
}
