// A set of series by 48 bits of their fingerprints, each with its metric and its age. An entry takes 8 bytes, and the table about 12 for
// each. Two series share an entry if these bits are equal: among ten million, that happens to one new series in 28 million.
//
// There are 256 shards, by the high byte of the partition, so that growing needs little memory at once. Each is a hash table with linear
// probing. An entry has two words: 32 bits of the fingerprint; then the low byte of the partition (8 bits), the round in which the series
// was seen last (3), and the number of its metric (21), which is never 0.
import { discard } from '../../base/index.ts';

export const keyBytes = 6;
export const shardsCount = 256;
export const metricIdMax = 2 ** 21 - 1;
/** A series stays in the table for the rest of its round and for this many more. */
export const ageMax = 4;

const entryBytes = 8;
const slotsCountMin = 16;
const fetchedCount = 32;
const wordsPerCacheLine = 16;
const loadMax = 0.8;
const loadAfterResize = 0.55;
const roundMask = 7;

/** The partition × 2³², plus the next 32 bits of the fingerprint. */
export function seriesKeyOf(fingerprint: Uint8Array): number {
  let bits = 0;
  for (let at = keyBytes - 1; at > 1; at--) bits = (bits << 8) | (fingerprint[at] as number);
  return ((fingerprint[0] as number) | ((fingerprint[1] as number) << 8)) * 2 ** 32 + (bits >>> 0);
}

export const partitionOfKey = (key: number): number => (key / 2 ** 32) | 0;

export type VisitEntry = (key: number, metricId: number, age: number) => void;

export class ActiveTable {
  readonly #shards = Array.from({ length: shardsCount }, () => new Int32Array(2 * slotsCountMin));
  readonly #counts = new Uint32Array(shardsCount);
  readonly #fetched = new Int32Array(1);
  readonly #slotsCountMax: number;
  readonly #multiplier: number;
  #round = 0;
  /** The series that `touch` has missed last, and the free slot that it found. Valid until the table changes. */
  readonly #missed = Float64Array.of(-1, 0);

  /** `salt` should differ between tables: entries that arrive in the order of their slots would form long runs. */
  constructor(bytesMax: number, salt: number) {
    this.#slotsCountMax = Math.max(slotsCountMin, Math.floor(bytesMax / shardsCount / entryBytes));
    this.#multiplier = Math.imul(salt, 0x9e3779b1) | 1;
  }

  get size(): number {
    return this.#counts.reduce((sum, count) => sum + count, 0);
  }

  #homeOf({ length }: Int32Array, bits: number): number {
    return (((Math.imul(bits, this.#multiplier) >>> 0) / 2 ** 33) * length) << 1;
  }

  /** Call it with each index, for keys that are looked up in order. The processor then waits for many cache misses at once. */
  fetchAhead(keys: Float64Array, index: number): void {
    if (index % fetchedCount !== 0) return;
    let words = 0;
    for (let i = index; i < Math.min(index + fetchedCount, keys.length); i++) {
      const key = keys[i] as number;
      const shard = this.#shards[partitionOfKey(key) >> 8] as Int32Array;
      const at = this.#homeOf(shard, key | 0);
      words |= (shard[at] as number) | (shard[Math.min(at + wordsPerCacheLine, shard.length - 1)] as number);
    }
    // The compiler would remove loads whose result is not stored.
    this.#fetched[0] = words;
  }

  /** The index of the entry, or of the free slot for it. */
  #find(shard: Int32Array, bits: number, lowByte: number): number {
    const { length } = shard;
    let at = this.#homeOf(shard, bits);
    for (;;) {
      const word = shard[at + 1] as number;
      if (word === 0 || (shard[at] === bits && (word & 0xff) === lowByte)) return at;
      at = at + 2 === length ? 0 : at + 2;
    }
  }

  #ageOf(word: number): number {
    return (this.#round - (word >> 8)) & roundMask;
  }

  #roundBits(age: number): number {
    return ((this.#round - age) & roundMask) << 8;
  }

  /** Returns whether the series is in the table. If it is older than `age`, it gets that age. */
  touch(key: number, age: number): boolean {
    const partition = partitionOfKey(key);
    const shard = this.#shards[partition >> 8] as Int32Array;
    const at = this.#find(shard, key | 0, partition & 0xff) + 1;
    const word = shard[at] as number;
    if (word === 0) {
      this.#missed[0] = key;
      this.#missed[1] = at - 1;
      return false;
    }
    if (age < this.#ageOf(word)) shard[at] = (word & ~(roundMask << 8)) | this.#roundBits(age);
    return true;
  }

  /** Adds a series that is not in the table. Returns false if there is no room. */
  add(key: number, metricId: number, age: number): boolean {
    const partition = partitionOfKey(key);
    const index = partition >> 8;
    const count = (this.#counts[index] as number) + 1;
    if (count > (loadMax * (this.#shards[index] as Int32Array).length) / 2) {
      if (count > loadMax * this.#slotsCountMax) return false;
      this.#rebuild(index, count);
    }
    const shard = this.#shards[index] as Int32Array;
    const at = this.#missed[0] === key ? (this.#missed[1] as number) | 0 : this.#find(shard, key | 0, partition & 0xff);
    this.#missed[0] = -1;
    shard[at] = key | 0;
    shard[at + 1] = (metricId << 11) | this.#roundBits(age) | (partition & 0xff);
    this.#counts[index] = count;
    return true;
  }

  /** Gives a shard the size for `count` entries, and leaves out those that are too old. */
  #rebuild(index: number, count: number): void {
    const old = this.#shards[index] as Int32Array;
    const slotsCount = Math.min(this.#slotsCountMax, Math.max(slotsCountMin, Math.ceil(count / loadAfterResize)));
    const shard = new Int32Array(2 * slotsCount);
    for (let from = 0; from < old.length; from += 2) {
      const word = old[from + 1] as number;
      if (word === 0 || this.#ageOf(word) > ageMax) continue;
      const at = this.#find(shard, old[from] as number, word & 0xff);
      shard[at] = old[from] as number;
      shard[at + 1] = word;
    }
    this.#shards[index] = shard;
    this.#missed[0] = -1;
    discard(old);
  }

  /** Makes all series a round older, and removes those that are too old. Returns their number. */
  nextRound(): number {
    this.#round++;
    const sizeBefore = this.size;
    for (const [index, shard] of this.#shards.entries()) {
      let count = 0;
      for (let at = 1; at < shard.length; at += 2) {
        const word = shard[at] as number;
        if (word !== 0 && this.#ageOf(word) <= ageMax) count++;
      }
      if (count === this.#counts[index]) continue;
      this.#counts[index] = count;
      this.#rebuild(index, count);
    }
    return sizeBefore - this.size;
  }

  /** Visits the entries of the shards from `first` until before `end`. */
  visit(visit: VisitEntry, first = 0, end = shardsCount): void {
    for (let index = first; index < end; index++) {
      const shard = this.#shards[index] as Int32Array;
      for (let at = 0; at < shard.length; at += 2) {
        const word = shard[at + 1] as number;
        if (word === 0) continue;
        visit(((index << 8) | (word & 0xff)) * 2 ** 32 + ((shard[at] as number) >>> 0), word >>> 11, this.#ageOf(word));
      }
    }
  }
}
