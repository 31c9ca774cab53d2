// Where the files of pieces lie while they are made or received.
//
// Their directories are in parts/, so that a rename commits them even if parts/ is a file system of its own. Their names are digits and
// `.tmp`, like those of unfinished parts, so every release removes them at its next start. They begin with 0, which no part's number does.
import type { Disk } from '../../ports/index.ts';
import { partFile } from '../part/index.ts';

const prefixOf = (pieceId: number): string => String(pieceId).padStart(12, '0');

/** The directory of a piece's part, by its position in the piece. */
export const pieceDirectory = (pieceId: number, index: number): string => `parts/${prefixOf(pieceId)}${index}.tmp`;

/** The files of a part, in the order in which a piece lists them. */
export const filesOfPart = (directory: string): string[] => [
  partFile.meta(directory),
  partFile.index(directory),
  partFile.pages(directory),
];

export const filesPerPart = filesOfPart('').length;

export function removePiece(disk: Disk, pieceId: number): void {
  for (const { name } of disk.list('parts')) {
    if (name.startsWith(prefixOf(pieceId)) && name.endsWith('.tmp')) disk.removeTree(`parts/${name}`);
  }
}
