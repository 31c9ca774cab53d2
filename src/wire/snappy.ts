// Snappy's block format (google/snappy, format_description.txt). Blocks are written without compression, which every
// reader accepts and which costs almost nothing. Reading supports all blocks, and serves remote read and imports. Storage and
// forwarding use kernels.
import { ByteReader, ByteWriter, TimbalaError } from '../base/index.ts';

const literalBytesMax = 65_536;
/** Up to this length, the tag itself contains the length minus one. */
const shortLiteralBytesMax = 60;
/** Tag of a literal with its length minus one in the next two bytes. */
const literalTag = 61 << 2;
/** Up to this length, a loop is faster than a call of `copyWithin`. */
const loopedBytesMax = 16;

/** Returns the bytes as a snappy block, in a buffer of its own unless one is `reused`. They may be given in pieces. */
export function wrapSnappy(bytes: Uint8Array | readonly Uint8Array[], reused?: ByteWriter): Uint8Array<ArrayBuffer> {
  const literals: Uint8Array[] = [];
  for (const piece of bytes instanceof Uint8Array ? [bytes] : bytes) {
    for (let start = 0; start < piece.length; start += literalBytesMax)
      literals.push(piece.subarray(start, start + literalBytesMax));
  }
  const plainBytes = literals.reduce((sum, { length }) => sum + length, 0);
  const block = reused ?? new ByteWriter(8 + 3 * literals.length + plainBytes);
  block.clear();
  block.uvarint(plainBytes);
  for (const literal of literals) {
    if (literal.length <= shortLiteralBytesMax) {
      block.u8((literal.length - 1) << 2);
    } else {
      block.u8(literalTag);
      block.u16(literal.length - 1);
    }
    block.bytes(literal);
  }
  return block.view();
}

/** Decompresses a snappy block. Throws WIRE_CORRUPT, also if the content is larger than `bytesMax`. */
export function unwrapSnappy(block: Uint8Array, bytesMax: number): Uint8Array<ArrayBuffer> {
  try {
    const header = new ByteReader(block);
    const size = header.uvarint();
    if (size > bytesMax) throw new Error(`${size} bytes after decompression, ${bytesMax} are allowed`);
    const contents = new Uint8Array(size);
    const filledBytes = decompress(block, header.position, contents);
    if (filledBytes !== size) throw new Error(`${filledBytes} bytes instead of ${size}`);
    return contents;
  } catch (cause) {
    throw new TimbalaError('WIRE_CORRUPT', `the body is not a snappy block: ${String(cause)}`, { cause });
  }
}

/** The first byte of a block's content, without decompression. Undefined if it has none, or is damaged. */
export function firstSnappyByte(block: Uint8Array): number | undefined {
  // After the size comes a literal, because there is nothing to copy yet.
  const tagAt = block.findIndex((byte) => byte < 128) + 1;
  const tag = block[tagAt] ?? 1;
  return (tag & 3) === 0 ? block[tagAt + 1 + Math.max(0, (tag >>> 2) + 1 - shortLiteralBytesMax)] : undefined;
}

/** The little-endian number in these bytes. */
function numberAt(block: Uint8Array, start: number, end: number): number {
  if (end > block.length) throw new Error('an element beyond the end');
  let value = 0;
  for (let at = end - 1; at >= start; at--) value = value * 256 + (block[at] as number);
  return value;
}

/** Returns how many bytes the elements from `start` on have given. */
function decompress(block: Uint8Array, start: number, contents: Uint8Array): number {
  let to = 0;
  for (let from = start; from < block.length;) {
    const tag = block[from++] as number;
    const kind = tag & 3;
    let count = 1 + (tag >>> 2);
    if (kind === 0) {
      if (count > shortLiteralBytesMax) count = 1 + numberAt(block, from, (from += count - shortLiteralBytesMax));
      if (to + count > contents.length || from + count > block.length) throw new Error('a literal beyond the end');
      // A view costs more than copying a few bytes.
      if (count > shortLiteralBytesMax) contents.set(block.subarray(from, from + count), to);
      else for (let i = 0; i < count; i++) contents[to + i] = block[from + i] as number;
      from += count;
    } else {
      let distance = numberAt(block, from, (from += kind === 3 ? 4 : kind));
      if (kind === 1) {
        count = 4 + ((tag >>> 2) & 7);
        distance += (tag >>> 5) << 8;
      }
      if (distance === 0 || distance > to || to + count > contents.length) throw new Error('a copy from outside');
      // A copy whose source overlaps with its target repeats a pattern, so it must go byte by byte.
      if (count > loopedBytesMax && distance >= count) contents.copyWithin(to, to - distance, to - distance + count);
      else for (let i = to; i < to + count; i++) contents[i] = contents[i - distance] as number;
    }
    to += count;
  }
  return to;
}
