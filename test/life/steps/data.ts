// Steps that write, delete and correct samples.
import { dayMs, errorMessage, hourMs, minuteMs, secondMs } from '../../../src/base/index.ts';
import { pick } from '../life.ts';
import { absent, type Deletion, Holding, matching } from '../model.ts';
import { ledger, samplesOf, type Series, seriesNamed } from '../series.ts';
import { Violation } from '../surroundings.ts';
import { dayText, type Scene, type Step } from './step.ts';

export const write: Step = async ({ life, site, random }) => {
  const timeMs = Math.floor(life.around.nowMs / minuteMs) * minuteMs;
  await life.write(site, life.samplesAt([timeMs], life.series, random), random);
  return 'write';
};

export const writeLate: Step = async ({ life, site, random }) => {
  const startMs = pick(random, life.daysMs);
  const timeMs = startMs + random.below(24) * hourMs + 30 * minuteMs;
  await life.write(site, life.samplesAt([timeMs], life.series, random), random);
  return `write late, on ${dayText(startMs)}`;
};

/** If a cluster can't keep so old a delete, the operator lets it end where the error says. */
function remove(scene: Scene, series: Series, startMs: number, endMs: number): Promise<Deletion> {
  return removeExactly(scene, series, startMs, endMs).catch((error: unknown) => {
    const [, laterEnd] = /DELETE_TOO_OLD: .*? ends before ([^,]+),/.exec(errorMessage(error)) ?? [];
    if (laterEnd === undefined) throw error;
    scene.life.deletions.pop();
    return removeExactly(scene, series, startMs, Date.parse(laterEnd));
  });
}

async function removeExactly(
  { life, site, random }: Scene,
  series: Series,
  startMs: number,
  endMs: number,
): Promise<Deletion> {
  const { expected } = site;
  const range = { series: series.id, startMs, endMs };
  const deletion = { ...range, before: expected.contents.samples.only(matching(range)) };
  life.deletions.push(deletion);
  const [start, end] = [startMs, endMs].map((timeMs) => String(timeMs / secondMs)) as [string, string];
  const asked = new URLSearchParams({ 'match[]': `{id="${series.id}"}`, start, end });
  await expected.deleting(matching(range), () =>
    site.insist(site.anyNode(random), `POST /api/v1/admin/tsdb/delete_series?${asked}`, series.tenant),
  );
  const { applied, known } = expected.contents;
  const added = new Set([deletion]);
  expected.change({ applied: applied.union(added), known: known.union(added) });
  return deletion;
}

const anySeries = ({ life, random }: Scene): Series =>
  pick(
    random,
    life.series.filter((series) => series !== ledger),
  );

export const deleteSamples: Step = async (scene) => {
  const { life, random } = scene;
  const series = anySeries(scene);
  const dayStartMs = pick(random, life.daysMs);
  const [startMs, endMs] = pick(random, [
    [0, Math.floor(life.around.nowMs / secondMs - 1) * secondMs],
    [0, dayStartMs + 12 * hourMs],
    [dayStartMs, dayStartMs + 12 * hourMs],
  ] as const);
  await remove(scene, series, startMs, endMs);
  return `delete ${series.id} from ${dayText(startMs)} to ${dayText(endMs)}`;
};

/** The right values are smaller, so the wrong ones win if they come back. */
export const correct: Step = async (scene) => {
  const { life, site, random } = scene;
  const series = anySeries(scene);
  const startMs = pick(random, life.daysMs);
  const deletion = await remove(scene, series, startMs, startMs + dayMs - secondMs);
  const right = deletion.before.cells.flatMap(({ values, ...place }) => {
    const value = Math.max(...values);
    return value === absent ? [] : [{ ...place, value: series.kind === 'histogram' ? value : value / 2 }];
  });
  // A histogram is written again as it was, so its return shows nothing.
  if (series.kind === 'histogram') deletion.before = new Holding();
  await life.write(site, right, random);
  return `correct ${series.id} on ${dayText(startMs)}`;
};

/** No slot that had a result is without one afterwards, and each day with samples has one. */
export const backfill: Step = async ({ life, site, random }) => {
  const { expected, settings, plan, retention } = site;
  const mayBeHidden = (settings.entry ?? site.restoredEntry ?? retention.sizeBytes) !== undefined;
  if (!settings.hasRules || site.isTroubled || expected.hasLosses || mayBeHidden) return undefined;
  const node = site.anyNode(random);
  const isRetained = (timeMs: number): boolean => !expected.isHidden({ series: 'a', timeMs });
  const slotsMs = async (): Promise<number[]> =>
    (await site.query(node, 'meter:count[20y]')).series.flatMap(samplesOf).map(({ timeMs }) => timeMs);
  const before = await slotsMs();
  const flags = pick(random, [[], ['--replace', '--yes']]);
  const { status } = await site.command([
    ...`rules backfill meter:count --start=${dayText(Math.min(...life.daysMs))}`.split(' '),
    ...flags,
    ...(plan.hasTenants ? ['--tenant=default'] : []),
    `--http-addr=${site.addressOf(node)}`,
  ]);
  const after = await slotsMs();
  const goneMs = before.find((slotMs) => isRetained(slotMs) && !after.includes(slotMs));
  if (goneMs !== undefined) throw new Violation('command', `the backfill has removed the result of ${dayText(goneMs)}`);
  const uncounted = expected.contents.samples.cells.find(
    ({ series, timeMs, values }) =>
      series === seriesNamed('a').id &&
      !values.has(absent) &&
      isRetained(timeMs) &&
      timeMs < life.around.nowMs - 2 * dayMs &&
      !after.some((slotMs) => timeMs <= slotMs && slotMs < timeMs + dayMs),
  );
  if (status === 0 && uncounted)
    throw new Violation('command', `the backfill has no result for ${dayText(uncounted.timeMs)}`);
  return `${['backfill', ...flags].join(' ')}: status ${status}`;
};
