// Which documents of a backup a restore adds. It only adds: what a cluster has, or has removed, stays as it is. The command uses this to
// tell what it leaves out, and the node to keep to it whatever the version of the command.
import { type ClusterDocument, documentOf } from './document.ts';
import { limitsName, namespacePrefixOf } from './names.ts';

/**
 * `removed`, `other`: the cluster has removed it, or has another text. `files`: the cluster takes such documents from files of its own.
 * `limits`: it can hide and refuse samples, so it never comes without further checks.
 */
export type LeftOutReason = 'removed' | 'other' | 'files' | 'limits';

export interface RestorePlan {
  /** With the removed ones, whose recorded names retention needs. None is marked as a file's: the file stayed behind. */
  readonly added: readonly ClusterDocument[];
  /** Without those that the cluster has in the same form. */
  readonly leftOut: readonly { readonly name: string; readonly reason: LeftOutReason }[];
}

/** Both lists include the removed documents. */
export function planRestore(saved: readonly ClusterDocument[], own: readonly ClusterDocument[]): RestorePlan {
  const byName = new Map(own.map((document) => [document.name, document]));
  const ofFiles = own.filter(({ isFromFile }) => isFromFile);
  const taken = new Set(ofFiles.filter(({ text }) => text !== '').map(({ name }) => namespacePrefixOf(name) || name));
  const reasonOf = ({ name, isFromFile }: ClusterDocument): LeftOutReason | undefined => {
    const known = byName.get(name);
    if (taken.has(namespacePrefixOf(name) || name)) return 'files';
    if (known) return known.text === '' ? 'removed' : 'other';
    if (isFromFile && ofFiles.length > 0) return 'files';
    return name === limitsName ? 'limits' : undefined;
  };
  const added: ClusterDocument[] = [];
  const leftOut: RestorePlan['leftOut'][number][] = [];
  for (const document of saved) {
    const { name, text, version } = document;
    const reason = reasonOf(document);
    if (!reason) added.push(documentOf({ ...document, isFromFile: false }, version));
    else if (text !== '' && text !== byName.get(name)?.text) leftOut.push({ name, reason });
  }
  return { added, leftOut };
}
