// Opens the file with a node's cluster documents.
import { errorMessage, hasCode, TimbalaError } from '../../base/index.ts';
import { DocumentSet } from '../../documents/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import { stateFiles, StateFiles } from '../../storage/index.ts';

/** Throws STATE_VERSION and DOCUMENTS_VERSION, and on a single node STATE_CORRUPT. */
export function openDocuments(
  { disk, log }: { readonly disk: Disk; readonly log: Log },
  isMember: boolean,
): DocumentSet {
  // After a failed sync the change is refused, and either version of the file is a valid one.
  const files = new StateFiles(disk, () => undefined, '.');
  const save = (bytes: Uint8Array): Promise<void> => files.saveAsync(stateFiles.documents.name, bytes);
  try {
    return new DocumentSet(files.load(stateFiles.documents.name), save);
  } catch (cause) {
    if (!hasCode(cause, 'STATE_CORRUPT')) throw cause;
    const remedy =
      'Restore it from a snapshot, or remove it: rule files are then read again, and other rules must be set again';
    if (!isMember)
      throw new TimbalaError('STATE_CORRUPT', `the file ${stateFiles.documents.name} is damaged. ${remedy}`, { cause });
    log.error('documents-lost', { reason: errorMessage(cause), consequence: 'the other members send them again' });
    return new DocumentSet(undefined, save);
  }
}
