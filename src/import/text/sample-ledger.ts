// Finds the samples of a text that repeat the series and time of an earlier one with another value, however far apart they are. A node
// keeps only one of them.
//
// Each sample leaves a record of hashes in one of many buckets. Full buckets go to a temporary file, and each bucket is checked by
// itself at the end, so memory hardly grows with the text.
import { hashBytes, mixBits } from '../../base/index.ts';
import type { DiskFile } from '../../ports/index.ts';
import type { ImportedSeries } from '../../wire/text/index.ts';

const bucketsCount = 256;
/** Two words for series and time, one for the value, and the line. */
const recordWords = 4;
/** All buckets together take 32 MiB, for two million samples. */
const bucketWords = 8192 * recordWords;

const wordsOf = (hex: string): number[] =>
  [hex.slice(0, 8), hex.slice(8, 16)].map((word) => Number.parseInt(word, 16) | 0);

export class SampleLedger {
  readonly #openFile: () => DiskFile;
  readonly #words = new Uint32Array(bucketsCount * bucketWords);
  readonly #usedWords = new Uint32Array(bucketsCount);
  /** For each bucket, where the file has its earlier records. */
  readonly #offsets = Array.from({ length: bucketsCount }, (): number[] => []);
  #file: DiskFile | undefined;
  #fileBytes = 0;

  /** `openFile` makes an empty file. It is called at most once. */
  constructor(openFile: () => DiskFile) {
    this.#openFile = openFile;
  }

  /** `high` and `low`: the bits of the value. Throws the errors of the file. */
  add(series: ImportedSeries, timeMs: number, high: number, low: number, line: number): void {
    series.hash ??= wordsOf(hashBytes(series.labelFields));
    const first = mixBits((series.hash[0] as number) ^ timeMs);
    const second = mixBits((series.hash[1] as number) ^ mixBits(first ^ Math.floor(timeMs / 2 ** 32)));
    const bucket = (second >>> 0) % bucketsCount;
    if (this.#usedWords[bucket] === bucketWords) this.#writeOut(bucket);
    const at = bucket * bucketWords + (this.#usedWords[bucket] as number);
    (this.#usedWords[bucket] as number) += recordWords;
    this.#words[at] = first;
    this.#words[at + 1] = second;
    this.#words[at + 2] = high ^ mixBits(low);
    this.#words[at + 3] = line;
  }

  #writeOut(bucket: number): void {
    this.#file ??= this.#openFile();
    this.#file.write(new Uint8Array(this.#words.buffer, 4 * bucket * bucketWords, 4 * bucketWords), this.#fileBytes);
    this.#offsets[bucket]?.push(this.#fileBytes);
    this.#fileBytes += 4 * bucketWords;
    this.#usedWords[bucket] = 0;
  }

  /** Undefined if there are none. */
  conflicts(): { readonly count: number; readonly firstLine: number } | undefined {
    let count = 0;
    let firstLine = Infinity;
    for (let bucket = 0; bucket < bucketsCount; bucket++) {
      const records = this.#recordsOf(bucket);
      // An open hash table, at most half full. A slot has the end of a record, or 0.
      const slots = new Uint32Array(2 ** Math.ceil(Math.log2(1 + records.length / 2)));
      for (let at = 0; at < records.length; at += recordWords) {
        let slot = (records[at] as number) % slots.length;
        let earlier = (slots[slot] as number) - recordWords;
        while (earlier >= 0 && (records[earlier] !== records[at] || records[earlier + 1] !== records[at + 1])) {
          slot = (slot + 1) % slots.length;
          earlier = (slots[slot] as number) - recordWords;
        }
        slots[slot] = at + recordWords;
        if (earlier < 0 || records[earlier + 2] === records[at + 2]) continue;
        count++;
        firstLine = Math.min(firstLine, records[at + 3] as number);
      }
    }
    return count === 0 ? undefined : { count, firstLine };
  }

  /** In the order of the text. */
  #recordsOf(bucket: number): Uint32Array {
    const offsets = this.#offsets[bucket] ?? [];
    const last = this.#words.subarray(bucket * bucketWords, bucket * bucketWords + (this.#usedWords[bucket] as number));
    const records = new Uint32Array(offsets.length * bucketWords + last.length);
    for (const [index, offset] of offsets.entries())
      this.#file?.read(new Uint8Array(records.buffer, 4 * index * bucketWords, 4 * bucketWords), offset);
    records.set(last, offsets.length * bucketWords);
    return records;
  }

  [Symbol.dispose](): void {
    this.#file?.close();
  }
}
