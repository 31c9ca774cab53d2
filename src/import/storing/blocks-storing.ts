// Stores the blocks of an import, span by span (jobs.ts), on as many threads as the machine has room for.
//
// Within a span, raw blocks go first, because derived samples only fill the hours that are empty then. A later span can push an earlier one
// out of the size in `--retention`. So after each job, the node is asked whether the oldest sample of the whole import has room to stay.
import { dayMs, timeText } from '../../base/index.ts';
import type { Disk, Random, WorkerHandle } from '../../ports/index.ts';
import { areaOf, areEmptyAreas } from '../area.ts';
import { type ImportedBlock, importedTogether, nothingImported } from '../block-reading.ts';
import type { PlannedBlock } from '../plan.ts';
import type { SourceRange } from '../time-ranges.ts';
import type { PassModules } from './job-pass.ts';
import { isHindrance, type JobContext, type JobOutcome, JobStoring } from './job-storing.ts';
import { areaKey, type ImportSpan, jobsOf, type MachineRoom, planThreads, spansOf } from './jobs.ts';
import { localRunner, type PassRunner, PieceThread } from './piece-thread.ts';
import type { JobBlock, PassProgress } from './protocol.ts';
import { ImportShortfall } from './shortfall.ts';

export interface ImportMachine extends MachineRoom {
  readonly modules: PassModules;
  /** Why it has no directory for temporary files. Undefined if it has one. */
  readonly obstacle: string | undefined;
  /** Starts a thread that calls `servePieceThread`, and returns it with its disk. */
  spawn(): { readonly worker: WorkerHandle; readonly disk: Disk };
}

export interface StoringOptions {
  readonly context: Omit<JobContext, 'terms'> & { readonly terms: Omit<JobContext['terms'], 'partBytesMax'> };
  readonly machine: ImportMachine;
  readonly random: Random;
  readonly range: SourceRange;
  /** Throws RESTORE_NO_ROOM. */
  readonly demandRoom: () => Promise<void>;
  /** Gets what all passes have read so far. */
  readonly onProgress: (soFar: PassProgress) => void;
  readonly onNote: (line: string) => void;
}

export interface StoredBlock {
  readonly planned: PlannedBlock;
  readonly imported: ImportedBlock;
  /** False if the node has not stored some sample of a job that had this block. */
  readonly isAccepted: boolean;
}

type FinishedJob = readonly [JobStoring, JobOutcome];

export class BlocksStoring {
  readonly shortfall = new ImportShortfall();
  /** The samples that took remote write, by the reason. */
  readonly written = new Map<string, number>();
  readonly #options: StoringOptions;
  readonly #context: JobContext;
  readonly #threadsCount: number;
  readonly #seriesCountMax: number;
  readonly #local: PassRunner;
  readonly #progress = new Map<JobStoring, PassProgress>();
  /** By the start of their span. */
  readonly #jobs = new Map<number, JobStoring[]>();

  constructor(options: StoringOptions) {
    const { context, machine, random } = options;
    const makesPieces = typeof context.store !== 'string';
    // Remote write of several spans at once would make the nodes flush each of them in small parts.
    const { threadsCount, seriesCountMax, partBytesMax } = planThreads(
      makesPieces ? machine : { ...machine, processorsCount: 1 },
    );
    this.#options = options;
    this.#context = { ...context, terms: { ...context.terms, partBytesMax } };
    this.#threadsCount = threadsCount;
    this.#seriesCountMax = seriesCountMax;
    this.#local = localRunner(machine.modules, random);
  }

