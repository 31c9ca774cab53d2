// Sequences of events that random simulations hit too rarely, written step by step for one series. The checker knows the right
// answer to the queries at the end. With the planted bug for which a case was made (mutants.ts), an answer is wrong.
import { hourMs, minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import type { NodeName, PeerLinks } from '../../src/cluster/index.ts';
import { partitionOf, partitionsCount } from './data.ts';
import { type Case, lastWindow, series, Stage, withoutDebts } from './stage.ts';

/** A client sends a sample again while two owners have it only in memory. Both lose power before it is on disk. */
export const retriedThenPowerLost: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  stage.split(c);
  for (const name of [a, b]) {
    const disk = cluster.machines.get(name)?.disk;
    if (disk) disk.syncMsMax = minuteMs;
  }
  const sample = cluster.newSample(series);
  stage.write(a, sample);
  await stage.pass(20);
  stage.write(a, sample);
  await stage.pass(20);
  for (const name of [a, b]) cluster.crash(name, true);
  cluster.network.heal();
  for (const name of [a, b]) cluster.start(name, [c]);
  await stage.pass(5 * secondMs);
  await stage.read(c);
  return stage.end();
};

/**
 * A hint reaches one owner, and then the node that kept it is wiped. The client sends the sample again while the third owner is
 * cut off from the first. Then the second owner crashes.
 */
export const copiedThenWritten: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const holder = stage.other();
  const sample = cluster.newSample(series);
  stage.split(holder);
  stage.write(holder, sample);
  await stage.pass(4 * secondMs);
  cluster.network.heal();
  stage.cut(holder, b);
  stage.cut(holder, c);
  await stage.pass(5 * secondMs);
  cluster.wipe(holder, [a, b, c]);
  cluster.network.heal();
  await stage.pass(20 * secondMs);
  stage.cut(a, c);
  stage.write(a, sample);
  await stage.pass(60);
  cluster.network.heal();
  cluster.crash(b);
  await stage.read(c);
  return stage.end();
};

/** A node is removed while it is cut off. It learns of this only from the reply to a write. */
export const removedThenWrites: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const d = stage.other();
  stage.split(a);
  void stage
    .node(b)
    .remove(a)
    .catch(() => {});
  await stage.pass(20 * secondMs);
  cluster.network.heal();
  for (const other of [c, d]) stage.cut(a, other);
  // Node b can't pass the sample on.
  for (const other of [c, d]) stage.cut(b, other);
  stage.write(a, cluster.newSample(series));
  await stage.pass(300);
  cluster.network.heal();
  stage.split(a);
  cluster.crash(b);
  await stage.read(c);
  return stage.end();
};

/** Three nodes are split into one and two. A fourth node joins on the side of the single node. */
export const joinedAcrossSplit: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  stage.split(a);
  cluster.add('n3', [a]);
  stage.cut('n3', stage.owner(1));
  stage.cut('n3', stage.owner(2));
  await stage.pass(5 * secondMs);
  for (let other = 0; other < 8; other++) stage.write(a, cluster.newSample(other));
  await stage.pass(5 * secondMs);
  await stage.read(b);
  return stage.end();
};

/** A client sends deletes to a node that is cut off. */
export const deletedAcrossSplit: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  for (let count = 0; count < 200; count++) stage.write(a, cluster.newSample(series));
  await stage.pass(10 * secondMs);
  stage.split(a);
  for (let count = 0; count < 4; count++) void cluster.delete([series], stage.node(a));
  await stage.pass(5 * secondMs);
  await stage.read(b);
  return stage.end();
};

/** Two of three nodes are decommissioned. While they wait for another node, the third one, now the only owner, is wiped. */
export const leftWithOneOwner: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  stage.write(a, cluster.newSample(series));
  await stage.pass(5 * secondMs);
  for (const name of [b, c]) {
    void stage
      .node(name)
      .decommission(true)
      .catch(() => {});
    await stage.pass(5 * secondMs);
  }
  await stage.pass(20 * secondMs);
  cluster.wipe(a, [b, c]);
  await stage.pass(10 * secondMs);
  await stage.read(a);
  return stage.end();
};

/**
 * Two owners get a sample twice while the third one is cut off. Then the owners compare their samples, and a client queries the
 * third one.
 */
