// Writes the text formats as bytes. Making a string of each number, and encoding it afterwards, would take most of the time of an export.
import { kib } from '../base/index.ts';

/** Each chunk costs a call of the operating system. */
const chunkBytes = 256 * kib;
const zero = 0x30;
const lowDigitsCount = 8;
const lowLimit = 100_000_000;

export class TextWriter {
  #bytes = Buffer.allocUnsafeSlow(2 * chunkBytes);
  #length = 0;

  /** True if the chunk should be taken. */
  get isFull(): boolean {
    return this.#length >= chunkBytes;
  }

  /** The caller owns the result. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.subarray(0, this.#length);
    this.#bytes = Buffer.allocUnsafeSlow(2 * chunkBytes);
    this.#length = 0;
    return taken;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(2 * (this.#length + count));
    this.#bytes.copy(grown, 0, 0, this.#length);
    this.#bytes = grown;
  }

  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  text(text: string): void {
    this.#reserve(3 * text.length);
    this.#length += this.#bytes.write(text, this.#length);
  }

  removeLast(bytesCount: number): void {
    this.#length -= bytesCount;
  }

  /** For short texts that have only ASCII. */
  ascii(text: string): void {
    this.#reserve(text.length);
    for (let at = 0; at < text.length; at++) this.#bytes[this.#length++] = text.charCodeAt(at);
  }

  /** The last `count` digits of the whole part of a number below 2³¹, with zeros before them. */
  digits(value: number, count: number): void {
    this.#reserve(count);
    const bytes = this.#bytes;
    const start = this.#length;
    for (let at = start + count - 1, rest = value | 0; at >= start; at--) {
      const next = (rest / 10) | 0;
      bytes[at] = zero + rest - 10 * next;
      rest = next;
    }
    this.#length = start + count;
  }

  /** As `String` writes it, but −0 keeps its sign. This is the shortest text from which every program gets the same bits. */
  number(value: number): void {
    if (!Number.isSafeInteger(value)) return this.ascii(String(value));
    if (value < 0 || Object.is(value, -0)) this.ascii('-');
    // Two small integers, unlike a double, are passed on without an allocation. The division may round up to the next integer.
    const high = Math.floor(Math.abs(value) / lowLimit) | 0;
    const low = (Math.abs(value) - high * lowLimit) | 0;
    if (low < 0) this.#integer(high - 1, low + lowLimit);
    else this.#integer(high, low);
  }

  #integer(high: number, low: number): void {
    if (high > 0) this.digits(high, digitsCountOf(high));
    this.digits(low, high > 0 ? lowDigitsCount : digitsCountOf(low));
  }
}

function digitsCountOf(value: number): number {
  let count = 1;
  for (let limit = 10; value >= limit; limit *= 10) count++;
  return count;
}
