// The memory that this process may use. On Linux, the kernel enforces the smallest limit on the way from the process's
// control group to the root. Node's `constrainedMemory` misses the limits of parents, and takes the reservation of
// cgroup v1 for a limit. So this file reads the groups itself.
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { posix } from 'node:path';

/** Returns the text of a file. Empty if it can't be read. */
type ReadText = (path: string) => string;

const versions = [
  {
    /** Finds the group in a line of /proc/self/cgroup. */
    group: /^0::(.*)$/m,
    /** Finds a mount in the lines of /proc/self/mountinfo: the topmost group that it shows, and its folder. */
    mount: /^\S+ \S+ \S+ (\S+) (\S+) .* - cgroup2 /gm,
    // Above `memory.high`, the kernel slows a process down until it hardly works.
    limitsOf: (read: ReadText) => [read('memory.max'), read('memory.high')],
  },
  {
    group: /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m,
    mount: /^\S+ \S+ \S+ (\S+) (\S+) .* - cgroup .*[ ,]memory(?:,|$)/gm,
    // `memory.stat` includes the parents that a container can't see.
    limitsOf: (read: ReadText) => [
      read('memory.limit_in_bytes'),
      /^hierarchical_memory_limit (\d+)$/m.exec(read('memory.stat'))?.[1],
    ],
  },
];

/** The limit of the container or of its parents, or the memory of the machine. */
export function memoryBytes(): number {
  return Math.min(totalmem(), controlGroupLimitBytes(readOrNothing));
}

/** Infinity if there is no limit. */
export function controlGroupLimitBytes(read: ReadText): number {
  const groups = read('/proc/self/cgroup');
  const mounts = read('/proc/self/mountinfo');
  const limits = versions.flatMap(({ group, mount, limitsOf }) => {
    const [, own] = group.exec(groups) ?? [];
    if (own === undefined) return [];
    return [...mounts.matchAll(mount)]
      .flatMap(([, top = '', folder = '']) => foldersDownTo(own, unescaped(top), unescaped(folder)))
      .flatMap((folder) => limitsOf((name) => read(posix.join(folder, name))));
  });
  // "max" and missing files are no limits.
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** The folders of the groups from `top`, which is mounted at `folder`, down to `own`. Empty if `own` is elsewhere. */
function foldersDownTo(own: string, top: string, folder: string): string[] {
  const names = posix.relative(top, own).split('/').filter(Boolean);
  if (names[0] === '..') return [];
  return [folder, ...names.map((_, index) => posix.join(folder, ...names.slice(0, index + 1)))];
}

/** mountinfo writes spaces and backslashes in octal. */
function unescaped(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}

function readOrNothing(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // Other systems have no control groups, and a group lacks the files of controllers that are off.
    return '';
  }
}
