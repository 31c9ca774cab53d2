// Reads the fields of Prometheus's records. Unlike in Timbala's own formats, fixed numbers are big-endian, and integers
// have up to 64 bits. Those above 53 bits are rounded. Every read beyond the end throws DECODE_SHORT.
import { TimbalaError } from '../base/index.ts';

const varintBytesMax = 10;

export class RecordReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get remaining(): number {
    return this.#bytes.length - this.position;
  }

  #take(count: number): number {
    const at = this.position;
    if (at + count > this.#bytes.length) throw new TimbalaError('DECODE_SHORT', `it ends in the field at byte ${at}`);
    this.position += count;
    return at;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  u32(): number {
    return this.#view.getUint32(this.#take(4));
  }

  i64(): number {
    return (this.u32() | 0) * 2 ** 32 + this.u32();
  }

  f64(): number {
    return this.#view.getFloat64(this.#take(8));
  }

  uvarint(): number {
    let value = this.u8();
    if (value < 128) return value;
    value &= 127;
    for (let count = 1, scale = 128; count < varintBytesMax; count++, scale *= 128) {
      const byte = this.u8();
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
    throw new TimbalaError('DECODE_OVERLONG', `the integer before byte ${this.position} exceeds 64 bits`);
  }

  /** An integer in zigzag form. */
  varint(): number {
    // The sign is the lowest bit, which rounding would lose.
    const first = this.u8();
    const magnitude = ((first & 127) >>> 1) + (first < 128 ? 0 : 64 * this.uvarint());
    return (first & 1) === 0 ? magnitude : -magnitude - 1;
  }

  /** A view of the next `count` bytes. */
  bytes(count = this.uvarint()): Uint8Array {
    const at = this.#take(count);
    return this.#bytes.subarray(at, at + count);
  }

  /** A view of the bytes from `start` to the present position. */
  since(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.position);
  }

  /** Reads a number of items, then the items. `read` must take at least one byte, which bounds the memory. */
  list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.uvarint(); left > 0; left--) items.push(read());
    return items;
  }
}