  /** Gives each block when all of its time is stored. Throws the errors of the node and of a bucket. */
  async *store(blocks: readonly PlannedBlock[]): AsyncGenerator<StoredBlock> {
    const { horizonMs, nowMs } = this.#context.terms;
    const spans = spansOf(blocks, this.#options.range, { startMs: Math.max(0, horizonMs), endMs: nowMs + dayMs });
    const lastSpans = new Map(spans.flatMap((span) => span.blocks.map(({ planned }) => [planned, span] as const)));
    const open = new Map<PlannedBlock, StoredBlock>();
    for await (const [span, jobs] of this.#storeSpans(spans)) {
      for (const [job, outcome] of jobs) {
        this.shortfall.add(outcome.shortfall);
        for (const [reason, count] of outcome.written)
          this.written.set(reason, (this.written.get(reason) ?? 0) + count);
        const isWhole = outcome.shortfall.losses.length === 0;
        for (const [place, { planned }] of job.blocks.entries()) {
          const { imported = nothingImported, isAccepted = true } = open.get(planned) ?? {};
          const together = importedTogether(imported, outcome.blocks[place] as ImportedBlock);
          open.set(planned, { planned, imported: together, isAccepted: isAccepted && isWhole });
        }
      }
      if (jobs.every(([, { wasStored }]) => wasStored)) this.#options.onNote(`${timesText(span)} is stored already`);
      for (const { planned } of span.blocks)
        if (lastSpans.get(planned) === span) yield open.get(planned) as StoredBlock;
    }
  }

  /** Looks at all jobs again, because another import may have ended later. Resolves with the blocks that it has overruled. */
  async findOverruled(): Promise<PlannedBlock[]> {
    const overruled: PlannedBlock[] = [];
    for (const job of [...this.#jobs.values()].flat()) {
      const found = await job.findOverruled(this.#local);
      this.shortfall.add(found);
      if (found.lost) overruled.push(...job.blocks.map(({ planned }) => planned));
    }
    return overruled;
  }

  /** The oldest first. Threads are at most two spans each ahead of the caller, so that a hindrance which passes costs only these. */
  async *#storeSpans(spans: readonly ImportSpan[]): AsyncGenerator<readonly [ImportSpan, FinishedJob[]]> {
    const threadsCount = this.#threadsCount;
    const results: Promise<FinishedJob[]>[] = [];
    await using stack = new AsyncDisposableStack();
    stack.defer(async () => void (await Promise.allSettled(results)));
    const threads: PieceThread[] = [];
    const threadAt = (index: number): PieceThread => {
      if (threads[index]) return threads[index];
      const { worker, disk } = this.#options.machine.spawn();
      return (threads[index] = new PieceThread(worker, disk));
    };
    // A span that is under way when another fails ends with its thread, or at its next job.
    const stopped = new AbortController();
    stack.defer(async () => {
      stopped.abort();
      for (const thread of threads) await thread?.[Symbol.asyncDispose]();
    });
    const storeNext = async (index: number): Promise<FinishedJob[]> => {
      await results[index - threadsCount];
      return this.#storeSpan(spans[index] as ImportSpan, (makesPieces) => {
        stopped.signal.throwIfAborted();
        return makesPieces ? threadAt(index % threadsCount) : (threads[index % threadsCount] ?? this.#local);
      });
    };
    for (const [index, span] of spans.entries()) {
      while (results.length < Math.min(spans.length, index + 2 * threadsCount)) {
        const result = storeNext(results.length);
        // A result's error is thrown when its turn has come.
        result.catch(() => undefined);
        results.push(result);
      }
      yield [span, await (results[index] as Promise<FinishedJob[]>)];
    }
  }

  async #storeSpan(span: ImportSpan, runnerFor: (makesPieces: boolean) => PassRunner): Promise<FinishedJob[]> {
    const { onNote, demandRoom } = this.#options;
    const { raw = [], derived = [] } = Object.groupBy(span.blocks, ({ planned }) =>
      planned.origin.isDerived ? 'derived' : 'raw',
    );
    const finished: FinishedJob[] = [];
    const all = this.#jobs.getOrInsert(span.startMs, []);
    for (const kind of [raw, derived]) {
      for (const blocks of (await this.#byEmptiness(span, kind)).flatMap((some) =>
        jobsOf(some, this.#seriesCountMax),
      )) {
        const job = new JobStoring(span, blocks, this.#context);
        const outcome = await job.run(
          runnerFor,
          (soFar) => this.#noteProgress(job, soFar),
          (hindrance) => onNote(`${timesText(span)} goes by remote write, which is slower: ${hindrance}`),
        );
        outcome.shortfall.add(await job.findOverruled(runnerFor(false)));
        if (!outcome.hindrance) await demandRoom();
        finished.push([job, outcome]);
        all.push(job);
      }
    }
    if (all.length > 1)
      await unlessHindered(async () => void (await Array.fromAsync(all, (job) => job.acceptTotals())));
    return finished;
  }

  /** The areas that have samples, and then the empty ones. A new site must not take remote write because another is stored. */
  async #byEmptiness(span: ImportSpan, blocks: readonly JobBlock[]): Promise<(readonly JobBlock[])[]> {
    const { target } = this.#context;
    const byArea = Map.groupBy(blocks, areaKey);
    if (!target || byArea.size < 2) return [blocks];
    const empty = new Set<string>();
    for (const [key, [first]] of byArea)
      if (await areEmptyAreas(target.node, [areaOf((first as JobBlock).planned.origin)], span)) empty.add(key);
    return [false, true].map((isEmpty) => blocks.filter((block) => empty.has(areaKey(block)) === isEmpty));
  }

  #noteProgress(job: JobStoring, soFar: PassProgress): void {
    this.#progress.set(job, soFar);
    this.#options.onProgress(
      this.#progress.values().reduce((a, b) => ({
        readCount: a.readCount + b.readCount,
        samplesCount: a.samplesCount + b.samplesCount,
      })),
    );
  }
}

const timesText = ({ startMs, endMs }: ImportSpan): string => `${timeText(startMs)} to ${timeText(endMs)}`;

/** Resolves with false if a member is away. */
export async function unlessHindered(work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if (isHindrance(error)) return false;
    throw error;
  }
}
