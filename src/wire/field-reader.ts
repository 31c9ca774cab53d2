// Reads a protobuf message field by field, without copying it. Every length is checked: if it exceeds the message, the
// reader throws WIRE_CORRUPT.
import { nothingStored, signed, TimbalaError } from '../base/index.ts';
import { wireTypes } from './field-writer.ts';

const varintBytesMax = 10;
const high = 2 ** 32;
const nanosecondsPerMs = 1_000_000;

/** Shared by all readers of one request. */
interface Source {
  /** A Buffer decodes short strings faster than a TextDecoder. */
  readonly bytes: Buffer;
  readonly view: DataView;
}

/**
 * After `next` has returned true, call exactly one of the other methods. It reads the field, and throws if the field
 * has another type.
 */
export class FieldReader {
  readonly #source: Source;
  readonly #end: number;
  #at: number;
  #wireType = 0;
  /** Offset of the current field. */
  #fieldAt = 0;
  /** Number of the current field. */
  field = 0;

  private constructor(source: Source, start: number, end: number) {
    this.#source = source;
    this.#at = start;
    this.#end = end;
  }

  static of(message: Uint8Array): FieldReader {
    const { buffer, byteOffset, length } = message;
    const bytes = Buffer.from(buffer, byteOffset, length);
    return new FieldReader({ bytes, view: new DataView(buffer, byteOffset, length) }, 0, length);
  }

  /** Moves to the next field. Returns false at the end of the message. */
  next(): boolean {
    if (this.#at === this.#end) return false;
    this.#fieldAt = this.#at;
    const tag = this.#varint();
    this.field = Math.floor(tag / 8);
    this.#wireType = tag % 8;
    return true;
  }

  get remainingBytes(): number {
    return this.#end - this.#at;
  }

  /** Returns another reader for the rest of this message. */
  again(): FieldReader {
    return new FieldReader(this.#source, this.#at, this.#end);
  }

  /**
   * Skips the field. Returns a reader for everything from the begin of `earlier` (or of this field) until the end of
   * this field.
   */
  span(earlier: FieldReader | undefined): FieldReader {
    const start = earlier ? earlier.#at : this.#fieldAt;
    this.skip();
    return new FieldReader(this.#source, start, this.#at);
  }

  /** The rest of the message as a string with one character per byte, for use as a key. */
  rawText(): string {
    return this.#source.bytes.toString('latin1', this.#at, this.#end);
  }

  skip(): void {
    if (this.#wireType === wireTypes.varint) this.#varint();
    else if (this.#wireType === wireTypes.bytes) this.#take(this.#varint());
    else if (this.#wireType === wireTypes.eightBytes) this.#take(8);
    else if (this.#wireType === wireTypes.fourBytes) this.#take(4);
    else throw this.#corrupt(`wire type ${this.#wireType}`);
  }

  message(): FieldReader {
    const start = this.#bytes();
    return new FieldReader(this.#source, start, this.#at);
  }

  /** Returns a view. */
  bytes(): Uint8Array {
    const start = this.#bytes();
    return this.#source.bytes.subarray(start, this.#at);
  }

  /** Invalid UTF-8 becomes U+FFFD. The text is cut after `bytesMax`. */
  text(bytesMax = Infinity): string {
    const start = this.#bytes();
    return this.#source.bytes.toString('utf8', start, Math.min(this.#at, start + bytesMax));
  }

  /** Exact below 2⁵³, and rounded above. */
  unsigned(): number {
    this.#expect(wireTypes.varint);
    return this.#varint();
  }

  /** Reads a sint32. */
  zigzag(): number {
    return signed(this.unsigned());
  }

  /** Reads an int64. Returns a bigint if a number can't represent it. */
  integer(): number | bigint {
    const start = this.#at;
    const value = this.unsigned();
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    let bits = 0n;
    for (let at = this.#at - 1; at >= start; at--) {
      bits = (bits << 7n) | BigInt((this.#source.bytes[at] as number) & 127);
    }
    const exact = BigInt.asIntN(64, bits);
    return Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
  }

  double(): number {
    this.#expect(wireTypes.eightBytes);
    return this.#source.view.getFloat64(this.#take(8), true);
  }

  /** Reads a fixed64, rounded to a double. */
  fixed64(): number {
    this.#expect(wireTypes.eightBytes);
    return this.#fixed64();
  }

  /** Reads an sfixed64, rounded to a double. */
  signedFixed64(): number {
    this.#expect(wireTypes.eightBytes);
    const at = this.#take(8);
    const { view } = this.#source;
    return view.getInt32(at + 4, true) * high + view.getUint32(at, true);
  }

  /** Reads a fixed64 with nanoseconds, and returns whole milliseconds: a double can't represent the nanoseconds. */
  milliseconds(): number {
    this.#expect(wireTypes.eightBytes);
    const at = this.#take(8);
    const { view } = this.#source;
    // 2³² ns are 4,294 ms and 967,296 ns. No intermediate result exceeds 2⁵³.
    const upper = view.getUint32(at + 4, true);
    const rest = upper * (high % nanosecondsPerMs) + view.getUint32(at, true);
    return upper * Math.floor(high / nanosecondsPerMs) + Math.floor(rest / nanosecondsPerMs);
  }

  /** Adds the numbers of a repeated field to `target`: all of them if they are packed, otherwise one. */
  doubles(target: number[]): void {
    this.#repeated(wireTypes.eightBytes, () => target.push(this.#source.view.getFloat64(this.#take(8), true)));
  }

  fixed64s(target: number[]): void {
    this.#repeated(wireTypes.eightBytes, () => target.push(this.#fixed64()));
  }

  varints(target: number[]): void {
    this.#repeated(wireTypes.varint, () => target.push(this.#varint()));
  }

  #repeated(wireType: number, take: () => void): void {
    if (this.#wireType !== wireTypes.bytes) {
      this.#expect(wireType);
      return take();
    }
    const length = this.#varint();
    if (length > this.#end - this.#at) throw this.#corrupt(`a length of ${length}`);
    const end = this.#at + length;
    while (this.#at < end) take();
    if (this.#at > end) throw this.#corrupt('a number beyond its list');
  }

  #fixed64(): number {
    const at = this.#take(8);
    const { view } = this.#source;
    return view.getUint32(at + 4, true) * high + view.getUint32(at, true);
  }

  /** Reads a length and returns the position of the first byte. `#at` is then after the last one. */
  #bytes(): number {
    this.#expect(wireTypes.bytes);
    return this.#take(this.#varint());
  }

  #expect(wireType: number): void {
    if (this.#wireType !== wireType) throw this.#corrupt(`wire type ${this.#wireType} for field ${this.field}`);
  }

  #take(count: number): number {
    if (count > this.#end - this.#at) throw this.#corrupt(`a length of ${count}`);
    const at = this.#at;
    this.#at += count;
    return at;
  }

  #varint(): number {
    const { bytes } = this.#source;
    let value = 0;
    let scale = 1;
    for (let count = 0; count < varintBytesMax && this.#at < this.#end; count++) {
      const byte = bytes[this.#at++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
    throw this.#corrupt('an integer without an end');
  }

  #corrupt(what: string): TimbalaError {
    return new TimbalaError('WIRE_CORRUPT', {
      what: `protobuf: ${what} at byte ${this.#at}`,
      consequence: nothingStored,
    });
  }
}
