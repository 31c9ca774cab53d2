// Randomness from the operating system.
import { randomFillSync } from 'node:crypto';
import type { Random } from '../ports/index.ts';

const stockBytes = 1024;

export class SystemRandom implements Random {
  /** Every query needs a few bytes for its trace, and to ask for a few takes as long as to ask for many. */
  readonly #stock = new Uint8Array(stockBytes);
  #usedBytes = stockBytes;

  fill(target: Uint8Array): void {
    for (let at = 0; at < target.length; at++) {
      if (this.#usedBytes === stockBytes) {
        randomFillSync(this.#stock);
        this.#usedBytes = 0;
      }
      target[at] = this.#stock[this.#usedBytes++] as number;
    }
  }

  float(): number {
    return Math.random();
  }
}
