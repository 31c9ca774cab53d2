// A channel within one thread, for tests and simulation. Messages arrive in a later microtask, in order and without a
// copy.
import type { Channel } from './workers.ts';

class InlineEnd implements Channel {
  peer: InlineEnd | undefined;
  #handler: ((message: unknown) => void) | undefined;
  readonly #early: unknown[] = [];

  post(message: unknown): void {
    const { peer } = this;
    queueMicrotask(() => peer?.deliver(message));
  }

  deliver(message: unknown): void {
    if (this.#handler) this.#handler(message);
    else this.#early.push(message);
  }

  onMessage(handler: (message: unknown) => void): void {
    const listen = (): void => {
      this.#handler = handler;
      for (const message of this.#early.splice(0)) handler(message);
    };
    // As with a thread's port, the caller can finish its setup before the first message.
    if (this.#early.length > 0) queueMicrotask(listen);
    else listen();
  }

  close(): void {
    if (this.peer) this.peer.peer = undefined;
    this.peer = undefined;
  }
}

export function createInlineChannel(): [Channel, Channel] {
  const first = new InlineEnd();
  const second = new InlineEnd();
  first.peer = second;
  second.peer = first;
  return [first, second];
}
