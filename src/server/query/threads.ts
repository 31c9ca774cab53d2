// Starts and ends the threads of query workers, as the scheduler orders, and tells it what becomes of them. If a worker dies, only its own
// jobs fail.
import { ApiError } from '../../api/index.ts';
import { codeOf, errorMessage, reportIfBug, RpcPeer } from '../../base/index.ts';
import type { ReaderMethods, ReadService } from '../../distributed/index.ts';
import type { Log, WorkerHandle, Workers } from '../../ports/index.ts';
import type { Scheduler, WorkerId } from '../../scheduler/index.ts';
import type { StorageStart } from '../common/role.ts';
import type { CompactorHandlers, IngesterHandlers } from '../storage/ingester-protocol.ts';
import type { QueryHandlers, QueryListener } from './protocol.ts';

export interface QueryThread {
  readonly id: WorkerId;
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<QueryHandlers>;
  /** Serves reads of other members. Undefined on a single node. */
  readonly replicaPeer: RpcPeer<ReaderMethods> | undefined;
  /** Why it has died. */
  death: unknown;
}

export interface QueryThreadOptions {
  readonly workers: Workers;
  readonly log: Log;
  readonly start: StorageStart;
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactor: RpcPeer<CompactorHandlers>;
}

interface ThreadSurroundings {
  readonly scheduler: Scheduler;
  /** Undefined on a single node. */
  readonly reads: ReadService | undefined;
  listenerOf(id: WorkerId): Record<keyof QueryListener, (argument: never) => unknown>;
}

export class QueryThreads {
  readonly #options: QueryThreadOptions & ThreadSurroundings;
  /** Without those that were ordered to end. */
  readonly #threads = new Map<WorkerId, QueryThread>();
  #isClosed = false;
  deathsCount = 0;

  constructor(options: QueryThreadOptions & ThreadSurroundings) {
    this.#options = options;
  }

  /** Undefined if it has ended. */
  get(id: WorkerId | undefined): QueryThread | undefined {
    return id === undefined ? undefined : this.#threads.get(id);
  }

  spawn(id: WorkerId): void {
    const { workers, start, ingester, compactor, reads, listenerOf } = this.#options;
    const [ingesterEnd, readerOfIngester] = workers.createChannel();
    const [compactorEnd, readerOfCompactor] = workers.createChannel();
    ingester.notify('connectReader', { readerId: id, channel: ingesterEnd }, [ingesterEnd]);
    compactor.notify('connectReader', { readerId: id, channel: compactorEnd }, [compactorEnd]);
    const [mainEnd, cluster] = reads ? workers.createChannel() : [];
    const [replicaEnd, replica] = reads ? workers.createChannel() : [];
    const channels = {
      ingester: readerOfIngester,
      compactor: readerOfCompactor,
      ...(cluster && replica && { cluster, replica }),
    };
    const handle = workers.spawn('query', start, channels);
    const peer = new RpcPeer<QueryHandlers>(handle.channel, listenerOf(id));
    const thread: QueryThread = {
      id,
      handle,
      peer,
      replicaPeer: replicaEnd && new RpcPeer(replicaEnd),
      death: undefined,
    };
    const endReads = (mainEnd && reads?.serve(mainEnd)) ?? ((): void => {});
    this.#threads.set(id, thread);
    this.ping(id);
    void handle.ended.then(endReads);
    void handle.ended.then((reason) => this.#noteEnd(thread, reason));
  }

  ping(id: WorkerId): void {
    const tell = (): void => this.#options.scheduler.tell({ kind: 'responded', worker: id });
    this.get(id)?.peer.call('opened', undefined).then(tell, reportIfBug);
  }

  end(id: WorkerId): void {
    const thread = this.get(id);
    this.#threads.delete(id);
    void thread?.handle.terminate();
  }

  /** For a worker that is stuck. Its jobs fail with a timeout. */
  kill(id: WorkerId): void {
    const thread = this.get(id);
    if (!thread) return;
    thread.death = new ApiError('timeout', 'query timed out in expression evaluation');
    void thread.handle.terminate();
  }

  #noteEnd(thread: QueryThread, reason: unknown): void {
    const { log, ingester, compactor, scheduler } = this.#options;
    const { id } = thread;
    const hasDied = this.#threads.delete(id) && !this.#isClosed;
    const queriesLostCount = scheduler.workCountOf(id);
    thread.death ??= reason;
    const why =
      thread.death === undefined
        ? 'this node is stopping; try another node, or try again later'
        : `the query worker has ended: ${errorMessage(thread.death)}`;
    for (const peer of [thread.peer, thread.replicaPeer]) peer?.close(why);
    scheduler.tell({ kind: 'died', worker: id });
    if (this.#isClosed) return;
    ingester.notify('disconnectReader', { readerId: id });
    compactor.notify('disconnectReader', { readerId: id });
    if (!hasDied) return;
    log.error('query-worker-died', { workerId: id, queriesLostCount, error: reason });
    this.deathsCount++;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#options.scheduler.tell({ kind: 'closed' });
    await Promise.all(this.#threads.values().map(({ handle }) => handle.terminate()));
  }
}

/** The error for the client of a query whose worker has died. It blames that query. */
export function deathError(death: unknown): ApiError {
  if (death instanceof ApiError) return death;
  if (String(codeOf(death)) !== 'ERR_WORKER_OUT_OF_MEMORY')
    return new ApiError('unavailable', `QUERY_WORKER_DIED: ${errorMessage(death)}`);
  return new ApiError(
    'execution',
    "QUERY_TOO_MUCH_MEMORY: a query took all memory of its worker; narrow the query's selectors or its range",
  );
}
