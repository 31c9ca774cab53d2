// Gives each job of the compactor a writer: starts threads when they are needed, and ends them when they are idle. The compactor decides
// which jobs run, and never sends more than `count` at a time (job-turns.ts).
//
// A thread inherits the priority of the one that starts it, and cannot raise it. So the pool runs on the main thread, and a writer serves
// only one kind of job: flushes at the usual priority, because writes may wait for them, and merges at a low one.
import { errorMessage, hasCode, minuteMs, RpcPeer, TimbalaError } from '../../base/index.ts';
import type { Channel, Clock, Timer, WorkerHandle } from '../../ports/index.ts';
import {
  type JobOrder,
  type JobResult,
  type PartJob,
  stopping,
  type WriterEvents,
  type WriterHandlers,
} from './writer-protocol.ts';

export interface WriterPoolOptions {
  readonly clock: Clock;
  readonly count: number;
  /** Starts a thread that calls `serveWriter`. */
  readonly spawn: (kind: PartJob['kind']) => WorkerHandle;
}

interface Writer {
  readonly kind: PartJob['kind'];
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<WriterHandlers>;
  /** Set while it has no job. */
  idleTimer: Timer | undefined;
}

/** Long enough for the next job of the same work. An idle thread keeps the memory of its last index. */
const idleMsMax = minuteMs;

export class WriterPool {
  readonly #options: WriterPoolOptions;
  readonly #compactor: RpcPeer<WriterEvents>;
  readonly #writers = new Set<Writer>();
  #isClosed = false;

  constructor(compactor: Channel, options: WriterPoolOptions) {
    this.#options = options;
    const handlers: WriterHandlers = { write: (order) => this.#write(order) };
    this.#compactor = new RpcPeer<WriterEvents>(compactor, handlers);
  }

  async #write(order: JobOrder): Promise<JobResult> {
    if (this.#isClosed) throw stopping();
    const writer = this.#take(order.job.kind);
    try {
      return await writer.peer.call('write', order);
    } catch (error) {
      if (!hasCode(error, 'RPC_CLOSED')) throw error;
      if (this.#isClosed) throw stopping();
      const what = `the thread that wrote a ${writer.kind} has ended: ${errorMessage(await writer.handle.ended)}`;
      const remedy = 'nothing is lost, and another thread tries again. If this repeats, give the node more memory';
      throw new TimbalaError('WRITER_DIED', `${what}; ${remedy}`, { cause: error });
    } finally {
      if (this.#writers.has(writer))
        writer.idleTimer = this.#options.clock.setTimer(idleMsMax, () => void this.#end(writer));
    }
  }

  #take(kind: Writer['kind']): Writer {
    const idle = [...this.#writers].filter(({ idleTimer }) => idleTimer);
    const found = idle.find((each) => each.kind === kind);
    if (found) {
      found.idleTimer?.cancel();
      found.idleTimer = undefined;
      return found;
    }
    if (idle[0] && this.#writers.size >= this.#options.count) void this.#end(idle[0]);
    return this.#start(kind);
  }

  #start(kind: Writer['kind']): Writer {
    const handle = this.#options.spawn(kind);
    const events: WriterEvents = { progress: (progress) => this.#compactor.notify('progress', progress) };
    const writer: Writer = { kind, handle, peer: new RpcPeer(handle.channel, events), idleTimer: undefined };
    this.#writers.add(writer);
    void handle.ended.finally(() => {
      this.#forget(writer);
      writer.peer.close('the writer has ended');
    });
    return writer;
  }

  #end(writer: Writer): Promise<void> {
    this.#forget(writer);
    return writer.handle.terminate();
  }

  #forget(writer: Writer): void {
    writer.idleTimer?.cancel();
    this.#writers.delete(writer);
  }

  /** Gives up the running jobs and refuses further ones. Resolves when no writer touches the disk any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#writers].map((writer) => this.#end(writer)));
  }
}
