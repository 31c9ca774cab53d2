// Where parts lie that have no number yet: those of a flush, of a merge or of a piece.
//
// Their directories are in parts/, so that a rename commits them even if parts/ is a file system of its own. Their names are digits and
// `.tmp`, so every release removes them at its next start. They are longer than any part's number.
import type { Disk } from '../../ports/index.ts';

const prefixOf = (owner: number): string => String(owner).padStart(12, '0');

/** `owner`: the number of a job or piece. `index`: the part's position among those of its owner. */
export const unfinishedDirectory = (owner: number, index: number): string => `parts/${prefixOf(owner)}${index}.tmp`;

export function removeUnfinishedParts(disk: Disk, owner: number): void {
  for (const { name } of disk.list('parts')) {
    if (name.startsWith(prefixOf(owner)) && name.endsWith('.tmp')) disk.removeTree(`parts/${name}`);
  }
}
