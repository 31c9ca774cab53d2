// The files of a piece's parts. Their directories are unfinished parts (part/unfinished.ts) whose owner is the piece.
import { partFile } from '../part/index.ts';

/** The files of a part, in the order in which a piece lists them. */
export const filesOfPart = (directory: string): string[] => [
  partFile.meta(directory),
  partFile.index(directory),
  partFile.pages(directory),
];

export const filesPerPart = filesOfPart('').length;
