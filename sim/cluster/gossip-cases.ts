// What can happen if gossip is wrong. Each case ends with a violation under its planted bug.
import { secondMs } from '../../src/base/index.ts';
import { FramedNetwork } from './framed-links.ts';
import { type Case, series, Stage } from './stage.ts';

/** One of three members takes another for dead, although their connections work. Then the third really dies. */
export const takenForDeadByOne: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, { ...plant, network: (world) => new FramedNetwork(world, plant?.decisions) }, 3);
  const { cluster } = stage;
  const observer = stage.owner(0);
  // A connection opens with its first request.
  stage.write(observer, cluster.newSample(series));
  await stage.pass(secondMs);
  await stage.read(observer);
  cluster.detector.takeForDead(observer, stage.owner(1));
  cluster.crash(stage.owner(2));
  await stage.pass(20 * secondMs);
  stage.write(observer, cluster.newSample(series));
  await stage.pass(5 * secondMs);
  if (cluster.writesFailed > 0) cluster.checker.fail('not-healed', cluster.world.nowMs, 'two members refuse a write');
  await stage.finish(cluster.readAt(stage.node(observer), false, true));
  return stage.end();
};
