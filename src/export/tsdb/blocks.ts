// Writes Prometheus's blocks, one for every two hours with samples. The node streams chunks, which are copied
// unchanged. Only the index of the current block is held in memory.
import { hasCode, hourMs, minuteMs, windowMs } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { StreamedSeries } from '../../wire/index.ts';
import { type ChunkSource, type ExportRange, labelsOf } from '../format.ts';
import { type BlockRange, BlockWriter } from './block-writer.ts';

const attemptsMax = 3;
/** Prometheus writes a window to a block of its own an hour after its end. The second hour is a margin. */
const inHeadMs = 2 * hourMs;

/** Throws BLOCK_TOO_LARGE, and the errors of the source. Finished blocks stay. */
export async function writeBlocks(directory: Disk, source: ChunkSource, nowMs = Infinity): Promise<void> {
  const { endMs } = source.range;
  let startMs = windowOf(source.range.startMs);
  while (startMs <= endMs) {
    const range = { startMs, endMs: startMs + windowMs, isRecent: startMs + windowMs + inHeadMs > nowMs };
    let outcome: Outcome;
    let attempt = 0;
    do outcome = await tryBlock(directory, source, range, ++attempt === attemptsMax);
    while (outcome === 'interrupted');
    startMs += windowMs;
    // A gap may last for years. One request for each of its windows would take minutes.
    if (outcome === 'empty')
      startMs = Math.max(startMs, windowOf((await source.firstTime({ startMs, endMs })) ?? Infinity));
  }
}

type Outcome = 'written' | 'empty' | 'interrupted';

const windowOf = (timeMs: number): number => Math.floor(timeMs / windowMs) * windowMs;

/** After an interruption, throws the error if this attempt `isLast`. Writes nothing if there are no samples. */
async function tryBlock(directory: Disk, source: ChunkSource, range: BlockRange, isLast: boolean): Promise<Outcome> {
  const { startMs, endMs } = range;
  const asked = { startMs: Math.max(startMs, source.range.startMs), endMs: Math.min(endMs - 1, source.range.endMs) };
  let block: BlockWriter | undefined;
  try {
    for await (const series of inParts(source, asked)) {
      block ??= new BlockWriter(directory, range);
      block.add(labelsOf(series).entries(), series.chunks);
    }
    block?.finish();
    return block ? 'written' : 'empty';
  } catch (error) {
    block?.abandon();
    if (isLast || !hasCode(error, 'EXPORT_INTERRUPTED')) throw error;
    return 'interrupted';
  }
}

/** Divides a range that a node can't return at once. The block combines the parts. */
async function* inParts(source: ChunkSource, range: ExportRange): AsyncGenerator<StreamedSeries> {
  try {
    yield* source.chunks(range);
  } catch (error) {
    if (!hasCode(error, 'EXPORT_TOO_LARGE') || range.endMs - range.startMs < minuteMs) throw error;
    const middleMs = Math.floor((range.startMs + range.endMs) / 2);
    yield* inParts(source, { startMs: range.startMs, endMs: middleMs });
    yield* inParts(source, { startMs: middleMs + 1, endMs: range.endMs });
  }
}
