// Tells which member owns the work that the cluster does once: evaluating groups of rules, and scraping targets.
import type { Liveness } from './contracts.ts';
import type { SpreadContext } from './metric-metadata.ts';

/** Targets are spread over so many of the first partitions. */
const ordersCount = 4096;

export class WorkOwners {
  readonly #context: SpreadContext & { readonly isAlive: Liveness };

  constructor(context: SpreadContext & { readonly isAlive: Liveness }) {
    this.#context = context;
  }

  /** This node's rank among the owners of a partition, and which owners seem to be dead. Undefined: it must not evaluate. */
  dutyOf(partition: number): { readonly rank: number; readonly areDead: readonly boolean[] } | undefined {
    const { state, isAlive } = this.#context;
    const evaluators = state.clusterState.members.map(({ name }) => name);
    const owners = state.topology.owners(partition);
    const rank = owners.indexOf(state.name);
    const isClockWrong = state.clocks
      .offsets(new Set(evaluators))
      .some(({ node, isWrong }) => isWrong && node === state.name);
    if (rank < 0 || !state.isServing || isClockWrong) return undefined;
    return { rank, areDead: owners.map((name) => name !== state.name && isAlive(name) === false) };
  }

  /** As ClusterView of the module `scrape`. */
  view(knownHash: string) {
    const { topology, name: self, clocks, clusterState } = this.#context.state;
    const { hash } = topology;
    return {
      topology:
        hash === knownHash
          ? undefined
          : { hash, self, orders: Array.from({ length: ordersCount }, (_, at) => topology.order(at)) },
      aheadMs: clocks.aheadOfMedianMs(new Set(clusterState.actives.map(({ name }) => name))),
    };
  }
}
