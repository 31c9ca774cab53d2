// The files that an operator names, and the environment. A local file is read at once. One on a remote mount is read by a helper process,
// so that a mount that hangs holds up only those who need it.
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { type ErrorCode, errorMessage, hasCode, kib, mib, reportIfBug, secondMs, TimbalaError } from '../base/index.ts';
import type { OperatorFiles } from '../ports/index.ts';
import { changesCount, noteUnwatched } from './file-changes.ts';
import { findFiles, hasWildcard } from './folder.ts';
import type { BlockingCall } from './helpers/blocking-calls.ts';
import { helperFor } from './helpers/helpers.ts';
import { remoteMountOf, remoteMountOfPattern } from './network-mounts.ts';

const patienceMs = 10 * secondMs;

const running = new Map<string, Promise<unknown>>();
/** The calls that have timed out the last time, with that error. */
const late = new Map<string, unknown>();

/** Equal calls share one thread. A call that has timed out fails at once until the mount responds again, so nobody waits for it twice. */
export function callOnMount<Result>(mount: string, ...call: BlockingCall): Promise<Result> {
  noteUnwatched();
  const key = JSON.stringify(call);
  let result = running.get(key);
  if (!result) {
    running.set(key, (result = helperFor(mount)(patienceMs, ...call)));
    const end = (outcome: unknown): void => {
      running.delete(key);
      if (hasCode(outcome, 'ETIMEDOUT')) late.set(key, outcome);
      else late.delete(key);
    };
    result.then(end, end);
  }
  return late.has(key) ? Promise.reject(late.get(key)) : (result as Promise<Result>);
}

const failing =
  (path: string, code: ErrorCode) =>
  (cause: unknown): never => {
    reportIfBug(cause);
    const remedy = hasCode(cause, 'ETIMEDOUT') ? '; check the server of its file system' : '';
    throw new TimbalaError(code, `${path} can't be read: ${errorMessage(cause)}${remedy}`, { cause });
  };

/** UTF-8, or UTF-16 with a byte-order mark, as some editors save it. */
function textOf(bytes: Uint8Array, path: string, code: ErrorCode): string {
  const mark = String.fromCharCode(...bytes.subarray(0, 2));
  const encoding = mark === '\xff\xfe' ? 'utf-16le' : mark === '\xfe\xff' ? 'utf-16be' : 'utf-8';
  // Removes the byte-order mark.
  const text = new TextDecoder(encoding).decode(bytes);
  if (!text.includes('\0')) return text;
  throw new TimbalaError(code, `${path} is not text in UTF-8, or in UTF-16 with a byte-order mark; save it as UTF-8`);
}

function attempt<Result>(call: (path: string) => Result, path: string, code: ErrorCode): Result {
  try {
    return call(path);
  } catch (cause) {
    return failing(path, code)(cause);
  }
}

const bytesOf = (path: string): Uint8Array => readFileSync(path);
const base64Of = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

/** Blocks the thread for as long as a remote mount hangs, which only a command may do. Throws `code`. */
export const readTextSync = (path: string, code: ErrorCode): string => textOf(attempt(bytesOf, path, code), path, code);

/** File systems round the time of a change, so a second change within this time may not show. */
const restMs = 3 * secondMs;

/** By path. Files with credentials are read for every request, and seldom change. */
const rested = new Map<string, { readonly state: string; readonly decode: unknown; readonly text: string }>();
/** Of all that was added since it was last emptied. */
let restedBytes = 0;
const restedBytesMax = 8 * mib;

/** Differs after every change of the file. Undefined if that is not sure. */
function stateOf(path: string): string | undefined {
  try {
    const { dev, ino, size, mtimeMs, ctimeMs } = statSync(path);
    return size > 0 && Math.abs(Date.now() - ctimeMs) > restMs
      ? `${dev} ${ino} ${size} ${mtimeMs} ${ctimeMs}`
      : undefined;
  } catch (error) {
    return reportIfBug(error);
  }
}

function read(path: string, code: ErrorCode, decode: typeof textOf): string | Promise<string> {
  const mount = remoteMountOf(path);
  if (mount !== undefined)
    return callOnMount<Uint8Array>(mount, 'readFile', path).then(
      (bytes) => decode(bytes, path, code),
      failing(path, code),
    );
  const state = stateOf(path);
  const known = rested.get(path);
  if (known && known.state === state && known.decode === decode) return known.text;
  const text = decode(attempt(bytesOf, path, code), path, code);
  if (state === undefined) return text;
  rested.set(path, { state, decode, text });
  restedBytes += text.length + kib;
  if (restedBytes > restedBytesMax) {
    rested.clear();
    restedBytes = 0;
  }
  return text;
}

export const operatorFiles: OperatorFiles = {
  readText: (path, code = 'CONFIG_FILE') => read(path, code, textOf),
  readBase64: (path) => read(path, 'CONFIG_FILE', base64Of),

  realPath(path) {
    const mount = remoteMountOf(path);
    if (mount === undefined) return attempt((named) => realpathSync.native(named), path, 'CONFIG_FILE');
    return callOnMount<string>(mount, 'realpath', path).catch(failing(path, 'CONFIG_FILE'));
  },

  findFiles(pattern, folder) {
    const mount = hasWildcard(pattern) ? remoteMountOfPattern(pattern, folder) : undefined;
    if (mount === undefined) return findFiles(pattern, folder);
    return callOnMount<string[]>(mount, 'findFiles', pattern, folder).catch(failing(pattern, 'CONFIG_FILE'));
  },

  variable: (name) => process.env[name],
  changesCount,
};
