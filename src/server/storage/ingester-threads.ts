// Threads that work for the ingester, and that it asks for when it needs them. The main thread starts them, so that they have the heap
// limits of their role and end with the node. Each gets a channel `ingester`, whose other end the ingester has.
import { errorMessage, reportIfBug, RpcPeer, TimbalaError } from '../../base/index.ts';
import type { Channel, WorkerHandle, Workers } from '../../ports/index.ts';
import type { StorageStart } from '../common/role.ts';

interface ThreadOrder {
  readonly id: number;
  readonly role: string;
  readonly channel: Channel;
}

type ThreadHandlers = {
  /** Resolves when the thread has ended: with the reason, or with undefined if it was told to. */
  readonly run: (order: ThreadOrder) => Promise<string | undefined>;
  readonly interrupt: (id: number) => void;
  readonly terminate: (id: number) => void;
};

/** The side of the main thread. */
export class IngesterThreads {
  readonly #running = new Map<number, WorkerHandle>();
  #isClosed = false;

  constructor(ingester: Channel, workers: Workers, start: StorageStart) {
    const handlers: ThreadHandlers = {
      run: async ({ id, role, channel }) => {
        if (this.#isClosed) return 'the node is stopping';
        const handle = workers.spawn(role, start, { ingester: channel });
        this.#running.set(id, handle);
        const cause = await handle.ended;
        this.#running.delete(id);
        return cause === undefined ? undefined : errorMessage(cause);
      },
      interrupt: (id) => this.#running.get(id)?.interrupt(),
      terminate: (id) => void this.#running.get(id)?.terminate(),
    };
    void new RpcPeer(ingester, handlers);
  }

  /** Ends all threads, and starts no more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#running.values()].map((handle) => handle.terminate()));
  }
}

/**
 * The side of the ingester: returns a function that starts a thread of a role. Its channel takes messages at once. A thread that has
 * failed, or could not be started, ends with WORKER_DIED.
 */
export function threadStarter(main: Channel, createChannel: Workers['createChannel']): (role: string) => WorkerHandle {
  const peer = new RpcPeer<ThreadHandlers>(main);
  let lastId = 0;
  return (role) => {
    const id = ++lastId;
    const [ownEnd, channel] = createChannel();
    const ended = peer
      .call('run', { id, role, channel }, [channel])
      .catch((error: unknown) => reportIfBug(error) ?? errorMessage(error))
      .then((reason) => {
        ownEnd.close();
        return reason === undefined ? undefined : new TimbalaError('WORKER_DIED', `a ${role} has ended: ${reason}`);
      });
    return {
      channel: ownEnd,
      ended,
      interrupt: () => peer.notify('interrupt', id),
      async terminate() {
        peer.notify('terminate', id);
        await ended;
      },
    };
  };
}
