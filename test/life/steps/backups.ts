// Steps with the commands of backups. Some are killed on their way.
import { dayMs, type SeededRandom } from '../../../src/base/index.ts';
import type { Backup } from '../archive.ts';
import type { CommandOutcome } from '../commands.ts';
import { pick } from '../life.ts';
import { absent, type Choice, type Contents, Holding, keyOf, type Transfer, transferred } from '../model.ts';
import { entries } from '../settings.ts';
import type { Site } from '../site.ts';
import { Violation } from '../surroundings.ts';
import { dayText, type Scene, type Step } from './step.ts';

const maybeKilled = (random: SeededRandom): number | undefined =>
  random.below(5) === 0 ? 1 + random.below(pick(random, [20, 150])) : undefined;

const to = ({ site, random }: Scene): string => `--http-addr=${site.addressOf(site.anyNode(random))}`;

export async function save(scene: Scene, flags: readonly string[] = [], killedAt?: number): Promise<CommandOutcome> {
  const { life, site } = scene;
  const { archive } = site.plan;
  const beganMs = life.around.nowMs;
  const outcome = await site.command(['backup', `--to=${archive.place.url}`, ...flags, to(scene)], killedAt);
  await archive.look();
  if (outcome.status === 0 && !archive.place.unmounted && !archive.hasBackupSince(beganMs))
    throw new Violation('command', `the place has no new backup, though the command says: ${outcome.output}`);
  return outcome;
}

export const backup: Step = async (scene) => {
  const { site, random } = scene;
  const { status, output } = await save(scene, [], maybeKilled(random));
  const { place, kept } = site.plan.archive;
  const mayFail = place.unmounted ?? (kept.length === 0 && (site.isTroubled || site.expected.hasLosses));
  if (status === 1 && !mayFail) throw new Violation('recovery', `no backup can be made: ${output}`);
  return `backup: status ${status}`;
};

export const prune: Step = async ({ site, random }) => {
  const { status } = await site.command(
    ['backup', 'prune', `--from=${site.plan.archive.place.url}`],
    maybeKilled(random),
  );
  return `prune: status ${status}`;
};

export const verify: Step = async ({ site, random }) => {
  const { kept, place } = site.plan.archive;
  if (kept.length === 0 || place.unmounted) return undefined;
  const { name } = pick(random, kept);
  const { status, output } = await site.command([
    'backup',
    'verify',
    `--from=${place.url}`,
    `--backup=${name}`,
    '--read',
  ]);
  if (status !== 0) throw new Violation('recovery', output);
  return `verify ${name}`;
};

interface Sending {
  readonly words: readonly string[];
  readonly from: Contents;
  /** What else the command must know of deletes. */
  readonly others?: readonly Contents[];
  readonly choice?: Choice;
  readonly deleted?: Transfer['deleted'];
  readonly killedAt?: number | undefined;
}

async function send({ life, site }: Scene, sending: Sending): Promise<CommandOutcome> {
  const { words, from, others = [], choice = () => true, deleted, killedAt } = sending;
  const { expected } = site;
  const known = [from, ...others].reduce((all, each) => all.union(each.known), expected.contents.known);
  const stored = transferred({ from, choice, deleted, known, all: life.deletions });
  // The site may now have samples again that a delete had removed from it.
  if (deleted === 'restore') expected.change({ known: expected.contents.known.intersection(from.applied) });
  let outcome: CommandOutcome = { status: 1, output: '' };
  await expected.storing(stored, async () => {
    outcome = await site.command([...words, ...(deleted ? [`--deleted=${deleted}`] : [])], killedAt);
    return outcome.status === 0;
  });
  const isWhole = outcome.status === 0 && !sending.choice && deleted !== 'restore';
  if (isWhole) expected.change({ known: expected.contents.known.union(from.known) });
  return outcome;
}

export function restoreFrom(scene: Scene, owner: Site, chosen: Backup, sending: Partial<Sending> = {}) {
  const { place, kept, newest } = owner.plan.archive;
  const named = chosen === newest ? [] : [`--backup=${chosen.name}`];
  return send(scene, {
    ...sending,
    words: ['restore', `--from=${place.url}`, ...named, ...(sending.words ?? []), to(scene)],
    from: chosen.contents,
    others: kept.slice(kept.indexOf(chosen)).map(({ contents }) => contents),
  });
}

const anyChoice = (random: SeededRandom): Transfer['deleted'] => pick(random, [undefined, 'skip', 'skip', 'restore']);

export const restore: Step = async (scene) => {
  const { life, site, random } = scene;
  const owner = pick(random, life.sites);
  const { kept, place } = owner.plan.archive;
  if (kept.length === 0 || place.unmounted) return undefined;
  const chosen = pick(random, [pick(random, kept), ...kept.slice(-1)]);
  const { id } = pick(random, life.series);
  const startMs = pick(random, life.daysMs);
  const selected = {
    words: [`{id="${id}"}`, `--start=${dayText(startMs)}`],
    choice: (cell) => cell.series === id && cell.timeMs >= startMs,
  } satisfies Partial<Sending>;
  const sending = { ...(random.below(3) === 0 && selected), deleted: anyChoice(random), killedAt: maybeKilled(random) };
  const { status } = await restoreFrom(scene, owner, chosen, sending);
  const what = [chosen.name, owner === site ? '' : `of ${owner.plan.name}`, ...(sending.words ?? [])].join(' ').trim();
  return `restore ${what}, deleted: ${sending.deleted}: status ${status}`;
};

