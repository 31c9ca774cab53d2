// Carries out a merge that the planner has chosen: cuts it into ranges of labels, has each range written, settles the balance of all, and
// commits them together.
//
// Nothing removes the inputs of a running merge. Its result has the tombstone number of its beginning, so later deletes and drops apply to
// it. All its parts name all inputs in meta.json, and a start deletes whatever a committed part names there. So a range cannot be committed
// before the others unless it has inputs of its own: the planner then makes it a merge of its own.
import { errorMessage, hasCode, settleAll, type Steps, TimbalaError } from '../../base/index.ts';
import { isRelaxed, type SelectorRetention } from '../../model/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { chooseCuts, probeParts, type RangeLimits } from '../compact/cuts.ts';
import { type MergePlan, sizeOf } from '../compact/plan.ts';
import type { ManifestEdit, ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import {
  Balance,
  cutsRange,
  hullOfRanges,
  isLostObject,
  isPartDamage,
  type LabelRange,
  labelRangeOf,
  openPart,
  PartCaches,
} from '../part/index.ts';
import { Deletions } from '../reader/deletions.ts';
import { tombstonesOfHorizons } from '../retention/horizons.ts';
import { partPath } from './catalog.ts';
import type { HorizonWork } from './horizon-work.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { PartChecks } from './part-checks.ts';
import type { JobMemory } from './part-jobs.ts';
import type { WorkUnderWay } from './work-under-way.ts';
import type { MergeJob, Written } from './writer-protocol.ts';
import type { Writers } from './writers.ts';

export interface MergeWorkOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly kernel: PagesKernel;
  readonly memory: JobMemory & RangeLimits;
  readonly state: ManifestState;
  readonly checks: PartChecks;
  readonly horizons: HorizonWork;
  readonly writers: Writers;
  readonly work: WorkUnderWay;
  readonly commit: (edit: ManifestEdit) => void;
}

/** Memory of a series in the index of a part that is being written. 52 bytes were measured with eleven labels. */
const indexBytesPerSeries = 64;

export class MergeWork {
  readonly #options: MergeWorkOptions;
  /** Of the merges that are running. */
  inputs: readonly PartEntry[] = [];
  mergesTotal = 0;
  /** The inputs of merges that could not be proved. */
  readonly #failed: number[][] = [];

  constructor(options: MergeWorkOptions) {
    this.#options = options;
  }

  /** True for the inputs of a merge that could not be proved. They wait for the next start, unless one of them was to blame. */
  isLeftAlone({ id }: PartEntry): boolean {
    const { state, checks } = this.#options;
    const isSound = (input: number): boolean => state.parts.has(input) && !checks.unreadable.causeOf(input);
    return this.#failed.some((inputs) => inputs.includes(id) && inputs.every(isSound));
  }

