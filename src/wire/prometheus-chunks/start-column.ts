// The start timestamps of a chunk. Each follows its sample. As long as they equal the first one, only that is stored;
// from the first change on, each is stored by its distance from the timestamp of the sample before.
import type { BitReader } from './bit-reader.ts';

export class StartColumn {
  readonly #hasFirst: boolean;
  /** Index of the sample at which the start timestamp first changes. 0: it never does. */
  readonly #changesFrom: number;
  #index = 0;
  #previousTimeMs = 0;
  #distanceMs = 0;
  #startMs = 0;

  /** `header`: the third byte of the chunk; 0 for a chunk without start timestamps. */
  constructor(header: number) {
    this.#hasFirst = header >= 128;
    this.#changesFrom = header & 127;
  }

  /** Call once after each sample. Returns its start timestamp, or 0 if that is unknown. */
  read(reader: BitReader, timeMs: number): number {
    const index = this.#index++;
    if (index === 0) {
      if (this.#hasFirst) this.#startMs = timeMs - reader.varint();
    } else if (this.#changesFrom > 0 && index >= this.#changesFrom) {
      this.#distanceMs += reader.varbitInt();
      this.#startMs = this.#previousTimeMs - this.#distanceMs;
    }
    this.#previousTimeMs = timeMs;
    return this.#startMs;
  }
}
