// Decides from one seed what happens to machines that evaluate rules. Each fault strikes at a random step of an evaluation: a query, a
// write, a notification, or between them. Then all is mended, and the stored series and the notifications are checked.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { groupText, Incidents } from './incidents.ts';
import { type Machine, type RulePlant, Site } from './site.ts';

const faultsMs = 8 * minuteMs;
/** Enough to make up for the longest outage. */
const restMs = 9 * minuteMs;

export interface RuleRun {
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

export async function runRuleScenario(seed: number, plant: RulePlant = {}): Promise<RuleRun> {
  const counts: Record<string, number> = {};
  /** The next fault comes after so many steps. */
  let stepsLeft = Number.POSITIVE_INFINITY;
  let [hadOutage, isStriking] = [false, true];
  const machinesCount = [3, 5, 6, 3, 5, 6, 1][seed % 7] ?? 3;
  const documents = [{ name: `rules/default/n${seed}/g`, text: groupText }];
  const site: Site = new Site(
    seed,
    machinesCount,
    documents,
    {
      answer: (query, sight) => incidents.answer(query, sight),
      notified: (notices) => incidents.notified(notices),
      onStep: (machine) => {
        if (stepsLeft-- === 0 && isStriking) strike(machine);
      },
    },
    plant,
  );
  const { world, machines } = site;
  const { random } = world;
  const incidents = new Incidents(random, () => Math.floor(world.clock.nowMs()), faultsMs);
  const arm = (): void => void world.schedule(random.below(40 * secondMs), () => (stepsLeft = random.below(60)));
  const faults: Readonly<Record<string, (struck: Machine) => void>> = {
    kill: (struck) => site.kill(struck),
    pause: (struck) => site.pause(struck),
    split: (struck) => {
      // With five or six machines, the small side can still store samples.
      for (const machine of machines)
        machine.side = Number(
          machine === struck || (machinesCount > 3 && machine.index === (struck.index + 1) % machinesCount),
        );
    },
    zone: (struck) => {
      for (const machine of machines)
        if (machine === struck || (machinesCount === 6 && machine.index % 3 === struck.index % 3)) site.kill(machine);
    },
    outage: () => machines.forEach((machine) => site.kill(machine)),
  };
  const strike = (struck: Machine): void => {
    const kinds = Object.keys(faults).slice(0, seed % 3 === 0 ? undefined : -1);
    const kind = kinds[random.below(kinds.length)] ?? '';
    counts[kind] = (counts[kind] ?? 0) + 1;
    faults[kind]?.(struck);
    const lengthMs = random.below(2) === 0 ? random.below(15 * secondMs) : random.below(110 * secondMs);
    const isOutage = !site.takesWrites;
    hadOutage ||= isOutage;
    if (isOutage) incidents.backlog = { fromMs: world.clock.nowMs(), untilMs: world.clock.nowMs() + lengthMs };
    world.schedule(lengthMs, () => {
      for (const machine of machines) {
        machine.side = 0;
        site.resume(machine);
        site.start(machine);
      }
      // Senders have caught up before the next fault.
      world.schedule(isOutage ? lengthMs / 2 : 0, arm);
    });
  };
  for (const machine of machines) site.start(machine);
  world.schedule(20 * secondMs, arm);
  for (let passedMs = 0; passedMs < faultsMs + restMs; passedMs += 5 * secondMs) {
    isStriking = passedMs < faultsMs;
    await world.runSettledUntil(() => false, 5 * secondMs);
    if (!hadOutage) incidents.checkHeld();
  }
  counts['slots'] = incidents.checkEnd(site, hadOutage);
  counts['notifications'] = incidents.noticesCount;
  return { violations: incidents.violations, counts };
}
