// A hash table from encoded labels to numbers, outside the heap. It keeps only 96 bits of a hash of the labels, because they themselves
// would double the memory of the cache. Values have 32 bits, and 0 stands for none.
import { discard } from '../base/index.ts';

/** A slot has the three words of the hash, and then the value. */
const valueWord = 3;
const slotWords = 4;
const loadMax = 0.75;
/** What an entry takes just after the table has doubled. */
export const tableEntryBytes = (2 * 4 * slotWords) / loadMax;

export class LabelTable {
  count = 0;
  #words = new Int32Array(64 * slotWords);
  /** The hash and the slot of the last search. */
  readonly #hash = new Int32Array(valueWord);
  #slot = 0;

  /** A hash of the labels of the last `get`. */
  get shortHash(): number {
    return this.#hash[0] as number;
  }

  get(view: DataView, start: number, end: number): number {
    let a = end - start;
    let b = 1;
    let c = 2;
    for (let at = start; at < end; at += 4) {
      // The last word overlaps the one before it. Every label has more than four bytes.
      const word = view.getInt32(Math.min(at, end - 4), true);
      a = Math.imul(a ^ word, 0x9e3779b1);
      a ^= a >>> 15;
      b = Math.imul((b + a) | 0, 0x85ebca77);
      b ^= b >>> 13;
      c = Math.imul(c ^ b, 0xc2b2ae3d);
      c ^= c >>> 16;
    }
    return this.#search(c, b, a);
  }

  #search(first: number, second: number, third: number): number {
    const words = this.#words;
    this.#hash[0] = first;
    this.#hash[1] = second;
    this.#hash[2] = third;
    for (let slot = Math.imul(first, slotWords); ; slot += slotWords) {
      slot &= words.length - 1;
      const value = words[slot + valueWord] as number;
      if (value === 0 || (words[slot] === first && words[slot + 1] === second && words[slot + 2] === third)) {
        this.#slot = slot;
        return value;
      }
    }
  }

  /** Sets the value for the labels of the `get` just before it. */
  set(value: number): void {
    const words = this.#words;
    if (words[this.#slot + valueWord] === 0) this.count++;
    words.set(this.#hash, this.#slot);
    words[this.#slot + valueWord] = value;
    if (this.count * slotWords > loadMax * words.length) this.#rebuild(2 * words.length, (same) => same);
  }

  /** Replaces each value. An entry goes if its new value is 0. */
  replaceAll(replace: (value: number) => number): void {
    this.#rebuild(this.#words.length, replace);
  }

  #rebuild(wordsCount: number, replace: (value: number) => number): void {
    const old = this.#words;
    this.#words = new Int32Array(wordsCount);
    this.count = 0;
    for (let slot = 0; slot < old.length; slot += slotWords) {
      const before = old[slot + valueWord] as number;
      const value = before && replace(before);
      if (value === 0) continue;
      this.#search(old[slot] as number, old[slot + 1] as number, old[slot + 2] as number);
      this.set(value);
    }
    discard(old);
  }
}
