// Copies folders between the real disk and a simulated one.
import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { SimDisk } from '../../../sim/disk.ts';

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
