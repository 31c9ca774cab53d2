// The heap that discoveries and their targets share. A thread whose heap is full dies, so all that grows with a discovery is counted here,
// by estimates. What asks for too much fails, and keeps what it has.
import { mib } from '../../base/index.ts';

/** For a moment, the rest of the heap can lend this much. */
const briefFraction = 1.4;

export class NoDiscoveryMemory extends Error {}

/** Of the heap for a text. V8 takes two bytes a character unless all are Latin-1. */
export const textBytes = (text: string): number => 24 + text.length * (/[^\0-\xff]/.test(text) ? 2 : 1);

export class DiscoveryMemory {
  usedBytes = 0;
  readonly #bytesMax: number;
  readonly #held = new Map<unknown, number>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get shortage(): string {
    return (
      `the ${Math.floor(this.#bytesMax / mib)} MiB of memory for service discovery are ` +
      'not enough; discover fewer targets, or raise --memory'
    );
  }

  fits(bytes: number): boolean {
    return bytes <= 0 || this.usedBytes + bytes <= this.#bytesMax;
  }

  /** For memory that is free again as soon as this file is parsed. */
  checkBrief(bytes: number, path: string): void {
    if (bytes + this.usedBytes > briefFraction * this.#bytesMax)
      throw new NoDiscoveryMemory(`${path}: ${this.shortage}`);
  }

  heldBy(holder: unknown): number {
    return this.#held.get(holder) ?? 0;
  }

  /** Adds to what the holder has; a negative number gives some back. Throws NoDiscoveryMemory. */
  take(holder: unknown, bytes: number): void {
    if (!this.fits(bytes)) throw new NoDiscoveryMemory(this.shortage);
    this.set(holder, this.heldBy(holder) + bytes);
  }

  /** For what the holder has in any case. */
  set(holder: unknown, bytes: number): void {
    this.usedBytes += bytes - this.heldBy(holder);
    if (bytes > 0) this.#held.set(holder, bytes);
    else this.#held.delete(holder);
  }
}
