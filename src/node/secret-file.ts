// Reads a secret from a place that a stranger may have named.
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { reportIfBug } from '../base/index.ts';

/** Undefined unless the file can be read, and has exactly this size. A link is not followed, and a pipe does not block. */
export function readSecretFile(path: string, sizeBytes: number): Uint8Array | undefined {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const bytes = new Uint8Array(sizeBytes + 1);
    return readSync(descriptor, bytes, 0, bytes.length, 0) === sizeBytes ? bytes.subarray(0, sizeBytes) : undefined;
  } catch (error) {
    reportIfBug(error);
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
