// The main thread's client of the replica worker. A member that is alone needs the worker only at its start, and lets it end. Beside
// other members it always runs, because their queries must not wait for a thread to start.
import { secondMs } from '../../base/index.ts';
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
    const start = (): StartedWorker => startReadingWorker('replica', storage);
    const worker = new OnDemandWorker<ReaderMethods>({ name: 'replica worker', clock, idleMsMax, start, onDeath });
    this.died = died;
    this.#worker = worker;
    this.reader = {
      digests: (...all) => worker.use((peer) => connectReplicaReader(peer).digests(...all)),
      digestsOf: (...all) => worker.use((peer) => connectReplicaReader(peer).digestsOf(...all)),
      heldPartitions: () => worker.use((peer) => connectReplicaReader(peer).heldPartitions()),
      scan: (...all) => worker.iterate((peer) => connectReplicaReader(peer).scan(...all)),
      read: (...all) => worker.iterate((peer) => connectReplicaReader(peer).read(...all)),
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
