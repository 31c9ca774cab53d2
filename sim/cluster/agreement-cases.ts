// Cases for the conditions of an agreement (docs/cluster.md), as in cases.ts. The first owner aggregates, and the second is its witness.
import { minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import type { NodeName } from '../../src/cluster/index.ts';
import { partitionOf } from './data.ts';
import { type Case, series, Stage, withoutDebts } from './stage.ts';

async function writeWithout(
  stage: Stage,
  absent: readonly NodeName[],
  at: NodeName,
  sample = stage.cluster.scraped(series),
): Promise<void> {
  stage.split(...absent);
  stage.write(at, sample);
  await stage.pass(4 * secondMs);
  stage.cluster.network.heal();
}

/** Aggregates at a node that is no owner. `between` happens after the comparison. */
async function aggregate(stage: Stage, between: () => unknown = () => {}): Promise<void> {
  const compared = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  const aggregation = stage.cluster.aggregationAt(stage.node(stage.other())).byAgreement(() => {
    compared.resolve();
    return resumed.promise;
  });
  await stage.finish(compared.promise);
  await between();
  resumed.resolve();
  await stage.finish(aggregation);
}

/** The aggregator has missed the only sample of its partition. */
export const missedByAggregator: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  await writeWithout(stage, [stage.owner(0)], stage.owner(1));
  await aggregate(stage);
  return stage.end();
};

/** The aggregator has missed a sample that lies before the first step, which looks back to it. */
export const missedBeforeFirstStep: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  const sample = stage.cluster.scraped(series);
  const timestampMs = sample.timestampMs - 4 * windowMs + 10 * minuteMs;
  await writeWithout(stage, [stage.owner(0)], stage.owner(1), { ...sample, timestampMs });
  await aggregate(stage);
  return stage.end();
};

/** The aggregator has missed a second, larger value for a timestamp. */
export const overwrittenWithoutAggregator: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  const first = stage.cluster.scraped(series);
  await writeWithout(stage, [], stage.owner(1), first);
  await writeWithout(stage, [stage.owner(0)], stage.owner(1), {
    ...stage.cluster.scraped(series),
    timestampMs: first.timestampMs,
  });
  await aggregate(stage);
  return stage.end();
};

/** Both owners that are usually compared have missed a sample, and a fallback replica can't deliver its hint. */
export const missedByTwoOwners: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 5);
  const absent = [stage.owner(0), stage.owner(1)];
  await writeWithout(stage, [], stage.owner(2));
  await writeWithout(stage, [...absent, stage.other()], stage.owner(2));
  for (const owner of absent) stage.cut(owner, stage.others[1] ?? '');
  await aggregate(stage);
  return stage.end();
};

/** The witness is down, so the third owner takes its place. Then the witness returns without the sample, and the aggregator fails. */
export const aggregatorLostAfterComparison: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  await writeWithout(stage, [stage.owner(1)], stage.owner(0));
  stage.split(stage.owner(1));
  await aggregate(stage, () => {
    stage.cluster.network.heal();
    stage.cluster.crash(stage.owner(0));
  });
  return stage.end();
};

/** The aggregator has an acknowledged sample only in memory when it tells its digest. Then it loses power. */
export const restartedAfterComparison: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  const { cluster } = stage;
  // The first write changes the cluster state, for which a slow disk would hold up all answers.
  await writeWithout(stage, [], stage.owner(1));
  const disk = cluster.machines.get(stage.owner(0))?.disk;
  const usualMs = disk?.syncMsMax ?? 0;
  if (disk) disk.syncMsMax = 10 * minuteMs;
  await writeWithout(stage, [], stage.owner(1));
  await aggregate(stage, async () => {
    cluster.crash(stage.owner(0), true);
    if (disk) disk.syncMsMax = usualMs;
    cluster.start(stage.owner(0), [stage.owner(1)]);
    await stage.pass(5 * secondMs);
  });
  return stage.end();
};

/** The aggregator and its witness leave after the comparison. The third owner, which has missed the sample, is then the first. */
export const ownersChangedAfterComparison: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 6);
  const { cluster } = stage;
  const third = stage.owner(2);
  const asking = stage.node(stage.other());
  await writeWithout(stage, [third], stage.owner(0));
  await aggregate(stage, async () => {
    for (const name of [stage.owner(0), stage.owner(1)]) {
      stage.cut(name, third);
      await stage.finish(stage.node(name).decommission(true));
    }
    await cluster.world.runSettledUntil(() => asking.state.topology.owners(partitionOf(series))[0] === third, minuteMs);
  });
  return stage.end();
};

/** The aggregator has become an owner again while it drops the partition. The samples go after the comparison, before the drop ends. */
export const droppedAfterComparison: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 4);
  const { state } = stage.node(stage.owner(0));
  // No node begins a drop while it has a dirty mark, so the sample has to come later.
  state.beginDrop(partitionOf(series));
  await writeWithout(stage, [], stage.owner(1));
  await aggregate(stage, () => stage.finish(state.store.dropPartition(partitionOf(series), 'all')));
  return stage.end();
};

export const agreementCases: Readonly<Record<string, Case>> = {
  missedByAggregator,
  missedBeforeFirstStep,
  overwrittenWithoutAggregator,
  missedByTwoOwners,
  aggregatorLostAfterComparison,
  restartedAfterComparison,
  ownersChangedAfterComparison,
  droppedAfterComparison,
};
