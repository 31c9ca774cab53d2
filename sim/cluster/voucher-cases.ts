// Cases for the conditions of vouchers (docs/cluster.md), as in cases.ts. In most, the first owner misses a sample and then gets a large
// read, for which it would ask only itself. The coordinator of the write owns nothing of the series, so no mark of a whole partition helps.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import type { ClusterRead, NodeName } from '../../src/cluster/index.ts';
import { encodeSamples, partitionOf, seriesCount } from './data.ts';
import { type Case, series, Stage } from './stage.ts';

function readLarge(stage: Stage, at: NodeName = stage.owner(0)): Promise<ClusterRead | undefined> {
  return stage.finish(stage.cluster.readAt(stage.node(at), false, false, { isLarge: true, lastMs: 4 * minuteMs }));
}

/** A cluster whose members have vouched for a first sample. */
async function calmStage(...[seed, plant, nodesCount = 4]: [...Parameters<Case>, number?]): Promise<Stage> {
  const stage = await Stage.set(seed, plant, nodesCount);
  await stage.pass(2 * secondMs);
  stage.write(stage.other(), stage.cluster.scraped(series));
  await stage.pass(secondMs);
  await readLarge(stage);
  return stage;
}

/** The first owner is cut off while the write is acknowledged, and until the end of `meanwhile`. */
const missedWhile =
  (meanwhile: (stage: Stage) => Promise<unknown>, nodesCount?: number): Case =>
  async (seed, plant) => {
    const stage = await calmStage(seed, plant, nodesCount);
    stage.split(stage.owner(0));
    stage.write(stage.other(), stage.cluster.scraped(series));
    await meanwhile(stage);
    stage.cluster.network.heal();
    for (let count = 0; count < 3; count++) await readLarge(stage);
    return stage.end();
  };

/** Longer than the deadline of a write. */
const failedMs = 4 * secondMs;
/** Longer than debts last. */
const givenUpMs = 30 * secondMs;

/** Crashes the coordinator, which another member then removes. */
async function removeCoordinator(stage: Stage): Promise<void> {
  stage.cluster.crash(stage.other());
  await stage.finish(stage.node(stage.owner(2)).remove(stage.other()));
}

export const missedJustNow = missedWhile((stage) => stage.pass(100));

export const missedEarlier = missedWhile((stage) => stage.pass(failedMs));

/** The owner is away for longer than debts last. */
export const missedAndGivenUp = missedWhile((stage) => stage.pass(givenUpMs));

/** The owner is away for longer than debts last, and then misses another write. */
export const missedWhenWrittenOff = missedWhile(async (stage) => {
  await stage.pass(givenUpMs);
  stage.write(stage.other(), stage.cluster.scraped(series));
  await stage.pass(failedMs);
});

/** The coordinator is an owner, and its own disk refuses the write. That makes no debt. */
export const missedByCoordinator: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant);
  const { disk } = stage.cluster.machines.get(stage.owner(0)) ?? {};
  if (disk) disk.isFull = true;
  stage.write(stage.owner(0), stage.cluster.scraped(series));
  await stage.pass(secondMs);
  if (disk) disk.isFull = false;
  await readLarge(stage);
  return stage.end();
};

/** The sample is deleted while it is owed. The owner hears of the delete before the coordinator reaches it again. */
export const deletedWhileOwed: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant);
  const { cluster } = stage;
  stage.cut(stage.other(), stage.owner(0));
  const sample = cluster.scraped(series);
  stage.write(stage.other(), sample);
  await stage.pass(failedMs);
  const range = { fromMs: sample.timestampMs, toMs: sample.timestampMs };
  await stage.finish(cluster.delete([series], stage.node(stage.owner(1)), range));
  await stage.pass(3 * secondMs);
  cluster.network.heal();
  await stage.pass(5 * secondMs);
  await readLarge(stage);
  await stage.readAtRest();
  return stage.end();
};

export const missedAndCoordinatorDown = missedWhile(async (stage) => {
  await stage.pass(failedMs);
  stage.cluster.crash(stage.other());
});

export const missedAndCoordinatorRestarted = missedWhile(async (stage) => {
  await stage.pass(failedMs);
  stage.cluster.crash(stage.other());
  stage.cluster.start(stage.other(), stage.owners);
  await stage.pass(5 * secondMs);
});

export const missedAndCoordinatorWiped = missedWhile(async (stage) => {
  await stage.pass(failedMs);
  stage.cluster.wipe(stage.other(), stage.owners);
  await stage.pass(10 * secondMs);
});

export const missedAndCoordinatorRemoved = missedWhile(async (stage) => {
  await stage.pass(failedMs);
  await removeCoordinator(stage);
  await stage.pass(5 * secondMs);
});

/** The coordinator has the second copy, and is removed. The first owner then restarts, and hears all but the one that has the sample. */
export const missedByAllThatAreHeard: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant);
  const { cluster } = stage;
  stage.split(stage.other(), stage.owner(2));
  stage.write(stage.other(), cluster.scraped(series));
  await stage.pass(failedMs);
  await removeCoordinator(stage);
  cluster.crash(stage.owner(0));
  cluster.start(stage.owner(0), stage.owners);
  await stage.finish(stage.node(stage.owner(1)).state.merge(stage.node(stage.owner(2)).state.clusterState));
  await stage.pass(15 * secondMs);
  cluster.network.heal();
  await readLarge(stage);
  return stage.end();
};