export const retriedWhileAway: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, withoutDebts(plant), 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  // The fills of the founders would copy the sample a third time.
  await stage.pass(5 * secondMs);
  stage.split(c);
  const sample = cluster.newSample(series);
  stage.write(a, sample);
  await stage.pass(2 * secondMs);
  stage.write(b, sample);
  await stage.pass(2 * secondMs);
  cluster.network.heal();
  await stage.pass(20 * secondMs);
  await stage.read(c);
  return stage.end();
};

/** Only owner `a` has some acknowledged samples: `c` is cut off, and `b` is stopped, with a disk from before them. */
async function restoredOwner(...[seed, plant]: Parameters<Case>) {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const machine = cluster.machines.get(b);
  const snapshot = machine?.disk.copy();
  stage.split(c);
  for (let count = 0; count < 4; count++) stage.write(a, cluster.newSample(series));
  await stage.pass(2 * secondMs);
  cluster.crash(b);
  if (machine && snapshot) machine.disk = snapshot;
  return { stage, cluster, a, b, c };
}

/** A machine's disk is restored from a snapshot, which lacks samples that the machine has acknowledged. */
const setBack =
  (beforeContact?: (stage: Stage, name: NodeName) => Promise<void>): Case =>
  async (seed, plant) => {
    const { stage, cluster, a, b, c } = await restoredOwner(seed, plant);
    await beforeContact?.(stage, b);
    cluster.start(b, [a, c]);
    // It replays its WAL twice, because it becomes a new store.
    await stage.pass(10 * secondMs);
    // Now only node a has the samples. A read may leave out a, but not b as well.
    cluster.network.heal();
    stage.split(a);
    await stage.read(b);
    return stage.end();
  };

export const setBackToSnapshot = setBack();

/** The restored machine reaches only a member that has joined since, and so has never seen its WAL. */
export const setBackBeforeJoin: Case = async (seed, plant) => {
  const { stage, cluster, a, b, c } = await restoredOwner(seed, plant);
  cluster.crash(a);
  cluster.network.heal();
  stage.cut(b, c);
  cluster.start(b, [a, c]);
  cluster.add('newcomer', [c]);
  await stage.pass(20 * secondMs);
  await stage.read('newcomer');
  // At this start, it already knows the new member.
  cluster.crash(b);
  cluster.start(b, [a, c]);
  await stage.pass(2 * minuteMs);
  await stage.read('newcomer');
  return stage.end();
};

/** It first runs twice without its peers. The writes that it refuses meanwhile carry its WAL past what they have seen. */
export const setBackAndRestarted = setBack(async (stage, name) => {
  const { cluster } = stage;
  stage.split(name);
  for (const end of [() => cluster.crash(name), () => stage.finish(cluster.stop(name))]) {
    cluster.start(name, stage.owners);
    await stage.pass(5 * secondMs);
    for (let count = 0; count < 6; count++) stage.write(name, cluster.scraped(series));
    await stage.pass(secondMs);
    await end();
  }
  cluster.network.heal();
  stage.split(stage.owner(2));
});

/**
 * Two nodes have a sample, and one of them is removed. The other one learns this while it replays its WAL. It can't send the
 * sample to another owner, because their disks are full.
 */
export const lostStoreHeardWhileReplaying: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  cluster.replaysFirst = false;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const holder = stage.other();
  // This saves the marks. The mark of the sample below is only in the WAL.
  stage.flush(a);
  stage.split(a, holder);
  stage.write(a, cluster.newSample(series));
  await stage.pass(4 * secondMs);
  cluster.crash(a);
  cluster.network.heal();
  stage.split(holder);
  void stage
    .node(b)
    .remove(holder)
    .catch(() => {});
  await stage.pass(3 * secondMs);
  for (const name of [b, c]) {
    const disk = cluster.machines.get(name)?.disk;
    if (disk) disk.isFull = true;
  }
  cluster.start(a, [b, c]);
  await stage.pass(10 * secondMs);
  cluster.crash(a);
  await stage.read(b);
  return stage.end();
};

/**
 * Two owners have a sample that the third one lacks, and restart twice. At the first restart, the WAL that implies their marks is
 * written to parts. At the second, it is gone.
 */
