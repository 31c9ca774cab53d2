// What can happen while a node is filled with pieces. Like those of cases.ts, each ends with a violation under the planted bug for
// which it was made.
import { minuteMs, secondMs } from '../../src/base/index.ts';
import type { ClusterNode } from '../../src/cluster/index.ts';
import type { Sample } from './data.ts';
import type { ModelDisk } from './model-disk.ts';
import type { Plant } from './process.ts';
import { type Case, lastWindow, series, Stage } from './stage.ts';

/** Three nodes with samples in the last window, and the steps in which one of them is replaced. */
export async function stageOfFill(seed: number, plant?: Plant) {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const replaced = stage.owner(2);
  const { range, samples: all } = lastWindow(stage);
  const samples = all.slice(0, 40);
  cluster.write(samples, 3, stage.node(a));
  await stage.pass(5 * secondMs);
  const node = (): ClusterNode | undefined => cluster.machines.get(replaced)?.process?.node;
  return {
    stage,
    replaced,
    node,
    wipe(): ModelDisk {
      cluster.wipe(replaced, [a]);
      return (cluster.machines.get(replaced) as { disk: ModelDisk }).disk;
    },
    /** Lets time pass until the first bytes of a piece have arrived. */
    async untilReceiving(): Promise<void> {
      await cluster.world.runSettledUntil(() => (node()?.counters().fill.pieceBytesReceived ?? 0) > 0, minuteMs);
    },
    /** Deletes all samples, and writes half of them again. */
    async correct(): Promise<void> {
      await stage.finish(cluster.delete([series], stage.node(a), range));
      const corrected: Sample[] = samples.slice(20).map((sample) => cluster.corrected(sample));
      cluster.write(corrected, 3, stage.node(a));
      // Until the write has begun, the cluster would seem to be at rest.
      await stage.pass(secondMs);
    },
    async end() {
      await stage.readAtRest();
      const left = cluster.unhealed();
      if (left !== undefined) cluster.checker.fail('not-healed', cluster.world.nowMs, left);
      return stage.end();
    },
  };
}

/** Samples are deleted and corrected after a piece with the wrong values was made, and before it is committed. */
export const deletedWhileFilled: Case = async (seed, plant) => {
  const fill = await stageOfFill(seed, plant);
  fill.wipe().pieceMsMax = 20 * secondMs;
  await fill.untilReceiving();
  await fill.correct();
  return fill.end();
};

/** A piece is made while a delete is still pending for the sender's parts. */
export const deletedBeforeFill: Case = async (seed, plant) => {
  const fill = await stageOfFill(seed, plant);
  const { cluster } = fill.stage;
  cluster.replaysFirst = true;
  fill.wipe().pieceMsMax = 20 * secondMs;
  await cluster.world.runSettledUntil(() => fill.node()?.state.self?.state === 'active', minuteMs);
  await fill.correct();
  return fill.end();
};

/** No sender can make a sound piece, so repair must take over. */
export const filledFromDamagedDisks: Case = async (seed, plant) => {
  const fill = await stageOfFill(seed, plant);
  for (const { disk } of fill.stage.cluster.machines.values()) disk.damagesPieces = true;
  fill.wipe();
  return fill.end();
};

export const fillCases: Readonly<Record<string, Case>> = {
  deletedWhileFilled,
  deletedBeforeFill,
  filledFromDamagedDisks,
};
