// Writes a file for the user of a command. The file gets its name when it is complete, so that nobody uses a part
// of it.
import fs from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { errorMessage, TimbalaError } from '../base/index.ts';

/**
 * Compresses the file if its name ends with .gz. Without `path`, the text goes to standard output. Throws
 * FILE_NOT_WRITTEN, and the errors of `text`.
 */
export async function writeTextFile(
  text: AsyncIterable<string> | Iterable<Uint8Array>,
  path: string | undefined,
): Promise<void> {
  const source = Readable.from(text);
  if (path === undefined) {
    try {
      return await pipeline(source, process.stdout, { end: false });
    } catch (error) {
      // The reading program has ended early, like `head`.
      if (codeOf(error) === 'EPIPE') return;
      throw error;
    }
  }
  const part = `${path}.part`;
  try {
    const file = fs.createWriteStream(part, { flush: true });
    if (path.toLowerCase().endsWith('.gz')) await pipeline(source, createGzip(), file);
    else await pipeline(source, file);
    fs.renameSync(part, path);
  } catch (cause) {
    fs.rmSync(part, { force: true });
    if (!codeOf(cause).startsWith('E') || cause instanceof TimbalaError) throw cause;
    throw new TimbalaError('FILE_NOT_WRITTEN', errorMessage(cause), { cause });
  }
}

const codeOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
