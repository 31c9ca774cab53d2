// The piece worker runs only while pieces are sent or received, because most nodes do neither for months. If it dies, its pieces fail and
// the node goes on: the next call starts another worker.
import { errorMessage, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { connectPieceFiles, type PieceMethods, type ReplicaPieceFiles } from '../../distributed/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import { type ReadingWorker, type ReadStorage, startReadingWorker } from './reading-worker.ts';

const idleMsMax = 30 * secondMs;

interface Running extends ReadingWorker {
  readonly peer: RpcPeer<PieceMethods>;
}

export class PieceWorker {
  readonly files: ReplicaPieceFiles;
  readonly #storage: ReadStorage;
  readonly #log: Log;
  readonly #openIds = new Set<number>();
  #running: Running | undefined;
  #idle: Timer | undefined;
  #isClosed = false;

  constructor(storage: ReadStorage, clock: Clock, log: Log) {
    this.#storage = storage;
    this.#log = log;
    const files = connectPieceFiles(() => this.#peer());
    const opened = (id: number): number => {
      this.#idle?.cancel();
      this.#openIds.add(id);
      return id;
    };
    this.files = {
      ...files,
      make: (id, extent, catalogVersion) => files.make(opened(id), extent, catalogVersion),
      receive: (id, fileSizes) => files.receive(opened(id), fileSizes),
      release: async (id) => {
        try {
          await files.release(id);
        } finally {
          this.#openIds.delete(id);
          this.#idle?.cancel();
          if (this.#openIds.size === 0 && !this.#isClosed)
            this.#idle = clock.setTimer(idleMsMax, () => void this.#end());
        }
      },
    };
  }

  #peer(): RpcPeer<PieceMethods> {
    if (this.#isClosed) throw new TimbalaError('STORAGE_CLOSED', 'the node is stopping');
    if (this.#running) return this.#running.peer;
    const started = startReadingWorker('pieces', this.#storage);
    const running = { ...started, peer: new RpcPeer<PieceMethods>(started.worker.channel) };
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
