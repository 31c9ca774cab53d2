// What can happen before and while a node takes over the objects of its lost store. Like those of cases.ts, each ends with a violation
// under the planted bug for which it was made.
import { minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import type { ClusterNode } from '../../src/cluster/index.ts';
import { seriesCount } from './data.ts';
import type { ModelDisk } from './model-disk.ts';
import { pieceWindowMs } from './model-pieces.ts';
import type { Plant } from './process.ts';
import { type Case, series, Stage } from './stage.ts';

/** Three nodes with a bucket, samples of all series in one old window, and the steps in which one of them is replaced. */
export async function stageOfTakeover(seed: number, plant?: Plant) {
  const stage = await Stage.set(seed, { ...plant, hasBucket: true }, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const replaced = stage.owner(2);
  const fromMs = (Math.floor(cluster.nowMs / pieceWindowMs) - 1) * pieceWindowMs;
  const samples = Array.from({ length: 4 * seriesCount }, (_, index) => ({
    ...cluster.newSample(index % seriesCount),
    timestampMs: fromMs + index * secondMs,
  }));
  const settle = async (): Promise<void> => {
    // Until a write has begun, the cluster would seem to be at rest.
    await stage.pass(secondMs);
    await stage.readAtRest();
  };
  cluster.write(samples, 3, stage.node(a));
  await settle();
  const node = (): ClusterNode | undefined => cluster.machines.get(replaced)?.process?.node;
  return {
    stage,
    replaced,
    node,
    settle,
    samples,
    move: () => cluster.move(replaced),
    wipe(): ModelDisk {
      cluster.wipe(replaced, [a]);
      return (cluster.machines.get(replaced) as { disk: ModelDisk }).disk;
    },
    /** Deletes the samples of one series, and writes half of them again. */
    async correct(): Promise<void> {
      await stage.finish(cluster.delete([series], stage.node(a), { fromMs, toMs: fromMs + windowMs }));
      const wrong = samples.filter((sample) => sample.series === series).slice(2);
      const corrected = wrong.map((sample) => cluster.corrected(sample));
      cluster.write(corrected, 3, stage.node(a));
    },
    async end() {
      await settle();
      const left = cluster.unhealed();
      if (left !== undefined) cluster.checker.fail('not-healed', cluster.world.nowMs, left);
      return stage.end();
    },
  };
}

/** The objects have samples that were deleted and corrected after they had moved. */
export const deletedAfterMove: Case = async (seed, plant) => {
  const takeover = await stageOfTakeover(seed, plant);
  takeover.move();
  await takeover.correct();
  await takeover.settle();
  takeover.wipe();
  return takeover.end();
};

/** The delete comes at any step of the takeover, also between the comparison and the commit. */
export const deletedWhileTakenOver: Case = async (seed, plant) => {
  const takeover = await stageOfTakeover(seed, plant);
  const { world, random } = takeover.stage.cluster;
  takeover.move();
  takeover.wipe().pieceMsMax = 20 * secondMs;
  await world.runSettledUntil(() => Boolean(takeover.node()?.status().fill?.windowsCount), minuteMs);
  await takeover.stage.pass(random.below(5 * secondMs));
  await takeover.correct();
  return takeover.end();
};

/** The objects have a sample that the store deleted as a single node. No delete of the cluster hides it. */
export const deletedBeforeCluster: Case = async (seed, plant) => {
  const takeover = await stageOfTakeover(seed, plant);
  const { cluster } = takeover.stage;
  const { id } = takeover.stage.node(takeover.replaced).state.store;
  const deleted = { ...cluster.newSample(series), timestampMs: (takeover.samples[0]?.timestampMs ?? 0) + 1 };
  cluster.bucket?.set(id, [...takeover.samples, deleted]);
  takeover.wipe();
  return takeover.end();
};

export const takeoverCases: Readonly<Record<string, Case>> = {
  deletedAfterMove,
  deletedWhileTakenOver,
  deletedBeforeCluster,
};
