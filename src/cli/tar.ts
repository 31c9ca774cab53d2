// Writes archives in the format ustar of POSIX.
import { assert, secondMs } from '../base/index.ts';

const blockBytes = 512;
const nameBytesMax = 100;

/** `files`: contents by paths, which are ASCII. */
export function* tarChunks(files: ReadonlyMap<string, Uint8Array>, modifiedMs: number): Generator<Uint8Array> {
  for (const [path, content] of files) {
    yield header(path, content.length, modifiedMs);
    yield content;
    yield new Uint8Array(-content.length & (blockBytes - 1));
  }
  yield new Uint8Array(2 * blockBytes);
}

function header(path: string, sizeBytes: number, modifiedMs: number): Uint8Array {
  assert(path.length <= nameBytesMax, 'a path fits into its header');
  const block = Buffer.alloc(blockBytes);
  const octal = (offset: number, digitsCount: number, value: number): number =>
    block.write(value.toString(8).padStart(digitsCount, '0'), offset);
  block.write(path, 0);
  octal(100, 7, 0o644);
  // Owner and group.
  octal(108, 7, 0);
  octal(116, 7, 0);
  octal(124, 11, sizeBytes);
  octal(136, 11, Math.floor(modifiedMs / secondMs));
  // The checksum counts its own field as spaces. The type 0 is a plain file.
  block.write(`${' '.repeat(8)}0`, 148);
  block.write('ustar\u000000', 257);
  const checksum = block.reduce((sum, byte) => sum + byte, 0);
  octal(148, 6, checksum);
  block[154] = 0;
  return block;
}
