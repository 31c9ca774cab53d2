// Tells a directory from its copies, by its inode number and the time of its creation. Nodes store this text, so its form must not change.
import fs from 'node:fs';

/**
 * Without the system call statx, Node reports the time of the last change as that of the creation. A new directory looks like that in any
 * case, but /proc does not: statx gives it no time of creation.
 */
function lacksStatx(): boolean {
  if (process.platform !== 'linux') return false;
  const probe = fs.statSync('/proc/self', { bigint: true, throwIfNoEntry: false });
  return probe !== undefined && probe.birthtimeNs === probe.ctimeNs;
}

/** The time is 0 where it is unknown, as on a file system that keeps none. */
export function directoryIdentity(path: string): string {
  const { ino, birthtimeNs, ctimeNs } = fs.statSync(path, { bigint: true });
  return `${ino} ${birthtimeNs === ctimeNs && lacksStatx() ? 0 : birthtimeNs}`;
}
