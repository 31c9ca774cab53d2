// One run of members that share targets: a fault after the other, each of one member or of a whole zone, and then the checker. Every
// tenth seed has no fault, and the one after it only orderly restarts and changes of the jobs.
import { readFileSync } from 'node:fs';
import { hourMs, secondMs, yearMs } from '../../src/base/index.ts';
import { sleep } from '../../src/ports/index.ts';
import { SimWorld } from '../world.ts';
import { checkScrapes, type ScrapeIncident } from './checker.ts';
import { type ScrapePlant, ScrapeSite, type SimMember } from './site.ts';
import { SimTarget } from './targets.ts';
import { jobsOf } from './written.ts';

export const kernel = new WebAssembly.Module(readFileSync(new URL('../../build/kernels/scrape.wasm', import.meta.url)));
const slotsCount = 30;

type Choose = <Item>(items: readonly Item[]) => Item;
/** Begins the fault, and returns what ends it. */
type Fault = (member: SimMember, choose: Choose, untilMs: number) => Promise<() => unknown>;

const changing =
  (change: (choose: Choose) => Partial<SimMember>): Fault =>
  async (member, choose) => {
    Object.assign(member, change(choose));
    return () => Object.assign(member, { isCutOff: false, blindness: undefined, aheadMs: 0 });
  };

const faults = {
  async kill(member) {
    member.kill();
    return () => member.start();
  },
  async pause(member, _, untilMs) {
    member.pausedUntilMs = untilMs;
    return () => {};
  },
  split: changing((choose) => ({ isCutOff: true, blindness: choose([undefined, 'refused', 'lost'] as const) })),
  blind: changing((choose) => ({ blindness: choose(['refused', 'lost'] as const) })),
  clock: changing((choose) => ({ aheadMs: choose([-1, 1]) * choose([700, 8 * secondMs, hourMs, yearMs]) })),
  async restart(member) {
    await member.stop();
    return () => member.start();
  },
  async rollout(member) {
    member.setJobs(false);
    return () => member.setJobs(true);
  },
} satisfies Record<ScrapeIncident['kind'], Fault>;

export async function runScrapeScenario(seed: number, plant: ScrapePlant = {}) {
  const world = new SimWorld(seed);
  const { random, clock } = world;
  const choose: Choose = (items) => items[random.below(items.length)] as (typeof items)[number];
  const intervalMs = choose([2, 5, 10, 15]) * secondMs;
  const run = { fromMs: clock.nowMs() + 2 * intervalMs, toMs: clock.nowMs() + slotsCount * intervalMs };
  const targets = Array.from({ length: 8 }, (_, index) => new SimTarget(index, random, run, intervalMs));
  const discovery = `http_sd_configs: [{url: "http://list", refresh_interval: ${intervalMs}ms}]`;
  const jobs = jobsOf(`scrape_configs: [{job_name: seed-${seed}, scrape_interval: ${intervalMs}ms, ${discovery}}]`);
  const site = new ScrapeSite(world, targets, choose([3, 5, 6]), { jobs, kernel, plant });
  for (const member of site.members) world.schedule(random.below(intervalMs), () => member.start());
  const kinds = seed % 10 === 1 ? (['restart', 'rollout'] as const) : (Object.keys(faults) as ScrapeIncident['kind'][]);
  const incidents: ScrapeIncident[] = [];
  const disturb = async (): Promise<void> => {
    await sleep(clock, (2 + 2 * random.float()) * intervalMs);
    if (clock.nowMs() > run.toMs - 4 * intervalMs) return;
    const kind = choose(kinds);
    const first = choose(site.members);
    const durationMs = 4 * random.float() * intervalMs;
    const members = random.below(3) === 0 ? site.members.filter(({ zone }) => zone === first.zone) : [first];
    incidents.push({
      kind,
      members: members.map(({ name }) => name),
      fromMs: clock.nowMs(),
      toMs: clock.nowMs() + durationMs,
    });
    const ends = await Promise.all(members.map((member) => faults[kind](member, choose, world.nowMs + durationMs)));
    await sleep(clock, durationMs);
    for (const end of ends) end();
    return disturb();
  };
  if (seed % 10 !== 0) void disturb();
  await world.runSettledUntil(() => false, (slotsCount + 7) * intervalMs + 15 * secondMs);
  return checkScrapes(site, run, intervalMs, incidents);
}
