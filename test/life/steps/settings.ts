// Steps that change the configuration file and --retention, rightly and wrongly, and take the change back.
import { secondMs } from '../../../src/base/index.ts';
import { pick } from '../life.ts';
import { type FileSettings, mistakes } from '../settings.ts';
import type { Retention } from '../site.ts';
import type { Scene, Step } from './step.ts';

async function edit({ life, site }: Scene, change: Partial<FileSettings>): Promise<string | undefined> {
  const settings = { ...site.settings, ...change };
  if (!site.mistake && JSON.stringify(settings) === JSON.stringify(site.settings)) return undefined;
  site.edit(settings);
  await life.around.wait(4 * secondMs);
  return `the file says ${JSON.stringify(change)}`;
}

export const setBucket: Step = (scene) => edit(scene, { bucket: pick(scene.random, ['on', 'on', 'never', 'off']) });

export const setSchedule: Step = (scene) => edit(scene, { hasSchedule: !scene.site.settings.hasSchedule });

export const setEntry: Step = (scene) =>
  edit(scene, { entry: scene.site.settings.entry ? undefined : pick(scene.random, ['everything', 'tests']) });

export const mistypeFile: Step = async ({ life, site, random }) => {
  const mistake = site.mistake ? undefined : pick(random, mistakes);
  site.edit(site.settings, mistake);
  await life.around.wait(4 * secondMs);
  return mistake ? `the file gets the mistake "${mistake}"` : 'the file is reverted';
};

export async function restartWith({ site }: Scene, retention: Retention): Promise<void> {
  site.retention = retention;
  for (const machine of site.machines) {
    await machine.stop();
    await site.startAll();
  }
}

function mistyping(wrong: (right: Retention) => Retention): Step {
  return async (scene) => {
    const { site } = scene;
    const right = { days: site.plan.retentionDays };
    const retention = JSON.stringify(site.retention) === JSON.stringify(right) ? wrong(right) : right;
    await restartWith(scene, retention);
    return `restart with the retention ${JSON.stringify(retention)}`;
  };
}

export const mistypeTime = mistyping(() => ({ days: 7 }));
export const mistypeSize = mistyping((right) => ({ ...right, sizeBytes: 5000 }));
