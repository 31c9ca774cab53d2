// Imports blocks stretch by stretch: those that are stored as pieces, and the time between them by remote write. It adds up what each block
// has given, and reports the blocks in the order of the plan, each when all of its time is stored.
import { dayMs } from '../base/index.ts';
import type { PieceWindow } from '../model/index.ts';
import { type ImportedBlock, nothingImported } from './block-reading.ts';
import { type BlockRest, type BlockStretch, importBlock } from './import-blocks.ts';
import type { Kinds } from './kinds.ts';
import type { PlannedBlock } from './plan.ts';
import type { Sending } from './series-sender.ts';
import type { ImportSource } from './source.ts';

export interface ImportStretch {
  readonly window: PieceWindow;
  /** For each of `blocksIn` the window, if that is stored as pieces. The counts include the rest. */
  readonly pieces?: readonly (ImportedBlock & { readonly rest: BlockRest })[] | undefined;
}

type Finished = AsyncGenerator<readonly [PlannedBlock, ImportedBlock]>;

/** Adjacent stretches are sent together, so that a long block is not read for each day. Beyond this length, pieces get another try. */
const joinedMsMax = 32 * dayMs;

const endOf = ({ meta }: PlannedBlock): number => Math.max(meta.maxTimeMs, meta.minTimeMs + 1);

export const blocksIn = (blocks: readonly PlannedBlock[], { startMs, endMs }: PieceWindow): PlannedBlock[] =>
  blocks.filter((block) => block.meta.minTimeMs < endMs && endOf(block) > startMs);

function added(a: ImportedBlock, b: ImportedBlock): ImportedBlock {
  return {
    samplesCount: a.samplesCount + b.samplesCount,
    damage: { count: a.damage.count + b.damage.count, first: a.damage.first || b.damage.first },
    failure: a.failure ?? b.failure,
    replacedNames: a.replacedNames.union(b.replacedNames),
  };
}

export class BlockStretches {
  readonly #source: ImportSource;
  readonly #kinds: Kinds;
  readonly #sending: Sending;
  /** The blocks that are not reported yet, with what they have given, and until when. */
  readonly #open: Map<PlannedBlock, { readonly imported: ImportedBlock; readonly untilMs: number }>;
  #sentCount = 0;
  /** All earlier time is stored. */
  #untilMs = -Infinity;

  /** `sending.onProgress` gets the samples of all blocks that have gone by remote write so far. */
  constructor(source: ImportSource, blocks: readonly PlannedBlock[], kinds: Kinds, sending: Sending) {
    this.#source = source;
    this.#kinds = kinds;
    this.#sending = sending;
    this.#open = new Map(blocks.map((block) => [block, { imported: nothingImported, untilMs: -Infinity }]));
  }

  /** `stretches`: the oldest first. Throws their errors, and those of `send` and of a bucket. */
  async *run(stretches: AsyncIterable<ImportStretch> | readonly ImportStretch[]): Finished {
    for await (const { window, pieces } of stretches) {
      if (!pieces) {
        if (window.endMs - Math.max(this.#untilMs, this.#oldestMs) >= joinedMsMax) yield* this.#sendUntil(window.endMs);
        continue;
      }
      yield* this.#sendUntil(window.startMs);
      for (const [place, planned] of blocksIn([...this.#open.keys()], window).entries()) {
        const { rest, ...imported } = pieces[place] as (typeof pieces)[number];
        yield* this.#note(
          planned,
          added(imported, await this.#sendRest(planned, window, rest, imported)),
          window.endMs,
        );
      }
      this.#untilMs = window.endMs;
    }
    yield* this.#sendUntil(Infinity);
  }

  get #oldestMs(): number {
    return this.#open.keys().next().value?.meta.minTimeMs ?? Infinity;
  }

  /** Returns only the damage that the pass for the pieces has not seen, such as a block that was removed since. */
  async #sendRest(
    planned: PlannedBlock,
    window: PieceWindow,
    rest: BlockRest,
    seen: ImportedBlock,
  ): Promise<ImportedBlock> {
    if (rest.whole.size + rest.histograms.size === 0) return nothingImported;
    const sent = await this.#send({ planned, window, rest }, { send: this.#sending.send });
    return { ...sent, samplesCount: 0, ...(seen.damage.count > 0 && { damage: nothingImported.damage }) };
  }

  async *#sendUntil(endMs: number): Finished {
    const window = { startMs: this.#untilMs, endMs };
    if (window.startMs >= endMs) return;
    for (const planned of blocksIn([...this.#open.keys()], window))
      yield* this.#note(planned, await this.#send({ planned, window }, this.#sending), endMs);
    this.#untilMs = endMs;
  }

  #send(stretch: BlockStretch, sending: Sending): Promise<ImportedBlock> {
    const before = this.#sentCount;
    const onProgress = (samplesCount: number): void => {
      this.#sentCount = before + samplesCount;
      this.#sending.onProgress?.(this.#sentCount);
    };
    return importBlock(this.#source, stretch, this.#kinds, { ...sending, onProgress });
  }

  *#note(
    planned: PlannedBlock,
    imported: ImportedBlock,
    untilMs: number,
  ): Generator<readonly [PlannedBlock, ImportedBlock]> {
    this.#open.set(planned, {
      imported: added(this.#open.get(planned)?.imported ?? nothingImported, imported),
      untilMs,
    });
    for (const [block, state] of this.#open) {
      if (state.untilMs < endOf(block)) break;
      this.#open.delete(block);
      yield [block, state.imported];
    }
  }
}
