// The main thread's client of the replica worker. A member that is alone needs the worker only at its start, and lets it end. Beside
// other members it always runs, because their queries must not wait for a thread to start. If it dies, the next call starts another.
//
// While the worker has heavy work, the scheduler lends idle query workers to reads. A read never waits for one, and neither kind of
// worker waits for another member while it serves a read. So members that read from each other can't deadlock.
import { assert, errorMessage, errorText, hasCode, type RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { defaultClusterTiming, type ReadSelection } from '../../cluster/index.ts';
import { connectReplicaReader, type ReaderMethods, type ReplicaReader } from '../../distributed/index.ts';
import type { ReadSegment } from '../../model/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import type { JobRefusal, JobStart } from '../../scheduler/index.ts';
import { OnDemandWorker, type StartedWorker } from '../common/on-demand-worker.ts';
import type { QueryPool } from '../query/pool.ts';
import { type ReadStorage, startReadingWorker } from './reading-worker.ts';

/** The calls of a start follow each other within this time. */
const idleMsMax = 5 * secondMs;
/** A fragment that is too slow must say so while the asking member still waits. That member then reads samples instead. */
const fragmentMsMax = 0.9 * defaultClusterTiming.readDeadlineMs;

/** What reads share with the node's own queries. */
export type QueryResources = Pick<QueryPool, 'budget' | 'scheduler' | 'lentPeer'>;

type Frames = AsyncGenerator<Uint8Array>;
type Read = (peer: RpcPeer<ReaderMethods>) => AsyncIterable<Uint8Array>;

export class ReplicaWorker {
  readonly reader: ReplicaReader;
  readonly #worker: OnDemandWorker<ReaderMethods>;
  readonly #queries: QueryResources;
  readonly #clock: Clock;
  /** The reads and digests that the worker has begun, the oldest first. Scans are left out, because they mostly wait for their receiver. */
  readonly #running = new Set<{ readonly sinceMs: number }>();
  #lastId = 0;

  constructor(storage: ReadStorage, queries: QueryResources, clock: Clock, log: Log) {
    const workers = queries.budget.sharedBy(storage.workers);
    const start = (): StartedWorker => {
      const started = startReadingWorker('replica', { ...storage, workers });
      // Reads of other nodes often arrive together.
      started.worker.channel.gather?.();
      return started;
    };
    const onDeath = (cause: unknown): void => log.error('replica-worker-died', { reason: errorMessage(cause) });
    this.#worker = new OnDemandWorker({ name: 'replica worker', clock, idleMsMax, start, onDeath });
    this.#queries = queries;
    this.#clock = clock;
    this.reader = {
      digests: (...all) => this.#call((reader) => reader.digests(...all)),
      digestsOf: (...all) => this.#call((reader) => reader.digestsOf(...all)),
      newestMs: () => this.#call((reader) => reader.newestMs()),
      heldPartitions: () => this.#call((reader) => reader.heldPartitions()),
      scan: (...all) => this.#worker.iterate((peer) => this.#readerOf(peer).scan(...all)),
      read: (selection, segments, signal) => this.#read(selection, segments, signal),
    };
    // It loads its code while the WAL is replayed.
    this.setAlone(false);
  }

  #readerOf(peer: RpcPeer<ReaderMethods>): ReplicaReader {
    return connectReplicaReader(peer, () => ++this.#lastId);
  }

  /** Returns what to call at the end of the work. */
  #noteWork(): () => void {
    const work = { sinceMs: this.#clock.monotonicMs() };
    this.#running.add(work);
    return () => this.#running.delete(work);
  }

  #call<Result>(work: (reader: ReplicaReader) => Promise<Result>): Promise<Result> {
    return this.#worker.use((peer) => work(this.#readerOf(peer))).finally(this.#noteWork());
  }

  /** A read takes nearly all its memory before its first frame. If others hold too much, it is retried. Throws STORE_BUSY. */
  async *#read(selection: ReadSelection, segments: readonly ReadSegment[], signal: AbortSignal | undefined): Frames {
    const startMs = this.#clock.monotonicMs();
    const read: Read = (peer) =>
      this.#readerOf(peer).read(selection, segments, signal, startMs + fragmentMsMax - this.#clock.monotonicMs());
    const [oldest] = this.#running;
    const ticket = this.#queries.scheduler.submit({
      kind: 'read',
      replicaBusyMs: startMs - (oldest?.sinceMs ?? startMs),
    });
    let frames = this.#framesOf(read, await ticket.decision);
    try {
      const first = await frames.next().catch(async (error: unknown) => {
        if (!hasCode(error, 'MEMORY_REFUSED')) throw error;
        frames = this.#framesOf(read, await ticket.outOfMemory());
        // The next retry need not wait until the other member has fetched all frames.
        return frames.next().finally(ticket.end);
      });
      if (first.done) return;
      yield first.value;
      yield* frames;
    } catch (error) {
      throw hasCode(error, 'MEMORY_REFUSED')
        ? new TimbalaError('STORE_BUSY', errorText(error), { cause: error })
        : error;
    } finally {
      await frames.return(undefined).finally(ticket.end);
    }
  }

  async *#framesOf(read: Read, decision: JobStart | JobRefusal): Frames {
    assert(decision.kind === 'start', 'a read has the replica worker if no other is spare');
    const lent = decision.worker === undefined ? undefined : this.#queries.lentPeer(decision.worker);
    if (lent) return yield* read(lent);
    const end = this.#noteWork();
    try {
      yield* this.#worker.iterate(read);
    } finally {
      end();
    }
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
