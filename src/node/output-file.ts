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
  text: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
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

/**
 * Writes a file that only its owner can read. Returns the function that removes it again, or undefined if the path exists. Throws
 * FILE_NOT_WRITTEN.
 */
export function createSecretFile(path: string, text: string): (() => void) | undefined {
  const remove = (): void => fs.rmSync(path, { force: true });
  try {
    fs.writeFileSync(path, text, { flag: 'wx', mode: 0o600, flush: true });
    return remove;
  } catch (cause) {
    if (codeOf(cause) === 'EEXIST') return undefined;
    // An empty file would pass for the secret.
    if (['ENOSPC', 'EDQUOT', 'EIO'].includes(codeOf(cause))) remove();
    throw new TimbalaError('FILE_NOT_WRITTEN', errorMessage(cause), { cause });
  }
}

const codeOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
