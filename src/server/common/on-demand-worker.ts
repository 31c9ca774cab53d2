// A worker that runs only while it is needed: a thread takes 10 MB even if it does nothing. The first call starts it, and it ends
// a while after the last user has let go. If it dies, its open calls fail with RPC_CLOSED, and the next call starts another one.
import { errorMessage, type Handlers, RpcPeer, TimbalaError } from '../../base/index.ts';
import type { Clock, Timer, WorkerHandle } from '../../ports/index.ts';

export interface StartedWorker {
  readonly worker: WorkerHandle;
  /** The calls that the worker may make. */
  readonly listener?: Handlers;
  /** Called when the worker ends, before another one is started. */
  disconnect?(): void;
}

export interface OnDemandOptions {
  /** For errors, such as "piece worker". */
  readonly name: string;
  readonly clock: Clock;
  readonly idleMsMax: number;
  readonly start: () => StartedWorker;
  readonly onDeath?: (cause: unknown) => void;
}

export class OnDemandWorker<Methods extends Handlers> {
  readonly #options: OnDemandOptions;
  readonly #users = new Set<unknown>();
  #running: (StartedWorker & { readonly peer: RpcPeer<Methods> }) | undefined;
  #idle: Timer | undefined;
  #isClosed = false;

  constructor(options: OnDemandOptions) {
    this.#options = options;
  }

  /** Keeps the worker from ending until `letGo`. Returns `user`, which is any value that stands for the reason. */
  hold<User>(user: User): User {
    this.#idle?.cancel();
    this.#users.add(user);
    return user;
  }

  letGo(user: unknown): void {
    this.#users.delete(user);
    this.#idle?.cancel();
    if (this.#users.size > 0 || !this.#running) return;
    const { clock, idleMsMax } = this.#options;
    this.#idle = clock.setTimer(idleMsMax, () => void this.#end('it was idle'));
  }

  /** Holds the worker until `work` has ended. */
  async use<Result>(work: (peer: RpcPeer<Methods>) => Promise<Result>): Promise<Result> {
    const user = this.hold({});
    try {
      return await work(this.peer());
    } finally {
      this.letGo(user);
    }
  }

  /** Holds the worker from the first item until the caller stops. */
  async *iterate<Item>(items: (peer: RpcPeer<Methods>) => AsyncIterable<Item>): AsyncGenerator<Item> {
    const user = this.hold({});
    try {
      yield* items(this.peer());
    } finally {
      this.letGo(user);
    }
  }

  /** Starts the worker if it does not run. Throws STORAGE_CLOSED. */
  peer(): RpcPeer<Methods> {
    if (this.#isClosed) throw new TimbalaError('STORAGE_CLOSED', 'the node is stopping');
    if (this.#running) return this.#running.peer;
    const started = this.#options.start();
    const running = { ...started, peer: new RpcPeer<Methods>(started.worker.channel, started.listener) };
    this.#running = running;
    void started.worker.ended.then((cause) => {
      if (this.#running !== running) return undefined;
      this.#options.onDeath?.(cause);
      return this.#end(errorMessage(cause));
    });
    return running.peer;
  }

  async #end(reason: string): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    this.#idle?.cancel();
    running?.peer.close(`the ${this.#options.name} has ended: ${reason}; try again`);
    const terminated = running?.worker.terminate();
    // At a stop, the worker may be in the middle of a read, so storage must keep what it has pinned. An idle or dead worker has no
    // reads, and must be disconnected at once, because the next call may start another one.
    if (this.#isClosed) await terminated;
    running?.disconnect?.();
    await terminated;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#end('the node is stopping');
  }
}