  /** Runs merges that share no input, and waits for all of them. Throws the first error, unless it is damage of an input. */
  async run(plans: readonly MergePlan[]): Promise<void> {
    this.inputs = plans.flatMap(({ inputs }) => inputs);
    const results = await settleAll(plans.map((plan) => this.#merge(plan)));
    this.inputs = [];
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #merge(plan: MergePlan): Promise<void> {
    const { clock, log, checks, writers, work, horizons, commit } = this.#options;
    const { inputs, window } = plan;
    const startMs = clock.monotonicMs();
    const remove = inputs.map(({ id }) => id);
    using report = work.begin({
      kind: 'merge',
      fromMs: Math.min(...inputs.map(({ minTimeMs }) => minTimeMs)),
      toMs: Math.max(...inputs.map(({ maxTimeMs }) => maxTimeMs)),
      samplesCount: samplesOf(inputs),
    });
    try {
      const applied = horizons.current;
      const jobs = await runWithPauses(clock, this.#jobsOf(plan, applied));
      const parts = await writers.write({
        jobs,
        samplesCount: samplesOf(inputs),
        onProgress: report.advance,
        prove: (written) => runWithPauses(clock, this.#settling(inputs, jobs[0]?.drops ?? [], written)),
        commit: (add) => {
          // Queries have shown these samples again, and repair and restores have counted on them.
          if (isRelaxed(applied, horizons.current))
            throw new TimbalaError('MERGE_OUTDATED', 'retention has become longer');
          commit({ add, remove });
        },
      });
      this.mergesTotal++;
      const durationMs = Math.round(clock.monotonicMs() - startMs);
      const fields = { inputs: remove, output: parts[0]?.id, windowLevel: window.level, durationMs };
      const sizes = { outputsCount: parts.length, sizeBytes: sizeOf(parts), samplesCount: samplesOf(parts) };
      log.info('parts-merged', { ...fields, ...sizes });
    } catch (error) {
      if (hasCode(error, 'MERGE_OUTDATED')) return;
      const isMismatch = hasCode(error, 'REWRITE_MISMATCH');
      if (!isMismatch && !isPartDamage(error) && !isLostObject(error)) throw error;
      // The checks will find the unreadable part and exclude it, and other merges can go on.
      for (const id of remove) checks.suspect(id);
      if (!isMismatch) return;
      this.#failed.push(remove);
      log.error('merge-given-up', { inputs: remove, reason: errorMessage(error) });
    }
  }

  /** The stored digests of the inputs must be those of the outputs, and of what was left out. So a series that no range has shows too. */
  *#settling(inputs: readonly PartEntry[], drops: MergeJob['drops'], written: readonly Written[]): Steps<void> {
    const { disk, kernel, memory } = this.#options;
    const caches = new PartCaches({ bytesMax: memory.mergeCacheBytesMax });
    const deletions = new Deletions({ tombstones: [], drops });
    using stack = new DisposableStack();
    const opened = inputs.map(({ id }) => stack.use(openPart(disk, partPath(id), kernel, caches)));
    const balance = new Balance();
    for (const part of opened) {
      const dropped = deletions.drops(part.meta.tombstoneSeq);
      balance.takeInput(
        part,
        part.digests().filter(({ partition }) => !dropped.has(partition)),
      );
      yield;
    }
    for (const { directories, leftOut } of written) {
      for (const [partition, sum] of leftOut) balance.add(partition, sum);
      for (const directory of directories) balance.addOutput(stack.use(openPart(disk, directory, kernel, caches)));
      yield;
    }
    balance.settle(opened);
  }

  *#jobsOf({ inputs, window, bounds, keepsBounds }: MergePlan, { entries }: SelectorRetention): Steps<MergeJob[]> {
    const { disk, kernel, memory, state } = this.#options;
    const caches = new PartCaches({ bytesMax: memory.mergeCacheBytesMax });
    using stack = new DisposableStack();
    const opened = inputs.map(({ id }) => stack.use(openPart(disk, partPath(id), kernel, caches)));
    const hull = opened.map(({ meta }): LabelRange => labelRangeOf(meta)).reduce(hullOfRanges);
    const offered = bounds.filter((bound) => cutsRange(bound, hull));
    // An index that runs out of memory ends its part too, but at another series in each window.
    const rangeSeriesMax = Math.min(memory.rangeSeriesMax, Math.ceil(memory.partIndexBytesMax / indexBytesPerSeries));
    const cuts = keepsBounds ? offered : chooseCuts(yield* probeParts(opened, { ...memory, rangeSeriesMax }), offered);
    const { tombstoneSeq } = state;
    const tombstones = [...state.tombstones.values(), ...tombstonesOfHorizons(entries, 'removedBeforeMs')];
    const deleted = { tombstones, drops: [...state.drops.values()], tombstoneSeq };
    const shared = { kind: 'merge' as const, window, inputIds: inputs.map(({ id }) => id), hull, ...deleted };
    return [...cuts, undefined].map((through, index) => ({ ...shared, range: { after: cuts[index - 1], through } }));
  }
}

function samplesOf(parts: readonly PartEntry[]): number {
  return parts.reduce((sum, { samplesCount }) => sum + samplesCount, 0);
}
