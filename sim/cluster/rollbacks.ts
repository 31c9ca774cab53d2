// Sets the disk of a machine back to a snapshot, in a scenario (scenario.ts). The machine then starts cut off from the others, takes a
// write that it can't acknowledge, and restarts. A rollback counts as the loss of a store.
import { ClusterState, decisions, type NodeName, SeenLives } from '../../src/cluster/index.ts';
import type { SimCluster } from './cluster.ts';
import type { ModelDisk } from './model-disk.ts';
import type { Site } from './operator.ts';

function clusterStateOf({ states }: ModelDisk): ClusterState | undefined {
  const record = states.get('record');
  return record && ClusterState.decode(record);
}

const topologyOf = (disk: ModelDisk): string | undefined => clusterStateOf(disk)?.topologyHash;

/** One of two members answers reads while the other is away, so nobody could tell it of its rollback. */
const hasThreeMembers = (disk: ModelDisk): boolean => (clusterStateOf(disk)?.actives.length ?? 0) >= 3;

/** Whether the owner of a disk has saved that it has seen more of the store than the snapshot has. */
function wouldNotice({ states }: ModelDisk, { storeId, position }: ModelDisk): boolean {
  const seen = new SeenLives(decisions);
  const saved = states.get('lives');
  if (saved) seen.load(saved);
  return !seen.note(storeId, { id: -1, startPosition: position, position });
}

export class Rollbacks {
  readonly #cluster: SimCluster;
  readonly #site: Site;
  readonly #snapshots = new Map<NodeName, ModelDisk>();

  constructor(cluster: SimCluster, site: Site) {
    this.#cluster = cluster;
    this.#site = site;
  }

  /** The promise holds only for rollbacks that peers can notice, so others are left out. */
  act(): void {
    const cluster = this.#cluster;
    const machine = cluster.some(cluster.machines.values());
    if (!machine) return;
    const { name, disk } = machine;
    const snapshot = this.#snapshots.get(name);
    if (snapshot?.storeId !== disk.storeId || topologyOf(snapshot) !== topologyOf(disk)) {
      this.#snapshots.set(name, disk.copy());
      return;
    }
    const others = [...cluster.machines.values()].filter((other) => other !== machine);
    if (
      !hasThreeMembers(snapshot) ||
      !cluster.mayLoseStore(name) ||
      !others.every((other) => wouldNotice(other.disk, snapshot))
    )
      return;
    this.#site.count('rollback');
    this.#snapshots.delete(name);
    // The server accepts no write during its replay, which would raise the position before it is saved.
    cluster.replaysFirst = true;
    cluster.crash(name);
    cluster.lostStores.push(disk.storeId);
    machine.disk = snapshot;
    cluster.isolate(name);
    cluster.start(name, machine.peers);
    cluster.world.schedule(3500, () => {
      const node = machine.process?.node;
      if (node?.state.store.id !== snapshot.storeId) return;
      this.#site.count('restart after a rollback');
      cluster.write([cluster.scraped()], 0, node);
      cluster.world.schedule(100, () => {
        cluster.crash(name);
        cluster.start(name, machine.peers);
      });
    });
  }
}
