// Logs the changes between two cluster states: members that join, leave or are removed, and lost stores. Operators find
// the history of the cluster there.
import type { ClusterState } from '../../cluster/index.ts';
import type { Log } from '../../ports/index.ts';

export class ClusterStateLog {
  readonly #log: Log;
  #previous: ClusterState | undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  note(clusterState: ClusterState): void {
    const previous = this.#previous;
    this.#previous = clusterState;
    for (const { name, store, state, address, zone } of clusterState.entries) {
      const before = previous?.member(name);
      if (before?.store === store && before.state === state && before.address === address) continue;
      const previously = before?.store === store ? before.state : undefined;
      this.#log.info('cluster-member', { member: name, state, previously, address, zone, store });
    }
    const healed = (each: ClusterState | undefined, lostStore: string): boolean =>
      each !== undefined && each.lostStores.includes(lostStore) && !each.unhealedLostStores.includes(lostStore);
    for (const lostStore of clusterState.lostStores) {
      if (healed(clusterState, lostStore)) {
        if (previous?.unhealedLostStores.includes(lostStore))
          this.#log.info('cluster-loss-healed', { store: lostStore });
      } else if (!previous?.lostStores.includes(lostStore)) {
        this.#log.warn('cluster-loss', { store: lostStore });
      }
    }
    if (previous && previous.retentionMs !== clusterState.retentionMs) {
      const { retentionMs, retentionSetBy: setBy } = clusterState;
      this.#log.info('cluster-retention', { retentionMs, previousMs: previous.retentionMs, setBy });
    }
    if (previous && clusterState.floorMs > previous.floorMs) {
      const { floorMs: beforeMs, members } = clusterState;
      const setBy = members.filter(({ floorMs }) => floorMs >= beforeMs).map(({ name }) => name);
      this.#log.warn('cluster-size-limit', { beforeMs, setBy });
    }
  }
}
