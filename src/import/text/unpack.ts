// Unpacks a file that is compressed with gzip, and refuses other kinds of compression.
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { errorMessage, kib } from '../../base/index.ts';
import { TextProblem } from '../../wire/text/index.ts';

/** The begin of a file that is used to recognise its encoding. */
const headBytes = kib;
const unpackedBytes = 256 * kib;

/** The signatures of ZIP, zstd, xz and bzip2, in hexadecimal. */
const otherPacked = /^(?:504b0304|28b52ffd|fd377a58|425a68)/;

/** The file may consist of several gzip files. Throws TextProblem. */
export async function* unpacked(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const whole = withHead(chunks);
  const first = await whole.next();
  if (first.done) return;
  const head = first.value;
  if (otherPacked.test(Buffer.from(head.subarray(0, 4)).toString('hex'))) {
    throw new TextProblem('the file is compressed, but not with gzip. Unpack it. If it is a workbook, save it as CSV');
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* whole;
  }
  if (head[0] !== 0x1f || head[1] !== 0x8b) return yield* all();
  const gunzip = createGunzip({ chunkSize: unpackedBytes });
  try {
    // Also throws the errors of the source.
    for await (const chunk of pipeline(Readable.from(all()), gunzip, () => undefined)) yield chunk as Uint8Array;
  } catch (cause) {
    if (!(cause instanceof Error) || !('code' in cause) || !String(cause.code).startsWith('Z_')) throw cause;
    const reason = cause.code === 'Z_BUF_ERROR' ? 'it ends too early' : errorMessage(cause);
    throw new TextProblem(`the rest of the gzip file cannot be unpacked: ${reason}`);
  }
}

/** Makes the first chunk long enough to recognise encoding and compression, if the file is. */
async function* withHead(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let head: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    if (!head) yield chunk;
    else {
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      if (head.length < headBytes) continue;
      yield head;
      head = undefined;
    }
  }
  if (head && head.length > 0) yield head;
}
