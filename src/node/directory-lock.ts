// The exclusive lock of a data directory. It locks a file in the directory, as earlier versions do, and the directory
// itself, in case somebody removes the file. The kernel releases both locks when the process ends.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { hasCode, reportIfBug, TimbalaError } from '../base/index.ts';
import type { DiskLock } from '../ports/index.ts';
import { attempt, diskError } from './disk-errors.ts';

/** The exit status of flock(1) if another process has the lock. Other errors have other statuses. */
const heldStatus = 1;

/** Locks `directory` and `file`, which is created if it is missing. Throws DIRECTORY_LOCKED and disk errors. */
export function lockDirectory(directory: string, file: string): DiskLock {
  const descriptors: number[] = [];
  const release = (): void => {
    for (const descriptor of descriptors.splice(0)) fs.closeSync(descriptor);
  };
  try {
    // Windows can't open directories, so only the file is locked there.
    if (process.platform !== 'win32') {
      descriptors.push(attempt('open directory', directory, () => fs.openSync(directory, 'r')));
      // Some file systems (NFS) can lock only files. The lock of the file is then enough.
      if (flock(descriptors[0] as number) === heldStatus) throw locked(file, holderOf(file));
    }
    const flags = fs.constants.O_RDWR | fs.constants.O_CREAT;
    const descriptor = attempt('open', file, () => fs.openSync(file, flags, 0o640));
    descriptors.push(descriptor);
    const holder = holderOf(file);
    const status = flock(descriptor);
    if (status === undefined ? isHeldByProcess(holder) : status !== 0) throw locked(file, holder);
    writeHolder(file, descriptor, status !== undefined);
    return { release };
  } catch (error) {
    release();
    throw error;
  }
}

function locked(file: string, holder: string): TimbalaError {
  const who = holder === '' ? 'another process' : `process ${holder}`;
  return new TimbalaError('DIRECTORY_LOCKED', `${file} is locked by ${who}; stop it, or use another data directory`);
}

function holderOf(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8').trim();
  } catch {
    return ''; // The text is only needed to name the holder in an error.
  }
}

/**
 * Writes the holder's process to the lock file. It overwrites the old text, because a full disk has no space for a
 * longer one. In that case the text may be missing, unless there is no other way to recognise the holder.
 */
function writeHolder(file: string, descriptor: number, isLocked: boolean): void {
  const text = `${process.pid}\n`;
  try {
    fs.writeSync(descriptor, text, 0);
    fs.ftruncateSync(descriptor, text.length);
  } catch (error) {
    if (!isLocked) throw diskError('write', file, error);
  }
}

/**
 * Runs flock(1) and returns its status: 0 if it has locked the descriptor. Undefined if the command does not exist
 * (macOS, Windows). Node has no such call. The command locks the open file that it inherits, and this process keeps the
 * lock with its own descriptor.
 */
function flock(descriptor: number): number | undefined {
  const { error, status } = spawnSync('flock', ['--exclusive', '--nonblock', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', descriptor],
  });
  if (error === undefined) return status ?? heldStatus;
  // Other errors, such as too many processes, do not mean that the command is missing.
  if (!hasCode(error, 'ENOENT')) throw diskError('lock', 'the data directory', error);
  return undefined;
}

/** Without flock(1), the lock is free if the holder's process has ended. */
function isHeldByProcess(holder: string): boolean {
  const holderId = Number(holder);
  return holderId > 0 && holderId !== process.pid && isAlive(holderId);
}

function isAlive(processId: number): boolean {
  try {
    process.kill(processId, 0);
    return true;
  } catch (error) {
    reportIfBug(error);
    return hasCode(error, 'EPERM');
  }
}
