// How far a round of filling is, and the time left at its pace so far. Sizes are estimates from the senders' parts.
import type { Clock } from '../../ports/index.ts';
import type { StoredWindow } from '../../model/index.ts';
import { type Encoded, optional, struct, text, uvarint } from '../codec.ts';

export const fillStatusCodec = struct({
  windowsCount: uvarint,
  windowsDoneCount: uvarint,
  sizeBytes: uvarint,
  doneBytes: uvarint,
  /** Undefined until a window has arrived, and while pieces fail. */
  leftMs: optional(uvarint),
  /** Why the filling does not go on; undefined if it does. */
  trouble: optional(text),
});

export type FillStatus = Encoded<typeof fillStatusCodec>;

export class FillProgress {
  readonly #clock: Clock;
  readonly #windowsCount: number;
  readonly #sizeBytes: number;
  #windowsDoneCount = 0;
  #doneBytes = 0;
  /** Windows that the node had already say nothing about the pace. */
  #fetchedBytes = 0;
  #sinceMs: number;
  #lastDoneMs = 0;

  constructor(clock: Clock, windows: readonly StoredWindow[]) {
    this.#clock = clock;
    this.#windowsCount = windows.length;
    this.#sizeBytes = windows.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    this.#sinceMs = clock.monotonicMs();
  }

  done({ sizeBytes }: StoredWindow, wasFetched: boolean): void {
    this.#windowsDoneCount++;
    this.#doneBytes += sizeBytes;
    this.#lastDoneMs = this.#clock.monotonicMs();
    if (wasFetched) this.#fetchedBytes += sizeBytes;
    else if (this.#fetchedBytes === 0) this.#sinceMs = this.#lastDoneMs;
  }

  status(trouble: string | undefined): FillStatus {
    const leftBytes = this.#sizeBytes - this.#doneBytes;
    const expectedMs = ((this.#lastDoneMs - this.#sinceMs) * leftBytes) / this.#fetchedBytes;
    const leftMs = Math.round(expectedMs - (this.#clock.monotonicMs() - this.#lastDoneMs));
    return {
      windowsCount: this.#windowsCount,
      windowsDoneCount: this.#windowsDoneCount,
      sizeBytes: this.#sizeBytes,
      doneBytes: this.#doneBytes,
      leftMs: trouble === undefined && this.#fetchedBytes > 0 && leftMs > 0 ? leftMs : undefined,
      trouble,
    };
  }
}