export const sync: Step = async (scene) => {
  const { life, site, random } = scene;
  const origin = life.sites.find((other) => other !== site);
  if (!origin) return undefined;
  const { contents, isHidden } = origin.expected;
  const deleted = anyChoice(random);
  const { status } = await send(scene, {
    words: ['sync', ...[origin, site].map((each) => each.addressOf(each.anyNode(random)))],
    from: { ...contents, samples: contents.samples.givingUp(isHidden) },
    deleted,
    killedAt: maybeKilled(random),
  });
  return `sync from ${origin.plan.name}, deleted: ${deleted}: status ${status}`;
};

/** If it finds the same samples, the site shows all that the backup has. */
export const compare: Step = async ({ life, site, random }) => {
  const { newest, place } = site.plan.archive;
  if (!newest || place.unmounted) return undefined;
  const node = site.anyNode(random);
  const endMs = Math.floor(Math.min(newest.madeMs, life.around.nowMs - dayMs) / dayMs - 1) * dayMs;
  const { status } = await site.command(['compare', place.url, site.addressOf(node), `--end=${dayText(endMs)}`]);
  const shown = Holding.of((await site.read(node)).flatMap(({ samples }) => samples));
  const lacking = newest.contents.samples.cells.find(
    (cell) =>
      cell.timeMs < endMs &&
      !cell.values.has(absent) &&
      !site.expected.isHidden({ ...cell, timeMs: cell.timeMs - dayMs }) &&
      shown.valuesAt(cell).has(absent),
  );
  if (status === 0 && lacking && !site.plan.bucket.isAway)
    throw new Violation('command', `compare finds the same samples, but the site lacks ${keyOf(lacking)}`);
  return `compare: status ${status}`;
};

/** The steps of the manual after the loss of a site. The old one ends first. */
export async function replaceSite(scene: Scene, nodesCount: number): Promise<Site | undefined> {
  const { life, site: old, random } = scene;
  const { archive } = old.plan;
  if (!archive.newest || archive.place.unmounted) return undefined;
  for (const machine of old.machines) machine.kill();
  await archive.look();
  const { newest } = archive;
  const site = await life.found({ ...old.plan, nodesCount, settings: old.settings });
  life.sites[life.sites.indexOf(old)] = site;
  const moved = { ...scene, site };
  const killedAt = maybeKilled(random);
  if (killedAt !== undefined) await restoreFrom(moved, old, newest, { deleted: 'skip', killedAt });
  const { status, output } = await restoreFrom(moved, old, newest, { deleted: 'skip' });
  if (status !== 0) throw new Violation('recovery', `the restore into a new site fails: ${output}`);
  site.expected.change({ applied: newest.contents.applied, known: newest.contents.known });
  const limits = await site.command(['config', 'get', 'limits', to(moved)]);
  const brought = (['everything', 'tests'] as const).find((name) => limits.output.includes(entries[name].match));
  site.restoredEntry = site.settings.entry ? undefined : brought;
  archive.belongTo(site);
  const takeOver = await save(moved, ['--take-over']);
  if (takeOver.status !== 0) throw new Violation('recovery', `the new site makes no backup: ${takeOver.output}`);
  return site;
}

export const loseSite: Step = async (scene) => {
  const nodesCount = scene.site.isCluster ? pick(scene.random, [3, 3, 4]) : 1;
  const site = await replaceSite(scene, nodesCount);
  return site && `the site is lost, and restored as ${site.plan.name} with ${nodesCount} nodes`;
};

/** The steps of the manual after the bucket has lost objects. */
export const recoverBucket: Step = async (scene) => {
  const { site } = scene;
  const { newest, place } = site.plan.archive;
  if (!site.expected.hasLosses || site.isTroubled || place.unmounted) return undefined;
  await site.startAll();
  const { status, output } = newest
    ? await restoreFrom(scene, site, newest, { deleted: 'skip' })
    : { status: 0, output: '' };
  if (status !== 0) throw new Violation('recovery', `the restore after the loss of the bucket fails: ${output}`);
  // What the backup lacks is missing with a warning until the operator gives it up.
  await scene.life.checkAnswers(site, true);
  const givenUp = await site.command(['lost', 'give-up', '--yes', to(scene)]);
  // The nodes can't know that a bucket which they don't reach is empty.
  if (!site.reachesBucket && givenUp.output.includes('BUCKET_UNAVAILABLE')) return 'nothing is given up';
  if (givenUp.status !== 0) throw new Violation('command', givenUp.output);
  site.expected.giveUpLosses();
  return 'recover from the loss of the bucket';
};
