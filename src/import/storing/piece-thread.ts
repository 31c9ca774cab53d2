// Runs the passes of an import (job-pass.ts): in a thread, which can make pieces, or in the command itself.
import { errorMessage, RpcPeer, type Served, Transferred } from '../../base/index.ts';
import type { Channel, Disk, Random, WorkerHandle } from '../../ports/index.ts';
import { JobPass, type PassModules, PassTools } from './job-pass.ts';
import type { PassNeeds, PassOrder, PassOutcome, PieceThreadCalls } from './protocol.ts';

export interface PieceThreadPorts {
  readonly channel: Channel;
  readonly disk: Disk;
  readonly random: Random;
  readonly modules: PassModules;
}

export function servePieceThread({ channel, disk, random, modules }: PieceThreadPorts): void {
  const tools = new PassTools(modules, random, disk);
  const needs: PassNeeds = {
    read: (range) => command.call('read', range),
    isCounter: (labels) => command.call('isCounter', labels),
    store: (part) => command.call('store', part),
    send: (request) => command.call('send', request),
    progress: (soFar) => command.notify('progress', soFar),
  };
  const calls: PieceThreadCalls = { pass: (order) => new JobPass(order, tools, needs).run() };
  const command: RpcPeer<PassNeeds> = new RpcPeer(channel, calls);
}

/** A runner runs one pass at a time. */
export interface PassRunner {
  /** Has the parts that the pass writes. */
  readonly disk: Disk | undefined;
  run(order: PassOrder, needs: PassNeeds): Promise<PassOutcome>;
}

export function localRunner(modules: PassModules, random: Random): PassRunner {
  const tools = new PassTools(modules, random);
  return { disk: undefined, run: (order, needs) => new JobPass(order, tools, needs).run() };
}

export class PieceThread implements PassRunner, AsyncDisposable {
  readonly disk: Disk;
  readonly #worker: WorkerHandle;
  readonly #peer: RpcPeer<PieceThreadCalls>;
  #needs: PassNeeds | undefined;

  constructor(worker: WorkerHandle, disk: Disk) {
    const needs = (): PassNeeds => this.#needs as PassNeeds;
    const served: Served<PassNeeds> = {
      async read(range) {
        // A copy, because the source may have given a view of a shared buffer.
        const bytes = new Uint8Array(await needs().read(range));
        return new Transferred(bytes, [bytes.buffer]);
      },
      isCounter: (labels) => needs().isCounter(labels),
      store: (part) => needs().store(part),
      send: (request) => needs().send(request),
      progress: (soFar) => needs().progress(soFar),
    };
    this.disk = disk;
    this.#worker = worker;
    this.#peer = new RpcPeer(worker.channel, served);
    void worker.ended.then((error) => this.#peer.close(errorMessage(error ?? 'the import has ended')));
  }

  run(order: PassOrder, needs: PassNeeds): Promise<PassOutcome> {
    this.#needs = needs;
    return this.#peer.call('pass', order);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#worker.terminate();
  }
}
