// Draws a life from a seed, plays it, and shortens one that fails.
import { errorMessage, SeededRandom } from '../../src/base/index.ts';
import { type Birth, Life, pick } from './life.ts';
import { plant } from './planted.ts';
import type { FileSettings } from './settings.ts';
import { lastSteps, type StepName, steps, themes } from './steps/index.ts';
import type { Step } from './steps/step.ts';
import { Violation } from './surroundings.ts';

export interface PlannedStep {
  readonly name: StepName;
  readonly seed: number;
}

export interface LifePlan {
  readonly birth: Birth;
  readonly steps: readonly PlannedStep[];
  /** The name of a bug of planted.ts. */
  readonly planted?: string | undefined;
}

export interface Played {
  /** What the steps have done. */
  readonly story: readonly string[];
  /** How many steps of the plan were begun. */
  readonly begunCount: number;
  readonly violation: Violation | undefined;
}

const stepsCount = 16;

/** Odd seeds give a cluster. */
export function planOf(seed: number): LifePlan {
  const random = new SeededRandom(seed);
  const has = (share: number): boolean => random.float() < share;
  const settings = (): FileSettings => ({
    bucket: has(0.7) ? 'on' : 'off',
    hasSchedule: has(0.4),
    hasRules: has(0.4),
    entry: has(0.1) ? pick(random, ['everything', 'tests']) : undefined,
  });
  const birth = {
    seed,
    nodesCount: seed % 2 === 0 ? 1 : pick(random, [3, 3, 3, 4, 5]),
    hasTenants: has(0.3),
    retentionDays: has(0.3) ? 76 : 3650,
    settings: settings(),
    secondSite: has(0.3) ? settings() : undefined,
  };
  const others = (Object.keys(steps) as StepName[]).filter(() => has(0.15));
  const names: StepName[] = ['backup', 'backup', 'passHours', ...pick(random, themes), ...others];
  return {
    birth,
    steps: Array.from({ length: stepsCount }, () => ({ name: pick(random, names), seed: random.uint32() })),
  };
}

/** `show` gets the logs of nodes and the output of commands. */
export async function play(plan: LifePlan, show: (line: string) => void = () => undefined): Promise<Played> {
  const life = new Life(plan.birth, show);
  const story: string[] = [];
  let begunCount = 0;
  const take = async (step: Step, name: string, random: SeededRandom, index: number): Promise<void> => {
    const site = life.sites[index] ?? life.sites[0];
    if (!site) return;
    const told = `${site.plan.name}: `;
    const at = story.push(told + name) - 1;
    const done = await life.step(async () => {
      const text = await step({ life, site, random });
      if (text !== undefined) story[at] = told + text;
      return text;
    });
    if (done === undefined) story.pop();
  };
  const removeBug = plan.planted ? plant(plan.planted) : undefined;
  const leave = life.around.enter();
  try {
    await life.step(() => life.begin().then(() => 'birth'));
    for (const { name, seed } of plan.steps) {
      begunCount++;
      const random = new SeededRandom(seed);
      await take(steps[name], name, random, Number(random.below(3) === 0));
    }
    for (const index of life.sites.keys())
      for (const step of lastSteps) await take(step, step.name, new SeededRandom(index), index);
    return { story, begunCount, violation: undefined };
  } catch (error) {
    const text = error instanceof Error ? error.stack : undefined;
    const violation = error instanceof Violation ? error : new Violation('process', text ?? errorMessage(error));
    return { story, begunCount, violation };
  } finally {
    removeBug?.();
    leave();
  }
}

/** Leaves out steps while the life still breaks the same promise. No single step of the result can be left out. */
export async function shorten(plan: LifePlan, failed: Played): Promise<Played> {
  let kept = plan.steps.slice(0, failed.begunCount);
  let shortest = failed;
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let end = kept.length; end > 0; end = Math.min(end - size, kept.length)) {
      const fewer = kept.toSpliced(Math.max(0, end - size), Math.min(size, end));
      const played = await play({ ...plan, steps: fewer });
      if (played.violation?.promise === failed.violation?.promise)
        [kept, shortest] = [fewer.slice(0, played.begunCount), played];
    }
  }
  return shortest;
}

export function report({ birth }: LifePlan, { story, violation }: Played): string {
  const { seed, ...others } = birth;
  const lines = [`seed ${seed}: ${violation?.promise}: ${violation?.message}`, JSON.stringify(others), ...story];
  return lines.join('\n  ');
}
