// Sends the samples of a block to a node.
import { SampleBuffer } from '../model/index.ts';
import { Block, isReadingError } from './block.ts';
import { removeRanges } from './chunk-samples.ts';
import { Damage } from './damage.ts';
import type { Kinds } from './kinds.ts';
import type { PlannedBlock } from './plan.ts';
import { type Sending, SeriesSender } from './series-sender.ts';
import { SeriesLabeller } from './source-labels.ts';
import type { ImportSource } from './source.ts';

export interface ImportedBlock {
  readonly samplesCount: number;
  /** Chunks that could not be read. */
  readonly damage: Damage;
  /** Why whole series are missing. Undefined: none is. */
  readonly failure: string | undefined;
  /** Labels in which series differ from the external labels of the block. */
  readonly replacedNames: ReadonlySet<string>;
}

/** Sends all that can be read. Throws the errors of `send` and of a bucket. */
export async function importBlock(
  source: ImportSource,
  planned: PlannedBlock,
  kinds: Kinds,
  sending: Sending,
): Promise<ImportedBlock> {
  const { meta, labels, covered } = planned;
  const sender = new SeriesSender(sending);
  const labeller = new SeriesLabeller(labels);
  const floats = new SampleBuffer();
  let block: Block | undefined;
  let failure: string | undefined;
  try {
    block = await Block.open(source, meta);
    let seriesCount = 0;
    for await (const series of block.index.series()) {
      seriesCount++;
      const isCounter = meta.resolutionMs > 0 && kinds.isCounter(block.labelsOf(series));
      const histograms = removeRanges(floats, await block.read(series, floats, isCounter), covered);
      if (floats.count + histograms.length === 0) continue;
      const labelFields = labeller.encode(block.labelsOf(series));
      await sender.addFloats(labelFields, floats, 0, floats.count);
      if (histograms.length > 0) await sender.addHistograms(labelFields, histograms);
    }
    // Zeros in place of series look like the padding between them, and no checksum covers that.
    if (seriesCount < meta.seriesCount) {
      failure = `BLOCK_CORRUPT: its index has ${seriesCount} of the ${meta.seriesCount} series that meta.json counts`;
    }
  } catch (error) {
    if (!isReadingError(error)) throw error;
    failure = error.message;
  } finally {
    block?.close();
  }
  const { replacedNames } = labeller;
  return { ...(await sender.end()), damage: block?.damage ?? new Damage(), failure, replacedNames };
}
