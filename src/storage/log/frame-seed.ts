// Finds out how to check the frames of a WAL segment whose header is damaged.
//
// Every checksum includes the file's random id, but only as the id's own CRC-32: a *seed* of 32 bits. A CRC can be computed backwards, so
// any intact frame yields the seed, and the next frame confirms it. This first tries the id that the header contains, because the damage is
// mostly elsewhere.
import { crc32 } from 'node:zlib';
import { FrameCodec, frameHeaderBytes, frameTypes, segmentHeaderBytes } from './frame.ts';

const table = Uint32Array.from({ length: 256 }, (_, index) => {
  let value = index;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
  return value;
});
/** The index in `table` by the highest byte of the entry. No two entries have the same highest byte. */
const indexOf = new Uint8Array(256);
for (const [index, value] of table.entries()) indexOf[value >>> 24] = index;

/** The CRC-32 that becomes `after` when it is continued over `bytes`. */
function crcBefore(after: number, bytes: Uint8Array): number {
  let state = ~after;
  for (let i = bytes.length - 1; i >= 0; i--) {
    const index = indexOf[state >>> 24] as number;
    state = ((state ^ (table[index] as number)) << 8) | (index ^ (bytes[i] as number));
  }
  return ~state >>> 0;
}

const lastType = Math.max(...Object.values(frameTypes));

/** `bytes`: the whole segment, with a damaged header. Returns undefined if no two intact frames follow each other. */
export function findSeed(bytes: Uint8Array, generation: number, ingester: number): number | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const asWritten = crc32(bytes.subarray(8, 16));
  for (let at = segmentHeaderBytes; at + frameHeaderBytes <= bytes.length; at++) {
    const type = view.getUint8(at + 8);
    const isHeader = view.getUint32(at + 12, true) === generation && view.getUint16(at + 10, true) === ingester;
    if (!isHeader || view.getUint8(at + 9) !== 0 || type === 0 || type > lastType) continue;
    const end = at + frameHeaderBytes + view.getUint32(at, true);
    if (end > bytes.length) continue;
    if (new FrameCodec(asWritten).open(bytes, at, at)) return asWritten;
    const seed = solve(bytes, at, end);
    if (isFlippedId(bytes, seed) || new FrameCodec(seed).open(bytes, end, end)) return seed;
  }
  return undefined;
}

/** The seed that makes the frame at [at, end) valid. */
function solve(bytes: Uint8Array, at: number, end: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const place = new Uint8Array(8);
  new DataView(place.buffer).setBigUint64(0, BigInt(at), true);
  const afterLength = crcBefore(view.getUint32(at + 4, true), bytes.subarray(at + 8, end));
  return crcBefore(crcBefore(afterLength, bytes.subarray(at, at + 4)), place);
}

/** Whether a single flipped bit in the id explains the seed. That is enough proof for a segment with only one frame. */
function isFlippedId(bytes: Uint8Array, seed: number): boolean {
  const id = bytes.slice(8, 16);
  for (let bit = 0; bit < 64; bit++) {
    const mask = 1 << (bit & 7);
    id[bit >> 3] = (id[bit >> 3] as number) ^ mask;
    if (crc32(id) === seed) return true;
    id[bit >> 3] = (id[bit >> 3] as number) ^ mask;
  }
  return false;
}
