// Finds the folders below a directory that hold blocks or a WAL: the data directory of a Prometheus, the bucket of a
// Thanos, the folder of each tenant of a Mimir.
import type { DiskEntry } from '../ports/index.ts';
import { examineBlock, type FoundBlock, isNamedAsBlock } from './block-meta.ts';
import { inputProblem } from './damage.ts';
import { join, type SourceTree } from './file-window.ts';

/** Enough for a prefix, a tenant and one more folder. It also ends circles of symbolic links. */
const depthMax = 3;
/** What Prometheus and Thanos keep beside their blocks. `snapshots` and `thanos` have second copies of them. */
const ownFolders = new Set(['wal', 'wbl', 'chunks_head', 'snapshots', 'thanos']);

export interface SourceFolder {
  readonly directory: string;
  readonly blocks: readonly FoundBlock[];
  /** True if it has samples that are in no block yet. */
  readonly hasHead: boolean;
}

/** Throws the errors of the disk if the directory itself can't be listed. */
export function findFolders(tree: SourceTree): SourceFolder[] {
  const entries = tree.list('');
  const own = examineBlock(tree, '');
  return own ? [{ directory: '', blocks: [own], hasHead: false }] : foldersBelow(tree, '', entries, 0);
}

function foldersBelow(
  tree: SourceTree,
  directory: string,
  entries: readonly DiskEntry[],
  depth: number,
): SourceFolder[] {
  const blocks: FoundBlock[] = [];
  const others: string[] = [];
  for (const { name, isDirectory } of entries) {
    const path = join(directory, name);
    if (name === 'lost+found' || !(isDirectory || isNamedAsBlock(name) || isLinkToFolder(tree, path))) continue;
    const block = examineBlock(tree, path, directory);
    if (block) blocks.push(block);
    else others.push(name);
  }
  const hasFiles = (name: string): boolean => tree.list(join(directory, name)).some((each) => /\d$/.test(each.name));
  const hasHead = ['wal', 'wbl', 'chunks_head'].some((name) => others.includes(name) && hasFiles(name));
  const isSource = hasHead || blocks.length > 0;
  const folders: SourceFolder[] = isSource ? [{ directory, blocks, hasHead }] : [];
  for (const name of others) {
    if (depth === depthMax || (isSource && ownFolders.has(name))) continue;
    const path = join(directory, name);
    folders.push(...foldersBelow(tree, path, tree.list(path), depth + 1));
  }
  return folders;
}

function isLinkToFolder(tree: SourceTree, path: string): boolean {
  try {
    tree.list(path);
    return true;
  } catch (error) {
    inputProblem(error);
    return false;
  }
}
