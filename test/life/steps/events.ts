// What happens to a site: time passes, and machines, clocks, the bucket and the place of backups fail.
import { dayMs, hourMs, minuteMs, secondMs, SeededRandom } from '../../../src/base/index.ts';
import { pick } from '../life.ts';
import { Machine } from '../machine.ts';
import type { Site } from '../site.ts';
import { Violation } from '../surroundings.ts';
import { save } from './backups.ts';
import type { Scene, Step } from './step.ts';

function passing(hours: readonly number[]): Step {
  return async ({ life, random }) => {
    const beganMs = life.around.nowMs;
    const durationMs = pick(random, hours) * hourMs;
    await life.pass(durationMs);
    for (const site of life.sites) {
      const { archive } = site.plan;
      const isDue = site.settings.hasSchedule && site.hasItsFile && !archive.place.unmounted && archive.kept.length > 0;
      const hasSaved = async (): Promise<boolean> => archive.look().then(() => archive.hasBackupSince(beganMs));
      if (isDue && durationMs > 12 * hourMs && !(await life.around.soon(hasSaved, 2 * hourMs)))
        throw new Violation('recovery', `the schedule of ${site.plan.name} makes no backups`);
    }
    return `${durationMs / hourMs} hours pass`;
  };
}

export const passHours = passing([1, 3, 7, 13]);
export const passDays = passing([30, 3 * 24, 40 * 24, 400 * 24]);

/** Whether the cluster says that it can do without this node. */
export async function mayStop({ life, site }: Scene, machine: Machine): Promise<boolean> {
  const isSpare = async (): Promise<boolean> => (await site.ask(machine, 'GET /-/may-stop'))?.status === 200;
  return site.running.length === site.machines.length && (await life.around.soon(isSpare, 5 * minuteMs));
}

export const killNode: Step = async (scene) => {
  const { site, random } = scene;
  const machine = site.anyNode(random);
  if (site.isCluster && random.below(2) === 0 && (await mayStop(scene, machine))) {
    machine.kill();
    return `${machine.host} is killed, and stays down`;
  }
  machine.kill();
  await site.startAll();
  return `${machine.host} is killed, and all nodes are started`;
};

export const wipeNode: Step = async (scene) => {
  const { site, random } = scene;
  const machine = site.anyNode(random);
  if (!site.isCluster || !(await mayStop(scene, machine))) return undefined;
  machine.kill();
  machine.wipe();
  await site.startAll();
  return `${machine.host} gets an empty disk`;
};

export const addNode: Step = async ({ life, site }) => {
  if (!site.isCluster || site.machines.length === 5) return undefined;
  site.machines.push(new Machine(life.around));
  await site.startAll();
  return 'a node is added';
};

export const removeNode: Step = async (scene) => {
  const { life, site, random } = scene;
  const machine = site.anyNode(random);
  if (site.machines.length <= 3 || !(await mayStop(scene, machine))) return undefined;
  machine.kill();
  const words = ['cluster', 'remove', `${machine.host}:7946`, `--http-addr=${site.addressOf(site.anyNode(random))}`];
  site.machines.splice(site.machines.indexOf(machine), 1);
  if (!(await life.around.soon(async () => (await site.command(words)).status === 0, 10 * minuteMs)))
    throw new Violation('command', `${machine.host} can't be removed`);
  return `${machine.host} dies, and is removed`;
};

/** The first time, a snapshot of a disk is taken. The second time it is started elsewhere, with the files of the site. */
export const tryCopy: Step = async ({ life, site, random }) => {
  const copy = life.copies.get(site);
  if (!copy) {
    const original = site.anyNode(random);
    const made = new Machine(life.around);
    const { identityText } = made.disk;
    made.disk = Object.assign(original.disk.afterCrash(new SeededRandom(random.uint32())), { identityText });
    life.copies.set(site, made);
    return `the disk of ${original.host} is copied`;
  }
  life.copies.delete(site);
  await site.start(copy);
  await life.pass(7 * hourMs);
  copy.kill();
  return 'the copy runs for 7 hours';
};

/** Senders have right clocks, and write to other nodes meanwhile or wait. */
export const jumpClock: Step = async (scene) => {
  const { life, site, random } = scene;
  const machine = site.anyNode(random);
  const days = pick(random, [400, 3, -3, -20]);
  machine.clockOffsetMs = days * dayMs;
  for (let i = 0; i < 3; i++) await life.around.skip(4 * minuteMs);
  const saves = random.below(2) === 0;
  if (saves) await save(scene);
  machine.clockOffsetMs = 0;
  await life.around.skip(2 * minuteMs);
  return `the clock of ${machine.host} is off by ${days} days for a while${saves ? ', during a backup' : ''}`;
};

/** The manual allows this at any time. Without it, the cache would hide what happens to the bucket. */
export function dropCaches({ machines }: Site): void {
  for (const { disk } of machines) {
    if (disk.exists('cache')) disk.removeTree('cache');
  }
}

export const bucketAway: Step = async ({ life, site }) => {
  const { bucket } = site.plan;
  if (!bucket.isAway && bucket.objects.size === 0) return undefined;
  bucket.isAway = !bucket.isAway;
  dropCaches(site);
  await life.around.wait(10 * secondMs);
  return bucket.isAway ? 'the bucket is away' : 'the bucket is back';
};

export function returnObjects({ plan: { bucket } }: Site): void {
  for (const [key, object] of bucket.withheld) if (!bucket.objects.has(key)) bucket.objects.set(key, object);
  bucket.withheld.clear();
}

/** The objects are put back at the next such step, or are gone for good. */
export const bucketLoses: Step = async ({ site, random }) => {
  const { objects, withheld } = site.plan.bucket;
  if (withheld.size > 0 && random.below(3) > 0) {
    returnObjects(site);
    return 'the bucket has its objects back';
  }
  if (withheld.size > 0) {
    withheld.clear();
    site.expected.loseMoved();
    return 'the objects are gone for good';
  }
  const values = [...objects].filter(([key]) => key.includes('/pages.'));
  if (values.length === 0) return undefined;
  const [someKey, { writtenMs }] = pick(random, values);
  const [what, isHit] = pick(random, [
    ['the older values', (_key, timeMs) => timeMs <= writtenMs + minuteMs],
    ['the values of one node', (key) => key.split('/')[1] === someKey.split('/')[1]],
    ['some values', (key) => key === someKey || random.below(2) === 0],
  ] as [string, (key: string, timeMs: number) => boolean][]);
  for (const [key, object] of values.filter((each) => isHit(each[0], each[1].writtenMs))) {
    withheld.set(key, object);
    objects.delete(key);
  }
  dropCaches(site);
  return `the bucket loses ${what}`;
};

export const bucketEmptied: Step = async ({ site }) => {
  const { objects, withheld } = site.plan.bucket;
  if (objects.size === 0) return undefined;
  objects.clear();
  withheld.clear();
  site.expected.loseMoved();
  dropCaches(site);
  return 'the bucket is emptied';
};

export const unmount: Step = async ({ site }) => {
  const { place, kept } = site.plan.archive;
  if (!place.unmounted && kept.length === 0) return undefined;
  [place.objects, place.unmounted] = place.unmounted ? [place.unmounted, undefined] : [new Map(), place.objects];
  return `the place of backups is ${place.unmounted ? 'not mounted' : 'mounted again'}`;
};
