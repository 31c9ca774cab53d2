// A temporary directory of a command.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorText, TimbalaError } from '../base/index.ts';
import { NodeDisk } from './disk.ts';

function newDirectory(): string {
  try {
    return mkdtempSync(join(tmpdir(), 'timbala-'));
  } catch (cause) {
    const what = `no temporary directory can be created (${errorText(cause)})`;
    throw new TimbalaError('DISK_UNAVAILABLE', { what, remedy: 'set TMPDIR to a writable directory' }, { cause });
  }
}

/** It is removed when the process ends, also after SIGINT or SIGTERM. Throws DISK_UNAVAILABLE. */
export function scratchDirectory(): string {
  const directory = newDirectory();
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  for (const [signal, status] of [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const)
    process.once(signal, () => process.exit(status));
  return directory;
}

export const scratchDisk = (): NodeDisk => new NodeDisk(scratchDirectory());
