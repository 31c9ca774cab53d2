// The files of a job's blocks for its pass, which reads them through the command.
import { kib, mib } from '../../base/index.ts';
import type { BlockFiles } from '../block.ts';
import { join, readWhole, sizeOf, type SourceTree } from '../file-window.ts';
import { notInBucket, objectPageBytes, ObjectWindow } from '../object-window.ts';
import type { PassNeeds, PassOrder, RelayedFile } from './protocol.ts';

/** For the pages of all blocks together. */
const pagesBytesMax = 128 * mib;
/** An index and a file of chunks are open, each with a page in use, its copy, and the ones before and after. */
const pagesPerBlock = 8;
const pageBytesMin = 32 * kib;

export function relayedFiles({ files, blocks }: PassOrder, read: PassNeeds['read']): BlockFiles {
  const evenBytes = Math.floor(pagesBytesMax / pagesPerBlock / blocks.length);
  const pageBytes = Math.min(objectPageBytes, Math.max(pageBytesMin, evenBytes));
  const fileAt = (path: string): RelayedFile => {
    const file = files.get(path);
    if (!file) throw notInBucket(path);
    return file;
  };
  return {
    openFile(path) {
      const { sizeBytes } = fileAt(path);
      const get = (_key: string, range = { offset: 0, sizeBytes }) => read({ path, ...range });
      return new ObjectWindow({ get }, { key: path, sizeBytes }, pageBytes);
    },
    tree: {
      exists: (path) => files.has(path),
      open(path) {
        const { contents = new Uint8Array() } = fileAt(path);
        const readAll = (target: Uint8Array): number => (target.set(contents), contents.length);
        return { sizeBytes: () => contents.length, read: readAll, [Symbol.dispose]: () => undefined };
      },
    },
  };
}

/** The files of one block. A file that has vanished has no bytes, so the pass finds the block damaged. */
export function filesOf(tree: SourceTree, directory: string): [path: string, file: RelayedFile][] {
  const chunks = join(directory, 'chunks');
  const tombstones = join(directory, 'tombstones');
  const segments = tree.exists(chunks) ? tree.list(chunks).map(({ name }) => join(chunks, name)) : [];
  const large = [join(directory, 'index'), ...segments].map((path): [string, RelayedFile] => [
    path,
    { sizeBytes: sizeOf(tree, path) },
  ]);
  const contents = tree.exists(tombstones) ? readWhole(tree, tombstones) : undefined;
  return contents ? [...large, [tombstones, { sizeBytes: contents.length, contents }]] : large;
}
