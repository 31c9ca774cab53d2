// The error for a file that a later release wrote. The node then refuses to start and changes nothing. An older program must neither skip
// such a file nor treat it as damaged.
import { hasCode, TimbalaError } from '../base/index.ts';

export interface NewerFormat {
  /** The kind of file: the error's code is `<kind>_VERSION`. */
  readonly kind: 'MANIFEST' | 'PART' | 'LOG' | 'STATE';
  readonly path: string;
  /** What the file contains: "format version 2", "a frame of type 9". */
  readonly found: string;
  /** The newest version that this program reads. */
  readonly known: number;
}

export function newerFormat({ kind, path, found, known }: NewerFormat): TimbalaError {
  return new TimbalaError(
    `${kind}_VERSION`,
    `${path} has ${found}, and this program reads format version ${known}; it was left as it is: ` +
      'start the release of Timbala that wrote it, or a later one',
  );
}

export function isNewerFormat(error: unknown): boolean {
  return hasCode(error, 'MANIFEST_VERSION', 'PART_VERSION', 'LOG_VERSION', 'STATE_VERSION');
}
