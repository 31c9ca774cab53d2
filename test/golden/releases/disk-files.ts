// Finds the golden data of releases, and copies folders between the real disk and a simulated one.
import assert from 'node:assert/strict';
import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { SimDisk } from '../../../sim/disk.ts';

/** The releases whose folder has an entry of this name. */
export function releasesWith(name: string): { version: string; folder: string }[] {
  const versions = globSync(`*/${name}`, { cwd: import.meta.dirname }).map(dirname);
  assert.ok(versions.length > 0, name);
  return versions.sort().map((version) => ({ version, folder: join(import.meta.dirname, version) }));
}

export const recorded = (folder: string, name: string): Record<string, unknown> =>
  JSON.parse(readFileSync(join(folder, `${name}.json`), 'utf8')) as Record<string, unknown>;

export function loadDisk(folder: string): SimDisk {
  const disk = new SimDisk();
  for (const name of globSync('**/*', { cwd: folder }).sort()) {
    const path = name.replaceAll(sep, '/');
    if (statSync(join(folder, name)).isDirectory()) disk.makeDirectory(path);
    else disk.open(path, 'create').write(readFileSync(join(folder, name)), 0);
  }
  return disk;
}

/** Leaves out the file that only reserves space. */
export function saveDisk(disk: SimDisk, folder: string, below = '.'): void {
  mkdirSync(join(folder, below), { recursive: true });
  for (const { name, isDirectory } of disk.list(below)) {
    const path = below === '.' ? name : `${below}/${name}`;
    if (isDirectory) saveDisk(disk, folder, path);
    else if (path !== 'reserve') {
      const file = disk.open(path, 'read');
      const bytes = new Uint8Array(file.sizeBytes());
      file.read(bytes, 0);
      writeFileSync(join(folder, path), bytes);
    }
  }
}
