// Makes the files that a moved part has on the disk, from its objects alone: the index, and the blocks of `pages` that `kept` holds.
//
// Every checksum in these files is checked. Values are not read, so damage in them is found as in any moved part: by a query, or by the
// monthly check.
import { mib, present, type Steps } from '../../base/index.ts';
import { BlockFile, blockAlignment, blockKind, type BlockPointer } from '../index/block-file.ts';
import { BlockTree } from '../index/block-tree.ts';
import { indexMagic, type Moved, movedFormat, PartCaches, partFile, writeMeta } from '../part/index.ts';
import { readFooter } from '../part/meta.ts';
import { writeKept } from '../part/moved-pages.ts';
import { decodeTilesLeaf } from '../part/tile-reader.ts';
import { decodeColumnsLeaf } from '../part/timeline-leaves.ts';
import { type BucketPort, objectBytes, objectKey, rangeBytesMax, unavailable } from './layout.ts';
import type { LeftPart } from './left-parts.ts';
import { download, type PartTransfer, withPart } from './part-transfer.ts';

type Fetching = Omit<PartTransfer, 'partId' | 'from'>;

/** Kept blocks are small and lie far apart, so one request at a time would mostly wait. */
const requestsMax = 16;

/** Adjacent blocks, which share a request. */
interface Run {
  readonly offset: number;
  readonly blocks: BlockPointer[];
  end: number;
}

/** Makes a moved part in `to`. Throws PART_CORRUPT, PART_VERSION, BUCKET_UNAVAILABLE, and the errors of disk and bucket. */
export async function fetchLocalFiles(fetching: Fetching, { objects, meta }: LeftPart): Promise<void> {
  const { disk, to } = fetching;
  disk.makeDirectory(to);
  await download(fetching, objects, 'index', meta.indexBytes);
  const kept = await fetchKept(fetching, objects, keptBlocks(fetching));
  // Generations and the numbers of parts are those of the lost store. A start would take them for this store's.
  const { generation: _generation, ...described } = meta;
  writeMeta(disk, to, { ...described, replaces: [], format: movedFormat, moved: { objects, ...kept } });
  await withPart(fetching, to, function* (part) {
    for (const _ of part.sampling(() => false)) yield;
  });
}

/** In the order of their offsets. The index has their places. */
function keptBlocks({ disk, to }: Fetching): BlockPointer[] {
  const index = new BlockFile(disk, partFile.index(to), new PartCaches({ bytesMax: mib }));
  try {
    const { columns, tiles } = readFooter(index).trees;
    // No checksum covers the first bytes.
    if (Buffer.from(index.readBytes(0, indexMagic.length)).toString('latin1') !== indexMagic)
      throw index.corrupt(0, `it does not begin with ${indexMagic}`);
    const blocks = [
      ...new BlockTree(index, index, blockKind.columns, columns.root, decodeColumnsLeaf).blocks(),
      ...new BlockTree(index, index, blockKind.tiles, tiles.root, decodeTilesLeaf).blocks(),
    ];
    const leaves = blocks.filter(({ kind }) => kind !== blockKind.fences);
    return leaves.map(({ pointer }) => pointer).sort((a, b) => a.offset - b.offset);
  } finally {
    index.close();
  }
}

/** `writeKept` reads one block in each step. So it takes as many steps as blocks have arrived, and these are all that is in memory. */
async function fetchKept(
  { disk, bucket, to, goOn }: Fetching,
  objects: string,
  blocks: readonly BlockPointer[],
): Promise<Omit<Moved, 'objects'>> {
  const arrived = new Map<number, Uint8Array>();
  const pages = { readBytes: (offset: number) => present(arrived.get(offset), 'a block that has arrived') };
  const fetchRun = async (run: Run): Promise<void> => {
    const bytes = await readPages(bucket, objects, run);
    for (const { offset, bytesCount } of run.blocks)
      arrived.set(offset, bytes.subarray(offset - run.offset, offset - run.offset + bytesCount));
  };
  const steps: Steps<Omit<Moved, 'objects'> | undefined> = writeKept(disk, to, pages, blocks);
  try {
    for (const runs = runsOf(blocks); runs.length > 0; arrived.clear()) {
      await goOn();
      await Promise.all(runs.splice(0, requestsMax).map(fetchRun));
      for (let left = arrived.size; left > 0; left--) steps.next();
    }
    return present(steps.next().value ?? undefined, 'the end of kept');
  } finally {
    steps.return(undefined);
  }
}

function runsOf(blocks: readonly BlockPointer[]): Run[] {
  const runs: Run[] = [];
  for (const block of blocks) {
    const last = runs.at(-1);
    const end = block.offset + block.bytesCount;
    if (last && block.offset - last.end < blockAlignment && end - last.offset <= rangeBytesMax) {
      last.blocks.push(block);
      last.end = end;
    } else runs.push({ offset: block.offset, end, blocks: [block] });
  }
  return runs;
}

/** A run may reach into the next object. */
async function readPages(bucket: BucketPort, objects: string, { offset, end }: Run): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - offset);
  for (let at = offset; at < end;) {
    const key = objectKey(objects, 'pages', at);
    const sizeBytes = Math.min(end - at, objectBytes - (at % objectBytes));
    const answer = await bucket.objects.get(key, { offset: at % objectBytes, sizeBytes });
    if (answer.length !== sizeBytes) throw unavailable(`${key}: ${answer.length} of ${sizeBytes} bytes came`);
    bytes.set(answer, at - offset);
    at += sizeBytes;
  }
  return bytes;
}
