// The *receipt* lists the blocks whose samples are wholly stored, so that neither a further listing nor a later run reads them again.
//
// A file outlives what it describes: the node may have been emptied or restored, or its retention may have removed samples. So each block
// has a *witness*: its last series, with the node's count of that copy's samples in the block's time. If the count has fallen, the block is
// read again. A day's total would not do, because another import can refill it.
import { z } from 'zod';
import { TimbalaError } from '../base/index.ts';
import { type AskedNode, jsonIn, queryNode } from '../client/index.ts';
import { Labels, Matcher, metricNameLabel } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { asStored } from './area.ts';
import { type BlockEntries, SourceCoverage } from './coverage.ts';
import { entriesOf, type ImportPast, type PlannedBlock, rangeOfBlock } from './plan.ts';
import { hiddenIn } from './stored-labels.ts';

const witnessSchema = z.object({
  /** Exact for these labels, unless `isDerived`. */
  selector: z.string(),
  labels: z.array(z.string()),
  isDerived: z.boolean(),
  startMs: z.number(),
  endMs: z.number(),
});
const blockSchema = z.object({
  folder: z.string(),
  sources: z.array(z.string()),
  resolutionMs: z.number(),
  share: z.object({ index: z.number(), count: z.number() }),
  witness: witnessSchema,
  count: z.number(),
});
const fileSchema = z.object({
  timbalaReceipt: z.literal(1),
  terms: z.string(),
  deleteIds: z.array(z.string()),
  tenants: z.array(z.tuple([z.string(), z.string()])),
  blocks: z.array(blockSchema),
});

export interface ReceiptFile {
  readonly path: string;
  /** Undefined if it does not exist. */
  read(): string | undefined;
  /** Replaces it as a whole. */
  write(text: string): Promise<void>;
}

export interface ReceiptTerms {
  readonly file: ReceiptFile;
  readonly node: AskedNode;
  readonly clock: Clock;
  /** All that decides under which labels and with which values a sample is stored. */
  readonly terms: string;
  readonly deleteIds: readonly string[];
}

export class Receipt implements ImportPast {
  readonly stored = new SourceCoverage();
  tenants: ImportPast['tenants'] = new Map();
  readonly #kept: ReceiptTerms | undefined;
  readonly #blocks = new Map<BlockEntries, z.infer<typeof blockSchema>>();
  readonly #entries = new Map<PlannedBlock, BlockEntries>();

  /** Without `kept`, it serves only this run. */
  constructor(kept?: ReceiptTerms) {
    this.#kept = kept;
  }

  /** Takes from the file what the node confirms. Resolves with what the user should know of that. Throws COMMAND_INVALID. */
  async load(): Promise<string | undefined> {
    const kept = this.#kept;
    const text = kept?.file.read();
    if (!kept || !text) return undefined;
    const { path } = kept.file;
    const { data: saved } = fileSchema.safeParse(jsonIn(text));
    if (!saved)
      throw new TimbalaError('COMMAND_INVALID', `${path} is not a receipt of timbala import; name a new file`);
    if (saved.terms !== kept.terms)
      return `${path} is ignored: it is for another tenant, other flags or other replica labels`;
    this.tenants = new Map(saved.tenants);
    if (kept.deleteIds.some((id) => !saved.deleteIds.includes(id)))
      return `${path} is ignored: samples were deleted since`;
    for (const block of saved.blocks) {
      if ((await countOf(block.witness, kept)) < block.count) continue;
      this.stored.add(block);
      this.#blocks.set(block, block);
    }
    const lackedCount = saved.blocks.length - this.#blocks.size;
    return lackedCount > 0
      ? `${path} is ignored for ${lackedCount} of its ${saved.blocks.length} blocks: the node lacks samples`
      : undefined;
  }

  /** `lastSeries`: as stored. Without it, the block counts only for this run. */
  async add(planned: PlannedBlock, lastSeries: readonly string[] | undefined): Promise<void> {
    const entries = entriesOf(planned);
    this.stored.add(entries);
    if (!this.#kept || !lastSeries) return;
    const { origin, meta } = planned;
    const labels = new Labels(lastSeries);
    // The hours of a derived series may be those of any copy.
    const named = origin.isDerived ? labels.without(...hiddenIn(origin).names) : labels;
    const matchers = [...named.entries().map(([name, value]) => new Matcher(name, '=', value)), ...asStored];
    const selector = `{${matchers.join()}}`;
    const witness = { selector, labels: [...lastSeries], isDerived: origin.isDerived, ...rangeOfBlock(meta) };
    const count = await countOf(witness, this.#kept);
    if (count === 0) return;
    this.#entries.set(planned, entries);
    this.#blocks.set(entries, { ...entries, sources: [...entries.sources], witness, count });
  }

  /** The next run reads this block again. */
  revoke(planned: PlannedBlock): void {
    this.#blocks.delete(this.#entries.get(planned) as BlockEntries);
  }

  /** Throws FILE_NOT_WRITTEN. */
  async save(): Promise<void> {
    if (!this.#kept) return;
    const { file, terms, deleteIds } = this.#kept;
    const saved = {
      timbalaReceipt: 1,
      terms,
      deleteIds,
      tenants: [...this.tenants],
      blocks: [...this.#blocks.values()],
    };
    await file.write(`${JSON.stringify(saved)}\n`);
  }
}

async function countOf(witness: z.infer<typeof witnessSchema>, { node, clock }: ReceiptTerms): Promise<number> {
  const { selector, isDerived, startMs, endMs } = witness;
  const own = new Labels(witness.labels).without(metricNameLabel);
  const rows = await queryNode(node, `count_over_time(${selector}[${endMs + 1 - startMs}ms])`, endMs, clock);
  return rows.reduce((sum, { labels, value }) => (isDerived || labels.equals(own) ? sum + value : sum), 0);
}
