// Workers in the calling thread that can read from a bucket. A real worker blocks while the main thread fetches ranges for it. Here the
// main thread gets the call at once, and decides as always which objects to ask for; the simulated bucket then answers without a wait.
import { errorMessage, hasCode } from '../../src/base/index.ts';
import { type Channel, createInlineChannel, type WorkerHandle, type Workers } from '../../src/ports/index.ts';
import { InlineWorkers } from '../../src/server/inline-workers.ts';
import type { ThreadPorts } from '../../src/server/common/role.ts';
import { answerStates, answerViews, type BucketHandlers } from '../../src/server/storage/bucket-protocol.ts';
import type { ObjectsClient } from './places.ts';

type Fill = Parameters<BucketHandlers['fill']>[0];

export class BlockingWorkers implements Workers {
  readonly #inline: InlineWorkers;
  readonly #objects: ObjectsClient;
  /** For one end of a channel, the handler of the other. */
  readonly #receivers = new WeakMap<Channel, (message: unknown) => void>();

  constructor(ports: ThreadPorts, objects: ObjectsClient) {
    this.#inline = new InlineWorkers({ ...ports, waitWhileZero: () => undefined });
    this.#objects = objects;
  }

  createChannel(): [Channel, Channel] {
    const [own, other] = createInlineChannel();
    const listen = own.onMessage.bind(own);
    own.onMessage = (handler) => {
      this.#receivers.set(other, handler);
      listen(handler);
    };
    return [own, other];
  }

  spawn(role: string, start: unknown, channels: Readonly<Record<string, Channel>> = {}): WorkerHandle {
    const { bucket } = channels;
    if (bucket) {
      const post = bucket.post.bind(bucket);
      bucket.post = (message) => {
        const call = message as { readonly method?: string; readonly argument: Fill };
        if (call.method !== 'fill') return post(message);
        // The main thread writes its own answer later, when nobody waits for it.
        const argument = { ...call.argument, answer: new SharedArrayBuffer(call.argument.answer.byteLength) };
        const reads = this.#objects.readsOf(() => this.#receivers.get(bucket)?.({ ...call, argument }));
        fill(call.argument, reads);
      };
    }
    return this.#inline.spawn(role, start, channels);
  }
}

function fill({ ranges, answer }: Fill, reads: readonly (Uint8Array | Error)[]): void {
  const { state, lengths, bytes } = answerViews(answer);
  const [first = new Error('the node has not asked the bucket')] = reads;
  if (first instanceof Error) {
    state[0] = hasCode(first, 'OBJECT_NOT_FOUND') ? answerStates.notFound : answerStates.failed;
    const reason = Buffer.from(errorMessage(first));
    bytes.set(reason);
    lengths[0] = reason.length;
    return;
  }
  let at = 0;
  for (const [index, { sizeBytes }] of ranges.entries()) {
    const read = reads[index];
    const result = read instanceof Uint8Array ? read : [];
    bytes.set(result, at);
    lengths[index] = result.length;
    at += sizeBytes;
  }
  state[0] = answerStates.filled;
}
