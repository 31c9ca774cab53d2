// Decides from one seed what happens to machines that evaluate rules. Each fault strikes at a random step of an evaluation: a query, a
// write, a notification, or between them. Then all is mended, and the stored series and the notifications are checked.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { completionName, type RuleSample, slotName } from '../../src/rules/index.ts';
import { type Outage, RuleChecker, type SentNotice, type StoredCompletion } from './checker.ts';
import { groupText, Incidents, offsetMs, tenant } from './incidents.ts';
import { type Machine, type RulePlant, type Script, Site } from './site.ts';

/** Enough to make up for the longest outage, and for what a slow group has skipped. */
const restMs = 14 * minuteMs;

export interface RuleRun {
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

function faultsOf(site: Site): Readonly<Record<string, (struck: Machine) => void>> {
  const { machines } = site;
  const { length } = machines;
  return {
    kill: (struck) => site.kill(struck),
    pause: (struck) => site.pause(struck),
    split: (struck) => {
      // With five or six machines, the small side can still store samples.
      for (const machine of machines)
        machine.side = Number(machine === struck || (length > 3 && machine.index === (struck.index + 1) % length));
    },
    zone: (struck) => {
      for (const machine of machines)
        if (machine === struck || (length === 6 && machine.index % 3 === struck.index % 3)) site.kill(machine);
    },
    outage: () => machines.forEach((machine) => site.kill(machine)),
  };
}

export async function runRuleScenario(seed: number, plant: RulePlant = {}): Promise<RuleRun> {
  const counts: Record<string, number> = {};
  /** The next fault comes after so many steps. */
  let stepsLeft = Number.POSITIVE_INFINITY;
  const machinesCount = [3, 5, 6, 3, 5, 6, 1][seed % 7] ?? 3;
  const intervalMs = seed % 5 < 3 ? 10 * secondMs : minuteMs;
  const documents = [{ name: `rules/${tenant}/n${seed}/g`, text: groupText(intervalMs) }];
  const sent: SentNotice[] = [];
  const outages: Outage[] = [];
  const failedMs: number[] = [];
  const faultsMs: number[] = [];
  const completions: StoredCompletion[] = [];
  const hidden: StoredCompletion[] = [];
  const completionsOf = (samples: readonly RuleSample[]): StoredCompletion[] =>
    samples
      .filter(({ labels }) => labels.metricName === completionName)
      .map(({ labels, timeMs }) => ({
        name: rules.find(({ id }) => id === labels.get('rule_id'))?.name,
        slotMs: timeMs + offsetMs,
        atMs: nowMs(),
      }));
  const script: Script = {
    answer: (query, sight) => incidents.answer(query, sight),
    durationMsOf: (query) => incidents.durationMsOf(query),
    notified: (notices) => sent.push(...notices.map((notice) => ({ ...notice, atMs: nowMs() }))),
    stored(sample, isAcknowledged) {
      if (isAcknowledged) completions.push(...completionsOf([sample]));
      if (sample.labels.metricName === slotName && sample.value % 1 === -0.5) failedMs.push(sample.timeMs);
    },
    hidden: (samples) => hidden.push(...completionsOf(samples)),
    onStep: (machine) => {
      if (stepsLeft-- === 0 && nowMs() < quietFromMs) strike(machine);
    },
  };
  const site = new Site(seed, machinesCount, documents, script, plant);
  const { world, machines } = site;
  const { random } = world;
  const nowMs = (): number => Math.floor(world.clock.nowMs());
  const quietFromMs = nowMs() + 4 * minuteMs + 24 * intervalMs;
  const incidents = new Incidents(random, nowMs, { intervalMs, quietFromMs, isSlow: seed % 2 === 0 });
  const arm = (): void => void world.schedule(random.below(4 * intervalMs), () => (stepsLeft = random.below(60)));
  const faults = faultsOf(site);
  const strike = (struck: Machine): void => {
    const kinds = Object.keys(faults).slice(0, seed % 3 === 0 ? undefined : -1);
    const kind = kinds[random.below(kinds.length)] ?? '';
    counts[kind] = (counts[kind] ?? 0) + 1;
    faultsMs.push(nowMs());
    faults[kind]?.(struck);
    const lengthMs = random.below(random.below(2) === 0 ? 15 * secondMs : 90 * secondMs + 2 * intervalMs);
    let calmMs = 0;
    if (!site.takesWrites) {
      const fromMs = nowMs();
      const untilMs = nowMs() + lengthMs;
      // A sender that comes after the hold is only harmless if its series show no old value.
      const looksBack = random.below(2) === 0;
      const delayMs = looksBack ? 0 : Math.max(0, lengthMs - 30 * secondMs - intervalMs);
      outages.push({ fromMs, untilMs });
      incidents.backlog = { fromMs, untilMs: untilMs + delayMs, looksBack };
      calmMs = delayMs + (lengthMs + delayMs) / 2;
    }
    world.schedule(lengthMs, () => {
      for (const machine of machines) {
        machine.side = 0;
        site.resume(machine);
        site.start(machine);
      }
      // Senders have caught up before the next fault.
      world.schedule(calmMs, arm);
    });
  };
  for (const machine of machines) site.start(machine);
  const rules = [...(machines[0]?.manager?.runners.values() ?? [])].flatMap(({ group }) => group.rules);
  world.schedule(20 * secondMs, arm);
  await world.runSettledUntil(() => false, quietFromMs + restMs + 10 * intervalMs - nowMs());
  const checker = new RuleChecker({
    incidents,
    site,
    outages,
    failedMs,
    faultsMs,
    sent,
    completions,
    hidden,
    endMs: nowMs(),
  });
  checker.check();
  return {
    violations: checker.violations,
    counts: { ...counts, slots: checker.slotsMs.length, notifications: sent.length },
  };
}
