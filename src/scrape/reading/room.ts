// Memory that targets share. If it runs out, the target that holds most loses its share, so one that floods never fails a modest one.
import { mib } from '../../base/index.ts';

export interface RoomHolder {
  /** It must give up its memory, which no longer counts. */
  abort(reason: Error): void;
}

export class NoRoom extends Error {}

export class SharedRoom {
  readonly #bytesMax: () => number;
  readonly #purpose: string;
  readonly #held = new Map<RoomHolder, number>();
  usedBytes = 0;

  /** `purpose`: for the error, such as "answers". */
  constructor(bytesMax: () => number, purpose: string) {
    this.#bytesMax = bytesMax;
    this.#purpose = purpose;
  }

  heldBy(holder: RoomHolder): number {
    return this.#held.get(holder) ?? 0;
  }

  /** Adds to what the holder has; a negative number gives some back. Throws NoRoom if there is none, and no other has more. */
  take(holder: RoomHolder, bytes: number): void {
    const wanted = this.heldBy(holder) + bytes;
    const bytesMax = bytes > 0 ? this.#bytesMax() : Infinity;
    while (this.usedBytes + bytes > bytesMax) {
      const [largest] = this.#held.entries().reduce((a, b) => (b[1] > a[1] ? b : a), [holder, wanted]);
      const error = new NoRoom(
        `this node has ${Math.floor(bytesMax / mib)} MiB for ${this.#purpose}, and this target needs the most; ` +
          'let it expose fewer series, or raise --memory',
      );
      if (largest === holder) throw error;
      this.release(largest);
      largest.abort(error);
    }
    this.#held.set(holder, wanted);
    this.usedBytes += bytes;
  }

  release(holder: RoomHolder): void {
    this.usedBytes -= this.heldBy(holder);
    this.#held.delete(holder);
  }
}
