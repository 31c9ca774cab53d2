// Fronts in the calling thread, whose answers wait until a test lets them through. Test-only.
import { setImmediate } from 'node:timers/promises';
import { type Clock, createInlineChannel, type WorkerHandle } from '../../ports/index.ts';
import { loadTestModule } from '../../wasm/test-modules.ts';
import { serveFront } from './front.ts';

export interface HeldFront {
  /** Calling one sends the answer. They must be called in their order. */
  readonly answers: (() => void)[];
  die(): void;
}

export class HeldFronts {
  readonly running: HeldFront[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly spawn = (): WorkerHandle => {
    const [channel, frontEnd] = createInlineChannel();
    const { promise: ended, resolve } = Promise.withResolvers<unknown>();
    const end = (cause: unknown): void => {
      if (this.running.includes(front)) this.running.splice(this.running.indexOf(front), 1);
      channel.close();
      resolve(cause);
    };
    const front: HeldFront = { answers: [], die: () => end(new Error('out of memory')) };
    const held = {
      post: (message: unknown) => void front.answers.push(() => frontEnd.post(message)),
      onMessage: (handler: (message: unknown) => void) => frontEnd.onMessage(handler),
      close: () => frontEnd.close(),
    };
    serveFront(held, loadTestModule('wire'), this.#clock);
    this.running.push(front);
    return { channel, ended, interrupt: () => undefined, terminate: async () => end(undefined) };
  };

  /** Lets all answers through until no more come, and returns their number. Later fronts answer first. */
  async answerAll(): Promise<number> {
    for (let count = 0; ;) {
      await setImmediate();
      const front = this.running.findLast(({ answers }) => answers.length > 0);
      if (!front) return count;
      count += front.answers.length;
      for (const answer of front.answers.splice(0)) answer();
    }
  }
}
