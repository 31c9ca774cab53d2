// The main thread's client of the replica worker. A member that is alone needs the worker only at its start, and lets it end. Beside
// other members it always runs, because their queries must not wait for a thread to start.
import { type RpcPeer, secondMs } from '../../base/index.ts';
import { connectReplicaReader, type ReaderMethods, type ReplicaReader } from '../../distributed/index.ts';
import type { Clock } from '../../ports/index.ts';
import { OnDemandWorker, type StartedWorker } from '../on-demand-worker.ts';
import { type ReadStorage, startReadingWorker } from './reading-worker.ts';

/** The calls of a start follow each other within this time. */
const idleMsMax = 5 * secondMs;

export class ReplicaWorker {
  readonly reader: ReplicaReader;
  /** Resolves with the cause if the worker dies. */
  readonly died: Promise<unknown>;
  readonly #worker: OnDemandWorker<ReaderMethods>;

  constructor(storage: ReadStorage, clock: Clock) {
    const { promise: died, resolve: onDeath } = Promise.withResolvers<unknown>();
    const start = (): StartedWorker => {
      const started = startReadingWorker('replica', storage);
      // Reads of other nodes often arrive together.
      started.worker.channel.gather?.();
      return started;
    };
    const worker = new OnDemandWorker<ReaderMethods>({ name: 'replica worker', clock, idleMsMax, start, onDeath });
    this.died = died;
    this.#worker = worker;
    let lastId = 0;
    const readerOf = (peer: RpcPeer<ReaderMethods>): ReplicaReader => connectReplicaReader(peer, () => ++lastId);
    this.reader = {
      digests: (...all) => worker.use((peer) => readerOf(peer).digests(...all)),
      digestsOf: (...all) => worker.use((peer) => readerOf(peer).digestsOf(...all)),
      heldPartitions: () => worker.use((peer) => readerOf(peer).heldPartitions()),
      scan: (...all) => worker.iterate((peer) => readerOf(peer).scan(...all)),
      read: (...all) => worker.iterate((peer) => readerOf(peer).read(...all)),
    };
    // It loads its code while the WAL is replayed.
    this.setAlone(false);
  }

  setAlone(isAlone: boolean): void {
    if (isAlone) return this.#worker.letGo(this);
    this.#worker.hold(this);
    this.#worker.peer();
  }

  close(): Promise<void> {
    return this.#worker.close();
  }
}
