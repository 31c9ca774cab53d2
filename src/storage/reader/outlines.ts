// Asks the ingester for outlines of series. Small requests that a thread makes together share a message, which costs more than the outlines
// of a hundred series.
import type { RpcPeer } from '../../base/index.ts';
import type { IngesterForReader, OutlineRequest } from '../protocol.ts';
import { seriesPerFrame } from './sources.ts';

interface Message {
  readonly requests: OutlineRequest[];
  readonly frames: Promise<Uint8Array<ArrayBuffer>[]>;
  seriesCount: number;
}

export class Outlines {
  readonly #ingester: RpcPeer<IngesterForReader>;
  #unsent: Message | undefined;

  constructor(ingester: RpcPeer<IngesterForReader>) {
    this.#ingester = ingester;
  }

  async ask(request: OutlineRequest): Promise<Uint8Array<ArrayBuffer>> {
    if (!this.#unsent || this.#unsent.seriesCount >= seriesPerFrame) {
      const requests: OutlineRequest[] = [];
      this.#unsent = { requests, frames: Promise.resolve().then(() => this.#send(requests)), seriesCount: 0 };
    }
    const message = this.#unsent;
    const index = message.requests.push(request) - 1;
    message.seriesCount += request.refs.length;
    return (await message.frames)[index] as Uint8Array<ArrayBuffer>;
  }

  #send(requests: readonly OutlineRequest[]): Message['frames'] {
    this.#unsent = undefined;
    return this.#ingester.call('outline', requests);
  }
}
