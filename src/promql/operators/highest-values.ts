// The highest values of a window that moves over a series. It keeps all values of the window that are not below a threshold. When the
// window moves, it looks only at values that leave or enter. It chooses a new threshold when too few values are left, so that there are
// some more than needed.

import { assert } from '../../base/index.ts';

/** With more values than this, keeping them in order costs more than it saves. */
const heldMax = 128;

export class HighestValues {
  /** The highest values in descending order; at least as many as the last `moveTo` needed. */
  readonly descending = new Float64Array(heldMax);
  #count = 0;
  #threshold = Infinity;
  #first = 0;
  #end = 0;
  #gaveUp = false;

  /** To be called before another series. */
  clear(): void {
    this.#forget();
    this.#gaveUp = false;
  }

  #forget(): void {
    this.#count = 0;
    this.#threshold = Infinity;
    this.#first = 0;
    this.#end = 0;
  }

  /**
   * Moves the window to values[first … end − 1]. Neither end may move back, and no value may be NaN. Returns false if there are too many
   * values to keep, because too many are needed or equal.
   */
  moveTo(values: Float64Array, first: number, end: number, neededCount: number): boolean {
    const wantedCount = Math.min(end - first, neededCount + 4 + (neededCount >> 1));
    if (this.#gaveUp || wantedCount > heldMax / 2) return false;
    const threshold = this.#threshold;
    for (let i = this.#first; i < Math.min(first, this.#end); i++) {
      if ((values[i] as number) >= threshold) this.#remove(values[i] as number);
    }
    let fits = true;
    for (let i = Math.max(first, this.#end); i < end && fits; i++) {
      if ((values[i] as number) >= threshold) fits = this.#insert(values[i] as number);
    }
    if (!fits || this.#count < neededCount) return this.#findAgain(values, first, end, wantedCount);
    this.#first = first;
    this.#end = end;
    return true;
  }

  #findAgain(values: Float64Array, first: number, end: number, wantedCount: number): boolean {
    this.#forget();
    const { descending } = this;
    for (let i = first; i < end; i++) {
      const value = values[i] as number;
      if (this.#count === wantedCount) {
        if (value <= (descending[wantedCount - 1] as number)) continue;
        this.#count--;
      }
      this.#insert(value);
    }
    const threshold = descending[wantedCount - 1] as number;
    // The loop above may have dropped values that are equal to the threshold.
    let equalCount = 0;
    for (let i = first; i < end; i++) if (values[i] === threshold) equalCount++;
    while (this.#count > 0 && descending[this.#count - 1] === threshold) this.#count--;
    if (this.#count + equalCount > heldMax) {
      this.#gaveUp = true;
      return false;
    }
    descending.fill(threshold, this.#count, this.#count + equalCount);
    this.#count += equalCount;
    this.#threshold = threshold;
    this.#first = first;
    this.#end = end;
    return true;
  }

  /** False if there is no room. */
  #insert(value: number): boolean {
    if (this.#count === heldMax) return false;
    const { descending } = this;
    let at = this.#count++;
    for (; at > 0 && (descending[at - 1] as number) < value; at--) descending[at] = descending[at - 1] as number;
    descending[at] = value;
    return true;
  }

  #remove(value: number): void {
    const { descending } = this;
    let at = 0;
    while (at < this.#count && descending[at] !== value) at++;
    assert(at < this.#count, 'a value that leaves the window was held');
    this.#count--;
    for (; at < this.#count; at++) descending[at] = descending[at + 1] as number;
  }
}
