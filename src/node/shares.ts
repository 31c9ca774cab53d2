// Tells whether a call on a path could hang, without making such a call. It follows the path name by name, and looks at the table of mounts
// before each step, so it touches only file systems of this machine. Outside Linux, every path counts as a share.
import { lstatSync, readdirSync, readFileSync, readlinkSync, type Stats } from 'node:fs';
import { isAbsolute, join, matchesGlob } from 'node:path';
import { reportIfBug } from '../base/index.ts';

/** On the disks or in the memory of this machine. Any other type may depend on a server or on a process. */
const localTypes =
  /^(?:ext[234]|xfs|btrfs|bcachefs|zfs|f2fs|overlay|squashfs|erofs|vfat|exfat|ntfs3|(?:dev)?tmpfs|ramfs|rootfs|proc)$/;
/** As in Linux. */
const linksMax = 40;

/** Kept only for the calls of one moment: a share may be mounted at any time. */
let known: ReadonlyMap<string, string> | undefined;

/** For the same moment. Most files of a configuration lie in one folder. */
const knownFolders = new Map<string, Stats>();

/** By mount point. Of several mounts at one point, the last one counts. */
function mountTypes(): ReadonlyMap<string, string> {
  if (known) return known;
  knownFolders.clear();
  queueMicrotask(() => (known = undefined));
  const lines = unlessFailing(() => readFileSync('/proc/self/mounts', 'utf8').trim().split('\n')) ?? [];
  const entries = lines.map((line) => {
    const [, point = '', type = ''] = line.split(' ');
    const unescaped = point.replaceAll(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));
    return [unescaped, type] as const;
  });
  return (known = new Map(entries));
}

/** A path that is missing or forbidden does not hang. The call that follows reports it. */
function unlessFailing<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch (error) {
    return reportIfBug(error);
  }
}

/** A name for what the path depends on, such as the mount point of its share. Undefined: it is local. */
export function shareOf(path: string): string | undefined {
  const types = mountTypes();
  if (types.size === 0) return 'files';
  const names = (isAbsolute(path) ? path : `${process.cwd()}/${path}`).split('/');
  // The root counts as local: if it hangs, so does the program's own code.
  for (let folder = '/', linksCount = 0; names.length > 0 && linksCount <= linksMax;) {
    const next = join(folder, names.shift() as string);
    if (next !== '/' && !localTypes.test(types.get(next) ?? 'rootfs')) {
      // An automounter has several shares below its own mount.
      const whole = join(next, ...names, '/');
      return [...types.keys()].findLast((point) => whole.startsWith(`${point}/`)) ?? next;
    }
    const found = knownFolders.get(next) ?? unlessFailing(() => lstatSync(next));
    if (found?.isDirectory()) knownFolders.set(next, found);
    // Opening a named pipe waits for a writer.
    if (!found || found.isFIFO()) return found && 'pipes';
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
export function shareOfPattern(pattern: string, folder: string): string | undefined {
  const below = (path: string, [name, ...rest]: readonly string[]): string | undefined => {
    const share = shareOf(path);
    if (share !== undefined || name === undefined) return share;
    if (!/[*?[{(]/.test(name)) return below(join(path, name), rest);
    for (const entry of unlessFailing(() => readdirSync(path, { withFileTypes: true })) ?? []) {
      if (!matchesGlob(entry.name, name)) continue;
      const found = below(join(path, entry.name), name === '**' && entry.isDirectory() ? [name, ...rest] : rest);
      if (found !== undefined) return found;
    }
    return name === '**' ? below(path, rest) : undefined;
  };
  return below(isAbsolute(pattern) ? '/' : folder, pattern.split('/'));
}
