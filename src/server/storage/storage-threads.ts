// Starts the threads of a node's storage, connects them, and stops them in an order that loses nothing: the ingester, the compactor, and
// the threads that work for these two.
import { errorMessage, hasCode, RpcPeer, TimbalaError } from '../../base/index.ts';
import { type Channel, type Clock, type Log, sleep, type WorkerHandle, type Workers } from '../../ports/index.ts';
import { WriterPool } from '../../storage/index.ts';
import { compactorCloseMs } from '../common/bounds.ts';
import type { StorageStart } from '../common/role.ts';
import { CompactorReports } from './compactor-reports.ts';
import type { CompactorEvents, CompactorHandlers, IngesterHandlers, IngesterQuestions } from './ingester-protocol.ts';
import { IngesterThreads } from './ingester-threads.ts';

export interface StorageThreadsPorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly workers: Workers;
}

interface Actor<Handlers extends IngesterHandlers | CompactorHandlers> {
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<Handlers>;
  readonly replica: Channel | undefined;
}

export class StorageThreads {
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactor: RpcPeer<CompactorHandlers>;
  /** The channels on which the replica worker serves the cluster's protocols. Undefined on a single node. */
  readonly replicaIngester: Channel | undefined;
  readonly replicaCompactor: Channel | undefined;
  readonly reports = new CompactorReports(() => this.compactor.call('report', undefined));
  /** Rejects with WORKER_DIED when the ingester or the compactor has ended, also after `close`. Never resolves. */
  readonly ended: Promise<never>;
  readonly #ports: StorageThreadsPorts;
  readonly #ingester: Actor<IngesterHandlers>;
  readonly #compactor: Actor<CompactorHandlers>;
  readonly #writers: WriterPool;
  readonly #ingesterThreads: IngesterThreads;

  constructor(ports: StorageThreadsPorts, start: StorageStart, isMember: boolean, questions: IngesterQuestions) {
    const { clock, workers } = ports;
    this.#ports = ports;
    const spawnActor = <Handlers extends IngesterHandlers | CompactorHandlers>(
      role: string,
      channels: Readonly<Record<string, Channel>>,
      listener: CompactorEvents | IngesterQuestions,
    ): Actor<Handlers> => {
      const [replica, roleEnd] = isMember ? workers.createChannel() : [];
      const handle = workers.spawn(role, start, roleEnd ? { ...channels, replica: roleEnd } : channels);
      return { handle, peer: new RpcPeer<Handlers>(handle.channel, listener), replica };
    };
    const [ingesterEnd, compactorEnd] = workers.createChannel();
    const [threads, threadsEnd] = workers.createChannel();
    this.#ingester = spawnActor<IngesterHandlers>('ingester', { compactor: ingesterEnd, threads }, questions);
    this.#ingesterThreads = new IngesterThreads(threadsEnd, workers, start);
    const listener: CompactorEvents = { working: (report) => this.reports.take(report) };
    const [pool, poolEnd] = workers.createChannel();
    this.#compactor = spawnActor<CompactorHandlers>('compactor', { ingester: compactorEnd, pool }, listener);
    const spawn = (kind: string): WorkerHandle => workers.spawn('writer', { ...start, kind });
    this.#writers = new WriterPool(poolEnd, { clock, count: start.memory.writersCount, spawn });
    ({ peer: this.ingester, replica: this.replicaIngester } = this.#ingester);
    ({ peer: this.compactor, replica: this.replicaCompactor } = this.#compactor);
    this.ended = Promise.race([endOf('ingester', this.#ingester), endOf('compactor', this.#compactor)]);
  }

  async close(): Promise<void> {
    const { clock, log } = this.#ports;
    // The end of a worker has been reported already.
    const report = (error: unknown): void => {
      if (!hasCode(error, 'RPC_CLOSED')) log.error('close-failed', { error });
    };
    const ingesterClosed = this.#ingester.peer.call('close', undefined).catch(report);
    // Interrupts a merge or a flush. Nothing is lost: the next start removes uncommitted files, and the WAL still has
    // the samples.
    this.#compactor.handle.interrupt();
    await this.#writers.close();
    // The ingester may wait for the compactor, and would wait forever if the compactor has failed.
    await Promise.race([ingesterClosed, this.#compactor.handle.ended]);
    const compactorClosed = this.#compactor.peer.call('close', undefined).catch(report);
    await Promise.race([compactorClosed, sleep(clock, compactorCloseMs)]);
    await Promise.all([this.#ingester.handle.terminate(), this.#compactor.handle.terminate()]);
    await this.#ingesterThreads.close();
  }
}

async function endOf(
  name: string,
  { handle, peer }: Actor<IngesterHandlers> | Actor<CompactorHandlers>,
): Promise<never> {
  const cause = await handle.ended;
  const reason = cause === undefined ? 'without a reason' : errorMessage(cause);
  peer.close(`the ${name} has ended: ${reason}`);
  throw new TimbalaError('WORKER_DIED', `the ${name} has ended: ${reason}`, { cause });
}
