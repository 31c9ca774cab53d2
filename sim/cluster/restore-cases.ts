// What can happen while members commit a piece from outside the cluster. Each case ends with a violation under its planted bug.
import { dayMs, present, secondMs, windowMs } from '../../src/base/index.ts';
import type { CommittedPiece, NodeName } from '../../src/cluster/index.ts';
import { partitionOf, seriesCount } from './data.ts';
import type { Plant } from './process.ts';
import { type Case, lastWindow, Stage } from './stage.ts';

/** Three owners at rest, and the steps of a command that restores a window of one series. */
export async function stageOfRestore(seed: number, plant?: Plant, nodesCount = 3) {
  // As in production, the comparison of partitions without marks comes too late to help.
  const stage = await Stage.set(seed, { ...plant, timing: { ...plant?.timing, auditPeriodMs: dayMs } }, nodesCount);
  const { cluster } = stage;
  const { range, samples: ofFirstSeries } = lastWindow(stage);
  // A node that starts compares its first partition at once. So all get samples, and the piece is of the last.
  const all = Array.from({ length: seriesCount }, (_, series) => series);
  const series = all.reduce((last, each) => (partitionOf(each) > partitionOf(last) ? each : last));
  const earlier = all.map((each) => ({ ...cluster.newSample(each), timestampMs: range.fromMs - windowMs }));
  cluster.write(earlier, 3, stage.node('n0'));
  await stage.pass(5 * secondMs);
  await stage.readAtRest();
  stage.owners = stage.node('n0').state.topology.owners(partitionOf(series));
  const samples = ofFirstSeries.map((sample) => ({ ...sample, series }));
  const sentMs = cluster.world.nowMs;
  cluster.checker.sent(samples, sentMs);
  return {
    stage,
    /** `beforeCommit` runs when the member has marked the piece. */
    commitAt(name: NodeName, beforeCommit = async (): Promise<void> => {}): Promise<CommittedPiece> {
      const { pieces } = present(cluster.machines.get(name)?.process, 'a process').store;
      const piece = pieces.fromOutside(samples);
      const commit = (): Promise<void> => beforeCommit().then(() => pieces.commit([piece]));
      return stage.finish(stage.node(name).backups.outsidePieces.commit(piece.partitions, range.fromMs, commit));
    },
    /** Two stores have the samples, as they have those of an acknowledged write. So every answer must have them, or a warning. */
    demandSamples: (): void => cluster.checker.acked(samples, sentMs, cluster.world.nowMs),
  };
}

/** Two members commit, the third dies before its commit, and the command is never heard of again. */
export const killedBetweenCommits: Case = async (seed, plant) => {
  const { stage, commitAt, demandSamples } = await stageOfRestore(seed, plant, 3 + (seed % 3));
  const { cluster } = stage;
  const names = [...cluster.machines.keys()];
  for (const rank of [0, 1]) await commitAt(stage.owner(rank));
  demandSamples();
  cluster.crash(stage.owner(2), true);
  // The marks must also outlast the processes that have set them.
  const restarted = seed % 2 === 0 ? stage.owners : [stage.owner(2)];
  for (const name of restarted.slice(0, -1)) cluster.crash(name, true);
  for (const name of restarted) cluster.start(name, names);
  await stage.pass(secondMs);
  for (const { state } of cluster.actives) await stage.read(state.name);
  await stage.readAtRest();
  const left = cluster.unhealed();
  if (left !== undefined) cluster.checker.fail('not-healed', cluster.world.nowMs, left);
  return stage.end();
};
