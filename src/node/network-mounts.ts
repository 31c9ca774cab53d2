// Tells whether a call on a path could hang, without making such a call. It follows the path name by name, and looks at the table of mounts
// before each step, so it touches only file systems of this machine. Outside Linux, every path counts as a remote mount.
//
// It also has each name watched that it passes (file-changes.ts).
import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { isAbsolute, join, matchesGlob } from 'node:path';
import { reportIfBug } from '../base/index.ts';
import { isPattern, watchName } from './file-changes.ts';

/** On the disks or in the memory of this machine. Any other type may depend on a server or on a process. */
const localTypes =
  /^(?:ext[234]|xfs|btrfs|bcachefs|zfs|f2fs|overlay|squashfs|erofs|vfat|exfat|ntfs3|(?:dev)?tmpfs|ramfs|rootfs|proc)$/;
/** As in Linux. */
const linksMax = 40;

/** As it was last read. The types are by mount point; of several mounts at one point, the last one counts. */
let mounts = { text: '', types: new Map<string, string>() };

/** The real paths of local folders, only for the calls of one moment: a file system may be mounted at any time. */
let localFolders: Map<string, string> | undefined;

function readMounts(): void {
  const text = unlessFailing(() => readFileSync('/proc/self/mounts', 'utf8').trim()) ?? '';
  if (text === mounts.text) return;
  const entries = (text ? text.split('\n') : []).map((line) => {
    const [, point = '', type = ''] = line.split(' ');
    const unescaped = point.replaceAll(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));
    return [unescaped, type] as const;
  });
  mounts = { text, types: new Map(entries) };
}

/** A path that is missing or forbidden does not hang. The call that follows reports it. */
function unlessFailing<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch (error) {
    return reportIfBug(error);
  }
}

/** A name for what the path depends on, such as its mount point. Undefined: it is local. */
export function remoteMountOf(path: string): string | undefined {
  if (!localFolders) {
    readMounts();
    localFolders = new Map();
    queueMicrotask(() => (localFolders = undefined));
  }
  const { types } = mounts;
  if (types.size === 0) return 'files';
  const absolute = isAbsolute(path) ? path : `${process.cwd()}/${path}`;
  // Most files of a configuration lie in one folder.
  const parent = absolute.slice(0, absolute.lastIndexOf('/') + 1);
  const start = localFolders.get(parent);
  const names = absolute.slice(start ? parent.length : 0).split('/');
  // The root counts as local: if it hangs, so does the program's own code.
  for (let folder = start ?? '/', linksCount = 0; names.length > 0 && linksCount <= linksMax;) {
    if (names.length === 1 && !localFolders.has(parent)) localFolders.set(parent, folder);
    const name = names.shift() as string;
    const next = join(folder, name);
    if (next !== '/' && !localTypes.test(types.get(next) ?? 'rootfs')) {
      // An automounter has several mounts below its own.
      const whole = join(next, ...names, '/');
      return [...types.keys()].findLast((point) => whole.startsWith(`${point}/`)) ?? next;
    }
    watchName(folder, name);
    const found = unlessFailing(() => lstatSync(next));
    // Opening a named pipe waits for a writer.
    if (!found || found.isFIFO()) return found && 'pipes';
    // A write through another name of the file, such as a bind mount, does not show in this folder.
    if (found.isFile()) watchName(next, name);
    const target = found.isSymbolicLink() ? unlessFailing(() => readlinkSync(next)) : undefined;
    if (target === undefined) folder = next;
    else {
      linksCount++;
      names.unshift(...target.split('/'));
      if (isAbsolute(target)) folder = '/';
    }
  }
  return undefined;
}

/** The same for all that a pattern of `findFiles` leads through. */
export function remoteMountOfPattern(pattern: string, folder: string): string | undefined {
  const below = (path: string, [name, ...rest]: readonly string[]): string | undefined => {
    const mount = remoteMountOf(path);
    if (mount !== undefined || name === undefined) return mount;
    if (!isPattern(name)) return below(join(path, name), rest);
    watchName(path, name);
    for (const entry of unlessFailing(() => readdirSync(path, { withFileTypes: true })) ?? []) {
      if (!matchesGlob(entry.name, name)) continue;
      const found = below(join(path, entry.name), name === '**' && entry.isDirectory() ? [name, ...rest] : rest);
      if (found !== undefined) return found;
    }
    return name === '**' ? below(path, rest) : undefined;
  };
  return below(isAbsolute(pattern) ? '/' : folder, pattern.split('/'));
}
