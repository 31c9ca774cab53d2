// A steady load that is sent by a thread of its own. If the same thread also read large answers, the latency of writes would
// include the time that it spends on those. This file is also the entry of that thread.
import { isMainThread, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads';
import { errorMessage, RpcPeer, type Served } from '../../src/base/index.ts';
import { generateLoad, type LoadOptions } from './generator.ts';
import { type SteadyFigures, SteadyLoad } from './steady.ts';

interface SteadyStart {
  readonly url: string;
  readonly load: LoadOptions;
  readonly requestsPerSecond: number;
}

type SteadyCalls = {
  /** As in SteadyLoad. */
  readonly look: (argument: undefined) => SteadyFigures;
  /** Waits for the last acknowledgement, and returns the number of requests that were sent again. */
  readonly stop: (argument: undefined) => number;
};

const channelOf = (port: Worker | MessagePort): ConstructorParameters<typeof RpcPeer>[0] => ({
  post: (message) => port.postMessage(message, []),
  onMessage: (handler) => void port.on('message', handler),
});

/** Sends the load while `use` runs, which begins with the first request. Returns the number of requests that were sent again. */
export async function withSteadyLoad(
  start: SteadyStart,
  use: (look: () => Promise<SteadyFigures>) => Promise<void>,
): Promise<number> {
  const worker = new Worker(new URL(import.meta.url), { workerData: start });
  const peer = new RpcPeer<SteadyCalls>(channelOf(worker));
  worker.on('error', (error) => peer.close(errorMessage(error)));
  const look = (): Promise<SteadyFigures> => peer.call('look', undefined);
  try {
    await look();
    await use(look);
    return await peer.call('stop', undefined);
  } finally {
    await worker.terminate();
  }
}

if (!isMainThread && parentPort) {
  const { url, load, requestsPerSecond } = workerData as SteadyStart;
  const steady = new SteadyLoad([url], generateLoad(load), requestsPerSecond);
  const writing = steady.run();
  const handlers: Served<SteadyCalls> = {
    look: () => steady.look(),
    async stop() {
      steady.stop();
      await writing;
      return steady.retriesCount;
    },
  };
  void new RpcPeer(channelOf(parentPort), handlers);
}