/** The coordinator is leaving already, so the owners do not change when it has left. */
export const missedAndCoordinatorLeft: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant, 5);
  const { cluster } = stage;
  const leaving = stage.node(stage.other());
  // It can't leave before the owners have these samples.
  for (let each = 1; each < seriesCount; each++) stage.write(stage.other(), cluster.scraped(each));
  await stage.pass(secondMs);
  stage.cut(stage.other(), stage.owner(0));
  await stage.finish(leaving.decommission(true));
  await stage.pass(10 * secondMs);
  stage.write(stage.other(), cluster.scraped(series));
  await stage.pass(givenUpMs);
  cluster.network.heal();
  await cluster.world.runSettledUntil(() => leaving.state.self?.state === 'left', 2 * minuteMs);
  await stage.pass(3 * secondMs);
  await readLarge(stage);
  return stage.end();
};

/** The coordinator does not know that it was removed, and sends a write after all members have made their inquiries. */
export const writtenByRemoved: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant);
  stage.split(stage.other());
  await stage.finish(stage.node(stage.owner(1)).remove(stage.other()));
  await stage.pass(10 * secondMs);
  stage.cluster.network.heal();
  stage.cut(stage.other(), stage.owner(0));
  stage.write(stage.other(), stage.cluster.scraped(series));
  await stage.pass(secondMs);
  await readLarge(stage);
  return stage.end();
};

/** The coordinator is removed while the slow disks of two owners sync its write, which it then acknowledges. */
export const removedDuringAppends: Case = async (seed, plant) => {
  const stage = await calmStage(seed, { ...plant, timing: { writeDeadlineMs: minuteMs, hintAfterMs: minuteMs } });
  const { cluster } = stage;
  const setSyncMsMax = (syncMsMax: number): void => {
    for (const rank of [1, 2]) Object.assign(cluster.machines.get(stage.owner(rank))?.disk ?? {}, { syncMsMax });
  };
  stage.cut(stage.other(), stage.owner(0));
  setSyncMsMax(30 * secondMs);
  stage.write(stage.other(), cluster.scraped(series));
  await stage.pass(100);
  setSyncMsMax(10);
  await stage.finish(stage.node(stage.owner(0)).remove(stage.other()));
  await stage.pass(45 * secondMs);
  await readLarge(stage);
  return stage.end();
};

/** A request is decoded while three members own everything, and is sent when they are four. All of it goes to the owners of one group. */
export const decodedForFormerOwners: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const node = stage.node('n0');
  const samples = Array.from({ length: seriesCount }, (_, each) => cluster.scraped(each));
  const { sentMs } = cluster.checker.sent(samples, cluster.world.nowMs);
  const decoded = await node.state.store.decode(encodeSamples(samples));
  cluster.add('n3', ['n0']);
  await stage.pass(15 * secondMs);
  await stage.finish(node.write(decoded));
  cluster.checker.acked(samples, sentMs, cluster.world.nowMs);
  await stage.pass(1);
  const receivers = node.state.topology.owners(partitionOf(series));
  await readLarge(
    stage,
    [...cluster.machines.keys()].find((name) => !receivers.includes(name)),
  );
  return stage.end();
};

/** Two owners store samples without a write, and mark their whole partitions. */
export const restoredOnTwoOwners: Case = async (seed, plant) => {
  const stage = await calmStage(seed, plant);
  const { cluster } = stage;
  const restored = [cluster.scraped(series)];
  const { sentMs } = cluster.checker.sent(restored, cluster.world.nowMs);
  for (const name of stage.owners.slice(1)) {
    cluster.machines.get(name)?.disk.add(restored, {});
    await stage.finish(stage.node(name).backups.markAll());
  }
  cluster.checker.acked(restored, sentMs, cluster.world.nowMs);
  await stage.pass(1);
  await readLarge(stage);
  return stage.end();
};

/** A refused sample lies on one owner. No client is owed it, but a large read must show it if a small one does. */
export const refusedButStored: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  await stage.pass(2 * secondMs);
  stage.split(stage.owner(1));
  stage.write(stage.owner(1), cluster.scraped(series));
  await stage.pass(failedMs);
  cluster.network.heal();
  await stage.pass(2 * secondMs);
  const small = await stage.finish(cluster.readAt(stage.node(stage.owner(0)), false, true));
  const large = await readLarge(stage);
  if (large?.frames.length === 0 && small?.frames.length !== 0)
    cluster.checker.fail('oracle', cluster.world.nowMs, 'only a small read shows the refused sample');
  return stage.end();
};

export const voucherCases: Readonly<Record<string, Case>> = {
  missedJustNow,
  missedEarlier,
  missedAndGivenUp,
  missedWhenWrittenOff,
  missedByCoordinator,
  deletedWhileOwed,
  missedAndCoordinatorDown,
  missedAndCoordinatorRestarted,
  missedAndCoordinatorWiped,
  missedAndCoordinatorRemoved,
  missedByAllThatAreHeard,
  missedAndCoordinatorLeft,
  writtenByRemoved,
  removedDuringAppends,
  decodedForFormerOwners,
  restoredOnTwoOwners,
  refusedButStored,
};
