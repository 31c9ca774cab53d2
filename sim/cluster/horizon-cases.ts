// An operator who changes retention by selector, for random scenarios and for cases that they would seldom hit.
import { hourMs, minuteMs, present, secondMs, windowMs } from '../../src/base/index.ts';
import { ClusterState, type NodeName } from '../../src/cluster/index.ts';
import { limitsName } from '../../src/documents/index.ts';
import { areInForce, type KeepEntry, noSelectorRetention } from '../../src/model/index.ts';
import type { SimCluster } from './cluster.ts';
import { seriesCount } from './data.ts';
import { entriesOf, simRestMs } from './horizon-checker.ts';
import { type Case, series, Stage } from './stage.ts';

const allSeries = Array.from({ length: seriesCount }, (_, each) => each);
/** They overlap, and the last selects all series. */
const selectors = [[0, 1, 2, 3, 22], allSeries.filter((each) => each % 3 === 0), allSeries].map((some) =>
  JSON.stringify(some),
);

/** Resolves with whether the change was acknowledged. Never resolves if the node crashes first. */
export async function setEntries(cluster: SimCluster, at: NodeName, entries: readonly KeepEntry[]): Promise<boolean> {
  const process = cluster.machines.get(at)?.process;
  if (!process?.node?.documents) return false;
  const { documents } = process;
  const text = entries.length === 0 ? '' : JSON.stringify(entries);
  let stored = { ackedMs: 0 };
  try {
    await process.node.documents.spread(async () => {
      await documents.change(() => [{ name: limitsName, text, isFromFile: false, recordedNames: [] }]);
      const document = documents.get(limitsName);
      if (document) stored = cluster.horizons.stored(document);
    });
  } catch {
    return false;
  }
  if (process.endpoint.isAlive) stored.ackedMs = cluster.world.nowMs;
  return true;
}

/** Adds, shortens, lengthens or removes one entry at a random node. Returns which of these it is. */
export function changeSomeEntry(cluster: SimCluster): string | undefined {
  const name = cluster.some(cluster.actives)?.state.name ?? '';
  const documents = cluster.machines.get(name)?.process?.documents;
  if (!documents) return undefined;
  const keeps = new Map(entriesOf(documents.get(limitsName)?.text ?? '').map((each) => [each.selector, each.keepMs]));
  const selector = present(cluster.some(selectors), 'a selector');
  const beforeMs = keeps.get(selector);
  const isRemoved = beforeMs !== undefined && cluster.random.below(2) === 0;
  const keepMs = present(
    cluster.some([1, 3, 5].map((hours) => hours * hourMs).filter((each) => each !== beforeMs)),
    'a time',
  );
  if (isRemoved) keeps.delete(selector);
  else keeps.set(selector, keepMs);
  const entries = selectors.flatMap((each) =>
    keeps.has(each) ? { selector: each, keepMs: keeps.get(each) ?? 0 } : [],
  );
  void setEntries(cluster, name, entries);
  if (beforeMs === undefined) return 'entry added';
  return isRemoved ? 'entry removed' : keepMs > beforeMs ? 'entry lengthened' : 'entry shortened';
}

/** Waits until each active node has the entries of its document in force. Otherwise a promise is broken. */
export async function demandInForce(cluster: SimCluster): Promise<void> {
  const isInForce = (): boolean =>
    cluster.actives.every(({ state }) => {
      const text = cluster.machines.get(state.name)?.process?.documents.get(limitsName)?.text ?? '';
      return areInForce(entriesOf(text), state.clusterState.selectorRetention);
    });
  // Of two members, neither knows whose clock is wrong.
  if (cluster.actives.every(({ state }) => !state.isClockTrusted)) return;
  if (await cluster.world.runSettledUntil(isInForce, minuteMs)) return;
  const hindrances = cluster.actives.map(({ horizons }) => horizons?.hindrance);
  cluster.checker.fail('documents', cluster.world.nowMs, `the entries are not in force: ${hindrances.join()}`);
}

const shortEntry = { selector: JSON.stringify([series]), keepMs: hourMs };

/** A cluster with one old sample on its owners, and an entry that hides it. */
async function stageWithEntry(...[seed, plant, nodesCount]: Parameters<typeof Stage.set>): Promise<Stage> {
  const stage = await Stage.set(seed, plant, nodesCount);
  const { cluster } = stage;
  stage.write(stage.owner(0), { ...cluster.newSample(series), timestampMs: cluster.nowMs - 3 * windowMs });
  await stage.pass(secondMs);
  await stage.readAtRest();
  await stage.finish(setEntries(cluster, stage.owner(0), [shortEntry]));
  await demandInForce(cluster);
  return stage;
}

/** Two owners remove a sample while the third is away. Then the entry is taken back, and all owners must have what is left. */
export const relaxedWhileAway: Case = async (seed, plant) => {
  const stage = await stageWithEntry(seed, plant, 3);
  const { cluster } = stage;
  stage.split(stage.owner(2));
  await stage.pass(4 * simRestMs);
  for (const { process } of cluster.machines.values()) process?.store.flush();
  await stage.finish(setEntries(cluster, stage.owner(0), []));
  await stage.pass(2 * simRestMs);
  cluster.network.heal();
  await demandInForce(cluster);
  await stage.readAtRest();
  const why = cluster.unhealed();
  if (why !== undefined) cluster.checker.fail('unequal', cluster.world.nowMs, why);
  return stage.end();
};

/** Two of five members acknowledge that an entry is taken back. The other three do not hear of it, and must remove nothing. */
export const undoneInMinority: Case = async (seed, plant) => {
  const stage = await stageWithEntry(seed, plant, 5);
  const { cluster } = stage;
  stage.split(...stage.others);
  await stage.finish(setEntries(cluster, stage.other(), []));
  await stage.pass(4 * simRestMs);
  for (const { process } of cluster.machines.values()) process?.store.flush();
  cluster.network.heal();
  await demandInForce(cluster);
  await stage.readAtRest();
  return stage.end();
};

/** All owners of a hidden sample leave. Then the entry is taken back, and the new owners must show the sample. */
export const undoneAfterGrowth: Case = async (seed, plant) => {
  // The rest must outlast the change of owners.
  const stage = await stageWithEntry(seed, { ...plant, timing: { horizonRestMs: hourMs } }, 3);
  const { cluster } = stage;
  for (const name of ['n3', 'n4', 'n5']) cluster.add(name, stage.owners);
  await stage.pass(5 * secondMs);
  for (const name of stage.owners) await stage.finish(cluster.decommission(stage.node(name), true));
  await stage.readAtRest();
  await stage.finish(setEntries(cluster, 'n3', []));
  await demandInForce(cluster);
  await stage.readAtRest();
  return stage.end();
};

/** Runs a case with cluster states whose topology does not include retention by selector. */
export function withHorizonsOutsideTopology(run: Case): Case {
  return async (seed, plant) => {
    const { prototype } = ClusterState;
    const sound = present(Object.getOwnPropertyDescriptor(prototype, 'topologyHash'), 'a getter');
    Object.defineProperty(prototype, 'topologyHash', {
      get(this: ClusterState): unknown {
        return sound.get?.call(this.withSelectorRetention(noSelectorRetention));
      },
    });
    try {
      return await run(seed, plant);
    } finally {
      Object.defineProperty(prototype, 'topologyHash', sound);
    }
  };
}