export const restartedTwice: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  cluster.replaysFirst = true;
  // The first sample changes the cluster state (until when senders have stored), and so the nodes save their marks. The second
  // sample must not cause that.
  stage.write(a, cluster.newSample(series));
  await stage.pass(4 * secondMs);
  // Without saved marks, a node marks everything that it has at its next start.
  for (const name of [a, b]) stage.flush(name);
  stage.split(c);
  stage.write(a, cluster.newSample(series));
  await stage.pass(2 * secondMs);
  for (let restart = 0; restart < 2; restart++) {
    for (const name of [a, b]) {
      cluster.crash(name);
      cluster.start(name, [c]);
    }
    await stage.pass(6 * secondMs);
  }
  cluster.network.heal();
  await stage.read(c);
  return stage.end();
};

/** While a node loads its marks from disk, it gets samples to mark, and a cluster state that makes it save its marks. */
export const heardWhileLoading: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  stage.split(c);
  stage.write(a, cluster.newSample(series));
  await stage.pass(2 * secondMs);
  stage.flush(b);
  cluster.crash(b);
  const disks = { a: cluster.machines.get(a)?.disk, b: cluster.machines.get(b)?.disk };
  if (disks.b) disks.b.loadMs = 3 * secondMs;
  cluster.replaysFirst = true;
  cluster.start(b, [a]);
  await stage.pass(7 * secondMs);
  stage.write(a, cluster.newSample(series + partitionsCount));
  // This changes the cluster state, but not the topology under which marks were saved.
  if (disks.a) disks.a.sizeFloorMs = windowMs;
  await stage.pass(10 * secondMs);
  cluster.network.heal();
  stage.split(a);
  await stage.read(c);
  return stage.end();
};

/** A fallback replica gets another hint for a partition while it drops that partition. */
export const writtenWhileDropping: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const holder = stage.other();
  const writeWithoutOthers = async (windowsAgo: number): Promise<void> => {
    stage.split(b, c);
    stage.write(a, { ...cluster.newSample(series), timestampMs: cluster.nowMs - windowsAgo * windowMs });
    await stage.pass(secondMs);
  };
  await writeWithoutOthers(3);
  cluster.network.heal();
  const { state } = stage.node(holder);
  await cluster.world.runSettledUntil(() => state.held.size === 0, minuteMs);
  stage.flush(holder);
  await cluster.world.runSettledUntil(() => state.isDropping(partitionOf(series)), minuteMs);
  await writeWithoutOthers(4);
  stage.flush(holder);
  await stage.pass(6 * secondMs);
  cluster.network.heal();
  cluster.crash(a);
  await stage.read(b);
  return stage.end();
};

/** A fallback replica becomes an owner while it still has hints that it has delivered. They are all that the partition has. */
export const ownedAfterHints: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 4);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const holder = stage.other();
  stage.split(b, c);
  stage.write(a, { ...cluster.newSample(series), timestampMs: cluster.nowMs - 3 * windowMs });
  await stage.pass(secondMs);
  cluster.network.heal();
  await stage.readAtRest();
  await stage.finish(stage.node(c).decommission());
  await stage.readAtRest();
  stage.flush(holder);
  await stage.pass(10 * secondMs);
  await stage.read(holder);
  return stage.end();
};

/** All nodes get a longer retention, and clients write older samples at once. Then all nodes write their heads to parts. */
export const raisedThenFlushed: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 5);
  const { cluster } = stage;
  const [a] = cluster.nodes;
  void a?.setRetention(3 * hourMs);
  await stage.pass(8 * secondMs);
  for (const node of cluster.nodes) void node.setRetention(12 * hourMs);
  await stage.pass(50);
  for (let other = 0; other < 8; other++) {
    stage.write(stage.owner(0), { ...cluster.newSample(other), timestampMs: cluster.nowMs - 7 * hourMs });
  }
  await stage.pass(100);
  for (const { process } of cluster.machines.values()) process?.store.flush();
  await stage.pass(20 * secondMs);
  for (const { state } of cluster.nodes) await stage.read(state.name);
  return stage.end();
};

/**
 * A node comes back, and takes a sample before it hears that the retention was shortened past it. Meanwhile a node that is cut off has
 * raised the retention again, which readers can't know.
 */
