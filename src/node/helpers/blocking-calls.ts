// The calls that may never return: those on the files of a share, and the system's resolver. A node runs them in helper processes
// (helpers.ts), so their arguments and results are plain data, and they keep no state. None may block the helper's
// own thread, which must notice the end of its parent.
import { mkdir, open, readdir, readFile, realpath, rename, rmdir, stat, unlink } from 'node:fs/promises';
import type { ObjectRange } from '../../ports/index.ts';
import { findFilesAsync } from '../folder.ts';

export const blockingCalls = {
  async lookUp(name: string, family: 0 | 4 | 6): Promise<string[]> {
    const found = await process.getBuiltinModule('node:dns/promises').lookup(name, { all: true, family });
    return found.map(({ address }) => address);
  },

  findFiles: findFilesAsync,
  readFile: (path: string): Promise<Uint8Array> => readFile(path),
  realpath: (path: string) => realpath(path),
  readdir: (path: string) => readdir(path),
  /** Returns the first folder that it has made. */
  // A backup is closed to other users, like the data directory. The umask decides whether the group may write.
  mkdir: (path: string) => mkdir(path, { recursive: true, mode: 0o770 }),
  rmdir: (path: string) => rmdir(path),
  unlink: (path: string) => unlink(path),
  rename: (from: string, to: string) => rename(from, to),

  async stat(path: string) {
    const found = await stat(path);
    const { size: sizeBytes, mtimeMs: writtenMs, dev: device } = found;
    return { isFile: found.isFile(), isFolder: found.isDirectory(), sizeBytes, writtenMs, device };
  },

  /** The first piece creates the file, and the last one syncs all of it. */
  async writePiece(path: string, bytes: Uint8Array, offset: number, isLast: boolean): Promise<void> {
    await using file = await open(path, offset === 0 ? 'wx' : 'r+', 0o660);
    for (let done = 0; done < bytes.length;)
      done += (await file.write(bytes, done, bytes.length - done, offset + done)).bytesWritten;
    if (isLast) await file.sync();
  },

  async syncFolder(path: string): Promise<void> {
    await using folder = await open(path);
    await folder.sync();
  },

  /** Undefined if it is not a file. `version` changes if the file is replaced. */
  async readPiece(path: string, { offset, sizeBytes }: ObjectRange) {
    await using file = await open(path);
    const found = await file.stat();
    if (!found.isFile()) return undefined;
    const bytes = new Uint8Array(Math.max(0, Math.min(sizeBytes, found.size - offset)));
    let filled = 0;
    while (filled < bytes.length) {
      const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    const version = `${found.ino} ${found.size} ${found.mtimeMs}`;
    return { bytes: bytes.subarray(0, filled), fileBytes: found.size, version };
  },
};

type Calls = typeof blockingCalls;

/** The name of a call, and its arguments. */
export type BlockingCall = { [Name in keyof Calls]: [Name, ...Parameters<Calls[Name]>] }[keyof Calls];

/** Makes a call somewhere. If that is in a helper, it throws ETIMEDOUT after `patienceMs`. */
export type BlockingCaller = <Call extends BlockingCall>(
  patienceMs: number,
  ...call: Call
) => Promise<Awaited<ReturnType<Calls[Call[0]]>>>;

export const runBlocking = async ([name, ...given]: BlockingCall): Promise<unknown> =>
  (blockingCalls[name] as (...all: unknown[]) => unknown)(...given);

/** On the threads of this process, and without a limit of time. For commands, which have nothing else to do. */
export const callHere = ((_, ...call) => runBlocking(call)) as BlockingCaller;
