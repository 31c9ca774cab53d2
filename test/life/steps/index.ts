// All steps, and the last one of each life.
import { hourMs, secondMs } from '../../../src/base/index.ts';
import * as backups from './backups.ts';
import * as damage from './damage.ts';
import * as data from './data.ts';
import * as events from './events.ts';
import * as replacements from './replacements.ts';
import * as settings from './settings.ts';
import type { Step } from './step.ts';

export const steps = {
  write: data.write,
  writeLate: data.writeLate,
  deleteSamples: data.deleteSamples,
  correct: data.correct,
  backfill: data.backfill,
  setBucket: settings.setBucket,
  setSchedule: settings.setSchedule,
  setEntry: settings.setEntry,
  mistypeFile: settings.mistypeFile,
  mistypeTime: settings.mistypeTime,
  mistypeSize: settings.mistypeSize,
  backup: backups.backup,
  prune: backups.prune,
  verify: backups.verify,
  restore: backups.restore,
  sync: backups.sync,
  compare: backups.compare,
  loseSite: backups.loseSite,
  recoverBucket: backups.recoverBucket,
  passHours: events.passHours,
  passDays: events.passDays,
  killNode: events.killNode,
  wipeNode: events.wipeNode,
  replaceNode: replacements.replaceNode,
  returnLostNode: replacements.returnLostNode,
  removeLostStores: replacements.removeLostStores,
  addNode: events.addNode,
  removeNode: events.removeNode,
  tryCopy: events.tryCopy,
  jumpClock: events.jumpClock,
  bucketAway: events.bucketAway,
  bucketLoses: events.bucketLoses,
  bucketEmptied: events.bucketEmptied,
  unmount: events.unmount,
  fillBesideDamage: damage.fillBesideDamage,
} as const;

export type StepName = keyof typeof steps;

/** A life has the steps of one of these, and a few others. If it had all, those that belong together would seldom meet. */
export const themes: readonly (readonly StepName[])[] = [
  ['bucketAway', 'bucketLoses', 'bucketEmptied', 'recoverBucket', 'compare', 'restore', 'setBucket', 'writeLate'],
  ['deleteSamples', 'correct', 'restore', 'restore', 'sync', 'loseSite', 'backfill'],
  ['setEntry', 'setBucket', 'setSchedule', 'mistypeFile', 'mistypeTime', 'mistypeSize', 'restore', 'killNode'],
  ['killNode', 'wipeNode', 'fillBesideDamage', 'addNode', 'removeNode', 'bucketLoses', 'correct', 'restore'],
  ['passDays', 'jumpClock', 'tryCopy', 'unmount', 'prune', 'verify', 'loseSite', 'write'],
  [
    'replaceNode',
    'replaceNode',
    'replaceNode',
    'returnLostNode',
    'removeLostStores',
    'correct',
    'setEntry',
    'mistypeTime',
    'passDays',
  ],
];

/** The operator mends what is broken, and takes back what was mistyped. */
const mend: Step = async (scene) => {
  const { life, site } = scene;
  const { bucket, archive, retentionDays } = site.plan;
  bucket.isAway = false;
  events.returnObjects(site);
  if (archive.place.unmounted) await events.unmount(scene);
  site.edit({ ...site.settings, entry: undefined, ...(site.settings.bucket === 'off' && { bucket: 'on' }) });
  const isMistyped = site.retention.days !== retentionDays || site.retention.sizeBytes !== undefined;
  await (isMistyped ? settings.restartWith(scene, { days: retentionDays }) : site.startAll());
  await life.around.wait(4 * secondMs);
  return 'all is mended';
};

/** Shows what the last backup holds. */
const drill: Step = async (scene) =>
  (await backups.replaceSite(scene, 1)) && 'the last backup is restored into a new node';

const rest: Step = async ({ life }) => life.pass(2 * hourMs).then(() => '2 hours pass');

export const lastSteps: readonly Step[] = [mend, backups.recoverBucket, rest, drill];
