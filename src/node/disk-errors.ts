// Converts errors of the operating system to those of the disk port: a code, the path, and a remedy.
import { type ErrorCode, reportIfBug, TimbalaError } from '../base/index.ts';

const codeByErrno: Readonly<Record<string, ErrorCode>> = {
  ENOENT: 'DISK_NOT_FOUND',
  EEXIST: 'DISK_EXISTS',
  ENOSPC: 'DISK_FULL',
  EDQUOT: 'DISK_FULL',
  // The process has no permission or no resources for the call. The files on the disk are not affected.
  EMFILE: 'DISK_UNAVAILABLE',
  ENFILE: 'DISK_UNAVAILABLE',
  ENOMEM: 'DISK_UNAVAILABLE',
  EAGAIN: 'DISK_UNAVAILABLE',
  EACCES: 'DISK_UNAVAILABLE',
  EPERM: 'DISK_UNAVAILABLE',
};

const remedyByErrno: Readonly<Record<string, string>> = {
  EMFILE: 'the process has no file descriptor left: raise its limit (LimitNOFILE, ulimit -n)',
  ENFILE: 'the machine has no file descriptor left: raise fs.file-max',
  EACCES: 'give the user of this process permission to read and write it',
  EPERM: 'give the user of this process permission to read and write it',
};

/** Converts an error of node:fs. `path` is the path that the reader of the message knows. */
export function diskError(action: string, path: string, cause: unknown): TimbalaError {
  reportIfBug(cause);
  if (cause instanceof TimbalaError) return cause;
  const errno = typeof cause === 'object' && cause !== null && 'code' in cause ? String(cause.code) : '';
  const reason = cause instanceof Error ? cause.message : String(cause);
  const remedy = remedyByErrno[errno];
  const text = `${action} ${path}: ${reason}${remedy === undefined ? '' : `; ${remedy}`}`;
  return new TimbalaError(codeByErrno[errno] ?? 'DISK_IO', text, { cause });
}

/** Runs a call of node:fs, and converts its error. */
export function attempt<Result>(action: string, path: string, call: () => Result): Result {
  try {
    return call();
  } catch (cause) {
    throw diskError(action, path, cause);
  }
}