const shortenedUnheard: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 5);
  const { cluster } = stage;
  const stale = stage.owner(0);
  const reader = stage.owner(1);
  const alone = stage.other();
  stage.split(stale);
  void stage.node(alone).setRetention(3 * hourMs);
  await stage.pass(8 * secondMs);
  cluster.network.heal();
  stage.split(alone);
  void stage.node(alone).setRetention(12 * hourMs);
  Object.assign(cluster.network.conditions, { delayMsMin: 200, delayMsMax: 210 });
  await stage.pass(100);
  stage.write(stale, { ...cluster.newSample(series), timestampMs: cluster.nowMs - 5 * hourMs });
  await stage.pass(8 * secondMs);
  await stage.read(reader);
  return stage.end();
};

/** Other owners send an owner the samples that it missed. It learns of a delete before they do. */
export const deletedWhileSent: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const { range, samples } = lastWindow(stage);
  stage.split(c);
  for (const sample of samples) stage.write(a, sample);
  await stage.pass(5 * secondMs);
  cluster.network.heal();
  Object.assign(cluster.network.conditions, { delayMsMin: 50, delayMsMax: 60 });
  await cluster.world.runSettledUntil(() => (cluster.machines.get(c)?.disk.samples.size ?? 0) > 0, minuteMs);
  void cluster.delete([series], stage.node(c), range);
  await stage.pass(10 * secondMs);
  for (const name of [a, b, c]) await stage.read(name);
  return stage.end();
};

/** Wrong values are deleted and replaced while the third owner is down. It comes back with the wrong ones. */
export const correctedWhileAway: Case = async (seed, plant) => {
  const stage = await Stage.set(seed, plant, 3);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const { range, samples } = lastWindow(stage);
  for (const sample of samples) stage.write(a, sample);
  await stage.pass(5 * secondMs);
  cluster.crash(c);
  void cluster.delete([series], stage.node(a), range);
  await stage.pass(100);
  for (const sample of samples) cluster.write([cluster.corrected(sample)], 3, stage.node(b));
  await stage.pass(5 * secondMs);
  cluster.start(c, [a, b]);
  await stage.pass(5 * secondMs);
  for (const name of [a, b, c]) await stage.read(name);
  // At its start, a node applies all deletes to its store again.
  for (const name of [a, b]) {
    cluster.crash(name);
    cluster.start(name, [c]);
  }
  await stage.pass(10 * secondMs);
  for (const name of [a, b, c]) await stage.read(name);
  return stage.end();
};

/**
 * An owner misses a write, and is read by a plan from before it. What the read asks of the other owners is on its way until they
 * have repaired the first and cleared their marks, which then look as the plan assumes.
 */
export const repairedDuringRead: Case = async (seed, plant) => {
  const delay = { to: new Set<string>(), end: Promise.withResolvers<void>() };
  const links = (inner: PeerLinks): PeerLinks =>
    Object.assign(Object.create(inner) as PeerLinks, {
      request: async (...[to, frame, ...rest]: Parameters<PeerLinks['request']>) => {
        if (delay.to.has(to) && (frame.kind === 'marks' || frame.kind === 'read')) await delay.end.promise;
        return inner.request(to, frame, ...rest);
      },
    });
  const stage = await Stage.set(seed, { ...plant, links }, 4);
  const { cluster } = stage;
  const a = stage.owner(0);
  const b = stage.owner(1);
  const c = stage.owner(2);
  const asking = stage.other();
  await stage.readAtRest();
  for (const other of [b, c]) stage.cut(a, other);
  stage.write(b, lastWindow(stage).samples[0] ?? cluster.newSample(series));
  await stage.pass(100);
  delay.to = new Set([b, c]);
  const read = cluster.readAt(stage.node(asking), false, true);
  await stage.pass(100);
  cluster.network.heal();
  await cluster.world.runSettledUntil(() => cluster.unhealed() === undefined, 6 * secondMs);
  delay.end.resolve();
  await stage.finish(read);
  return stage.end();
};

export const cases: Readonly<Record<string, Case>> = {
  retriedThenPowerLost,
  copiedThenWritten,
  removedThenWrites,
  joinedAcrossSplit,
  deletedAcrossSplit,
  leftWithOneOwner,
  retriedWhileAway,
  setBackBeforeJoin,
  setBackToSnapshot,
  setBackAndRestarted,
  lostStoreHeardWhileReplaying,
  restartedTwice,
  heardWhileLoading,
  writtenWhileDropping,
  raisedThenFlushed,
  shortenedUnheard,
  deletedWhileSent,
  correctedWhileAway,
  repairedDuringRead,
};
