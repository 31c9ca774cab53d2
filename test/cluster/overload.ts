// More writes than a cluster can store. It must go on storing most of what it could before, refuse the rest at the door, take no member for
// dead, and recover by itself. All limits are ratios to what the same members did earlier in the run, so they hold on any quiet machine.
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import type { Fault } from './faults.ts';
import type { Stage } from './stage.ts';
import { type Offer, type Outcome, samplesPerWrite, type SeriesKind, Surge } from './surge.ts';

const overloadFactor = 3;
/** Offered beyond that, because the last requests may find no free connection in time. */
const offerMargin = 1.05;
const storedFractionMin = 0.7;
/** Of the writes that were let in. */
const failedFractionMax = 0.01;
/** So few connections are held back by waiting for their answers, and can't send as much as they are offered. */
const heldBackConnectionsMax = 256;
/** Members become faster while their code is compiled. So a probe is repeated until it gains less than this. */
const probeGainMin = 1.2;
/** Members that have just started may refuse a few writes of the smallest probe. It is then made up to this many times. */
const coldProbesMax = 3;
/** For so long after their last refusal, members keep their lines short. */
const refusalsEndMs = 5 * secondMs;
const watchMs = 15 * secondMs;
const ordinaryCoresMax = 1;
/** How many times as long as before the median write or query may take in a cluster that has recovered. */
const slowdownMax = 2;

const hintsMetric = 'timbala_cluster_writes_hints_sent_total';
const deathsMetric = 'timbala_gossip_deaths_total';

const percent = (share: number): string => `${Math.round(100 * share)} %`;

/** Returns a function that tells how many cores the members and this process have used since. */
function watchCores({ fleet }: Stage): () => { members: number; text: string } {
  const membersSeconds = (): number => fleet.members.reduce((sum, node) => sum + node.process.cpuSeconds(), 0);
  const startedMs = performance.now();
  const membersBefore = membersSeconds();
  const ownBefore = process.cpuUsage();
  return () => {
    const seconds = (performance.now() - startedMs) / secondMs;
    const { user, system } = process.cpuUsage(ownBefore);
    const members = (membersSeconds() - membersBefore) / seconds;
    const own = (user + system) / 1e6 / seconds;
    return { members, text: `the members used ${members.toFixed(2)} cores, the test ${own.toFixed(2)}` };
  };
}

async function offer(stage: Stage, surge: Surge, offered: Offer): Promise<Outcome> {
  const { fleet, journal } = stage;
  const hintsBefore = await fleet.total(hintsMetric);
  const deathsBefore = await fleet.total(deathsMetric);
  const cores = watchCores(stage);
  fleet.isOverloaded = true;
  const outcome = await surge.offer(fleet.members, offered);
  fleet.isOverloaded = false;
  const { sentPerSecond, storedPerSecond, refusedCount, failures } = outcome;
  journal.note(
    `${offered.connectionsCount} connections sent ${Math.round(sentPerSecond * samplesPerWrite)} samples/s, and ` +
      `${Math.round(storedPerSecond * samplesPerWrite)} were stored; ${refusedCount} writes refused, ${failures.length} failed, ` +
      `${(await fleet.total(hintsMetric)) - hintsBefore} hints; ${cores().text}`,
  );
  if (failures.length > (failedFractionMax * storedPerSecond * offered.durationMs) / secondMs)
    journal.violated(`${failures.length} writes were not refused at the door, but failed: ${failures[0]}`);
  if ((await fleet.total(deathsMetric)) > deathsBefore) journal.violated('gossip took a member for dead');
  return outcome;
}

/** The most writes a second that the members have stored during a probe without a refusal. */
async function findCapacity(
  stage: Stage,
  surge: Surge,
  { probedConnections, probeMs: durationMs }: OverloadPlan,
): Promise<number> {
  let best = 0;
  let coldCount = 0;
  for (const connectionsCount of probedConnections) {
    for (let before = -1; best > probeGainMin * before || (best === 0 && ++coldCount < coldProbesMax);) {
      if (coldCount > 0 && best === 0) await sleep(refusalsEndMs);
      before = best;
      const outcome = await offer(stage, surge, { connectionsCount, durationMs, writesPerSecond: Infinity });
      if (outcome.refusedCount === 0) best = Math.max(best, outcome.storedPerSecond);
    }
  }
  if (best === 0) throw new Error('the members sustained no rate without refusals');
  return best;
}

export interface OverloadPlan {
  readonly kind: SeriesKind;
  readonly probedConnections: readonly number[];
  readonly probeMs: number;
  readonly connectionsCount: number;
  readonly durationMs: number;
}

/** Finds the capacity of the members, and then offers three times as much. Each overload has its own probes, because heads grow. */
export function overloaded(plan: OverloadPlan): Fault {
  const { kind, connectionsCount, durationMs } = plan;
  const name = `${kind} series, ${connectionsCount} connections`;
  return {
    name: `capacity: ${name}`,
    afterMs: refusalsEndMs,
    async happen(stage) {
      const { fleet, journal } = stage;
      const surge = new Surge(kind, `${kind}${connectionsCount}`);
      stage.lastChecks.push(() => surge.verify(fleet.members, journal));
      const capacity = await findCapacity(stage, surge, plan);
      journal.begin(`overload: ${name}`);
      const writesPerSecond = offerMargin * overloadFactor * capacity;
      const outcome = await offer(stage, surge, { connectionsCount, durationMs, writesPerSecond });
      const sent = (outcome.sentWhileRefusingPerSecond ?? outcome.sentPerSecond) / capacity;
      const stored = outcome.storedPerSecond / capacity;
      journal.note(`of their capacity, the members were sent ${percent(sent)}, and stored ${percent(stored)}`);
      if (stored < storedFractionMin) journal.violated(`less than ${percent(storedFractionMin)} was stored`);
      if (sent < overloadFactor && connectionsCount > heldBackConnectionsMax)
        journal.violated(`less than ${percent(overloadFactor)} was sent: the members were slow to refuse`);
    },
  };
}

const ordinaryName = 'ordinary load';

/** What is normal: the load of the course takes less than a core, and causes no hints. */
export const ordinary: Fault = {
  name: ordinaryName,
  afterMs: 0,
  async happen(stage) {
    const { fleet, journal } = stage;
    const hintsBefore = await fleet.total(hintsMetric);
    const cores = watchCores(stage);
    await sleep(watchMs);
    const { members, text } = cores();
    journal.note(text);
    if (members >= ordinaryCoresMax) journal.violated('the ordinary load takes a whole core');
    if ((await fleet.total(hintsMetric)) > hintsBefore) journal.violated('the ordinary load causes hints');
  },
};

/** The end of the minute after an overload must be like the phase `ordinary`. */
export const recovered: Fault = {
  name: 'recovery',
  afterMs: 0,
  async happen(stage) {
    const { fleet, journal } = stage;
    const name = 'back to normal';
    await sleep(minuteMs - refusalsEndMs - watchMs);
    journal.begin(name);
    await ordinary.happen(stage);
    await fleet.whole('members', 0);
    for (const what of ['writes', 'queries'] as const) {
      const beforeMs = journal.medianMs(ordinaryName, what);
      const nowMs = journal.medianMs(name, what);
      // A phase without any has no median, which fails too.
      if (!(nowMs <= slowdownMax * beforeMs))
        journal.violated(`${what} take ${nowMs.toFixed(1)} ms, and took ${beforeMs.toFixed(1)} before the overload`);
    }
  },
};
