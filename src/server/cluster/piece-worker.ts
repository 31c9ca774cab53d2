// A piece worker runs only while pieces are sent or received, because most nodes do neither for months. If it dies, its pieces fail and
// the node goes on: the next call starts another worker.
import { errorMessage, type Handlers, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import { type ReadingRole, type ReadingWorker, type ReadStorage, startReadingWorker } from './reading-worker.ts';

const idleMsMax = 30 * secondMs;

export class PieceWorker<Methods extends Handlers> {
  readonly #role: ReadingRole;
  readonly #storage: ReadStorage;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #openIds = new Set<number>();
  #running: (ReadingWorker & { readonly peer: RpcPeer<Methods> }) | undefined;
  #idle: Timer | undefined;
  #isClosed = false;

  constructor(role: ReadingRole, storage: ReadStorage, clock: Clock, log: Log) {
    this.#role = role;
    this.#storage = storage;
    this.#clock = clock;
    this.#log = log;
  }

  /** Keeps the worker running until `letGo`. Returns the id. */
  hold(id: number): number {
    this.#idle?.cancel();
    this.#openIds.add(id);
    return id;
  }

  letGo(id: number): void {
    this.#openIds.delete(id);
    this.#idle?.cancel();
    if (this.#openIds.size === 0 && !this.#isClosed)
      this.#idle = this.#clock.setTimer(idleMsMax, () => void this.#end());
  }

  peer(): RpcPeer<Methods> {
    if (this.#isClosed) throw new TimbalaError('STORAGE_CLOSED', 'the node is stopping');
    if (this.#running) return this.#running.peer;
    const started = startReadingWorker(this.#role, this.#storage);
    const running = { ...started, peer: new RpcPeer<Methods>(started.worker.channel) };
    this.#running = running;
    void started.worker.ended.then((cause) => {
      if (this.#running !== running) return undefined;
      this.#log.error('piece-worker-died', { reason: errorMessage(cause) });
      return this.#end();
    });
    return running.peer;
  }

  async #end(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    running?.peer.close('the piece worker has ended');
    running?.disconnect();
    await running?.worker.terminate();
  }

  /** The next start removes the files of pieces that are still open. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#idle?.cancel();
    return this.#end();
  }
}
