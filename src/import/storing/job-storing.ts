// Stores one job, and makes sure that no other import has overruled it.
//
// Pieces and unchecked requests rely on an area that was empty. Two imports can both find it so. Therefore the job afterwards compares the
// node's totals with what it has made, and reads its first and last unchecked request back. After any difference, a further pass compares
// every sample.
import {
  addDigests,
  areEqualDigests,
  type ReadablePiece,
  type RememberedDelete,
  type RunningStore,
  timesDigest,
} from '../../backup/index.ts';
import { errorMessage, hasCode, present, reportIfBug, TimbalaError, timeText } from '../../base/index.ts';
import { askApi } from '../../client/index.ts';
import type { Digest, HalfOpenRange } from '../../model/index.ts';
import type { Disk } from '../../ports/index.ts';
import { filesOfPart } from '../../storage/index.ts';
import { unwrapSnappy } from '../../wire/index.ts';
import { areaOf } from '../area.ts';
import type { ImportedBlock } from '../block-reading.ts';
import { earlierImportText } from '../check/index.ts';
import { readRange, sizeOf } from '../file-window.ts';
import type { Kinds } from '../kinds.ts';
import { together } from '../other-values.ts';
import type { ImportSource } from '../source.ts';
import { deletedMeanwhile } from './delete-watch.ts';
import type { ImportTarget } from './destination.ts';
import { isHeld } from './earlier-run.ts';
import { areaKey, daysOf } from './jobs.ts';
import type { PassRunner } from './piece-thread.ts';
import type { JobBlock, PassNeeds, PassOutcome, PassProgress, PieceTerms, Stretch, WrittenPart } from './protocol.ts';
import { filesOf } from './relayed-source.ts';
import { chooseStretches, heldIn, type JobPlace, type OwnersTotal, writtenStretches } from './routes.ts';
import { senderTo, ImportShortfall } from './shortfall.ts';

/** The same for all jobs of an import. */
export interface JobContext {
  readonly source: ImportSource;
  readonly kinds: Kinds;
  readonly terms: PieceTerms;
  /** Undefined in a dry run. */
  readonly target: ImportTarget | undefined;
  /** Or why no pieces can be sent. */
  readonly store: RunningStore | string;
}

export interface JobOutcome extends Pick<PassOutcome, 'written'> {
  /** As in the job. */
  readonly blocks: readonly ImportedBlock[];
  readonly shortfall: ImportShortfall;
  /** Why all of the job took remote write, if that may pass. */
  readonly hindrance: string | undefined;
  readonly wasStored: boolean;
}

/** After these, remote write may still work: a member is away, or is of a release that can't take the parts, or TMPDIR is full. */
const hindranceCodes = [
  'RESTORE_MEMBER_AWAY',
  'RESTORE_UNSETTLED',
  'BACKUP_INTERRUPTED',
  'PART_VERSION',
  'DISK_FULL',
] as const;

export const isHindrance = (error: unknown): boolean => hasCode(error, ...hindranceCodes);

type SentRequest = Parameters<PassNeeds['send']>[0];

interface StoredPieces {
  readonly window: HalfOpenRange;
  readonly floats: Digest;
  /** What all series of the window should add up to. Undefined if that is unknown. */
  total: Digest | undefined;
}

export class JobStoring {
  readonly blocks: readonly JobBlock[];
  readonly #context: JobContext;
  readonly #days: readonly HalfOpenRange[];
  #pieces: StoredPieces[] = [];
  #unchecked: SentRequest[] = [];
  #seenDeletes: readonly string[] = [];

  constructor(span: HalfOpenRange, blocks: readonly JobBlock[], context: JobContext) {
    this.blocks = blocks;
    this.#context = context;
    this.#days = daysOf(span, blocks).filter(({ endMs }) => endMs > context.terms.horizonMs);
  }

  get #place(): JobPlace {
    const { target, terms } = this.#context;
    const areas = new Map(this.blocks.map((block) => [areaKey(block), areaOf(block.planned.origin)]));
    return { node: present(target, 'a node').node, terms, areas: [...areas.values()] };
  }

  /** `runnerFor` gets whether the pass makes pieces. Throws the errors of the node and of a bucket. */
  async run(
    runnerFor: (makesPieces: boolean) => PassRunner,
    onProgress: (soFar: PassProgress) => void,
    onHindrance: (hindrance: string) => void,
  ): Promise<JobOutcome> {
    const { target, store } = this.#context;
    const pass = (stretches: readonly Stretch[]) =>
      this.#pass(
        runnerFor(stretches.some(({ route }) => route === 'pieces' || route === 'survey')),
        stretches,
        onProgress,
      );
    if (!target) return outcomeOf(await pass([]));
    if (typeof store === 'string') return outcomeOf(await pass(await writtenStretches(this.#place, this.#days, store)));
    try {
      return await this.#runAsAdmin(store, pass);
    } catch (error) {
      if (!isHindrance(error) && !hasCode(error, 'SAMPLES_DIFFER')) throw error;
      const hindrance = errorMessage(error);
      onHindrance(hindrance);
      return { ...outcomeOf(await pass(await writtenStretches(this.#place, this.#days, hindrance))), hindrance };
    }
  }

  async #runAsAdmin(
    store: RunningStore,
    pass: (stretches: readonly Stretch[]) => Promise<Passed>,
  ): Promise<JobOutcome> {
    const before = new Map<number, OwnersTotal>();
    // This fails much sooner than the calls that follow if a member is away.
    if (this.#days.some(({ endMs }) => endMs < this.#context.terms.nowMs)) await this.#seeDeletes(store);
    let passed = await pass(await chooseStretches(store, this.#place, this.#days, before));
    if (passed.isSurvey) {
      const wasStored = passed.written.size === 0 && passed.stretches.every(({ route }) => route === 'stored already');
      if (wasStored) return { ...outcomeOf(passed), wasStored };
      passed = await pass(passed.stretches);
    }
    this.#pieces = passed.stretches.flatMap(({ route, startMs, endMs, made }) => {
      if (route !== 'pieces') return [];
      const own = before.get(startMs);
      const total = own && addDigests(own.total, timesDigest(made.all, own.copiesCount));
      return { window: { startMs, endMs }, floats: made.floats, total };
    });
    return outcomeOf(passed);
  }

  /** Resolves with the samples for whose time the node now has another value. */
  async findOverruled(runner: PassRunner): Promise<ImportShortfall> {
    const found = new ImportShortfall();
    if (await this.#isIntact()) return found;
    await this.#context.target?.deletes.look();
    // Every sample is in no stretch, and so it is checked. What the node refuses again has been counted.
    found.lost = (await this.#pass(runner, [], () => {})).atNode;
    this.#pieces = [];
    this.#unchecked = [];
    return found;
  }

  /** Takes the totals as they are, after this import itself has added to the windows. */
  async acceptTotals(): Promise<void> {
    const { store } = this.#context;
    if (typeof store === 'string') return;
    for (const pieces of this.#pieces) pieces.total = (await store.totalOnOwners(pieces.window))?.total;
  }

  async #isIntact(): Promise<boolean> {
    const { store, target } = this.#context;
    if (!target) return true;
    const sender = senderTo(target, new ImportShortfall());
    for (const { body, version } of this.#unchecked) await sender.compare(unwrapSnappy(body, Infinity), version);
    if (sender.lost) return false;
    if (typeof store === 'string') return true;
    try {
      for (const pieces of this.#pieces) {
        // The node knows this total without reading.
        const total = (await store.totalOnOwners(pieces.window))?.total;
        if (total && pieces.total && areEqualDigests(total, pieces.total)) continue;
        const held = await heldIn(store, this.#place, pieces.window);
        if (!held || !isHeld(held, 'floats', pieces.floats)) return false;
        pieces.total = total;
      }
      return true;
    } catch (error) {
      if (isHindrance(error)) return false;
      throw error;
    }
  }

  async #pass(runner: PassRunner, stretches: readonly Stretch[], progress: PassNeeds['progress']): Promise<Passed> {
    const { source, kinds, terms, target } = this.#context;
    const { blocks } = this;
    const shortfall = new ImportShortfall();
    const sender =
      target &&
      senderTo(
        target,
        shortfall,
        blocks.some(({ planned }) => planned.origin.isDerived),
      );
    /** The windows that should still be empty. Writing a first part may take minutes. */
    const untouched = new Set(
      stretches.flatMap((each) => (each.route === 'pieces' && !each.earlier ? each.startMs : [])),
    );
    const needs: PassNeeds = {
      read: ({ path, ...range }) => source.read(path, range),
      isCounter: async (labels) => kinds.isCounter(labels),
      store: (part) =>
        this.#storePart(part, present(runner.disk, 'a disk'), untouched.delete(part.window.startMs), shortfall),
      send: async (request) => {
        untouched.clear();
        if (request.isChecked) return sender?.send(request.body, request.version);
        this.#unchecked[Math.min(1, this.#unchecked.length)] = request;
        return sender?.sendUnchecked(request.body, request.version);
      },
      progress,
    };
    const files = new Map(blocks.flatMap(({ planned }) => filesOf(source.tree, planned.meta.directory)));
    const outcome = await runner.run({ terms, blocks, files, stretches }, needs);
    if (sender && 2 * sender.hours.thinCount > sender.hours.count)
      shortfall.others.push(
        earlierImportText(
          sender.hours,
          blocks.map(({ planned }) => planned),
        ),
      );
    if (sender) shortfall.noteSender(sender);
    shortfall.lost = together(shortfall.lost, outcome.lost);
    shortfall.noteExpired(outcome.expiredCount, terms.horizonMs);
    if (outcome.dropped) {
      const { samplesCount, example } = outcome.dropped;
      const text = `the limits drop the series, such as ${example}; to store them, remove that entry of drop`;
      shortfall.noteRejected({ reason: 'DROPPED', text, samplesCount });
    }
    return { ...outcome, shortfall, atNode: sender?.lost, isSurvey: stretches.some(({ route }) => route === 'survey') };
  }

  /** Samples that are imported after a delete are visible, as those of a write are. */
  async #seeDeletes(store: RunningStore): Promise<void> {
    const { deletes } = await store.settledFacts();
    this.#seenDeletes = deletes.map(({ id }) => id);
    this.#context.target?.deletes.note(deletes);
  }

  get #laterDeletes(): RememberedDelete[] {
    return this.#context.target?.deletes.later ?? [];
  }

  async #storePart(part: WrittenPart, disk: Disk, mustBeEmpty: boolean, shortfall: ImportShortfall): Promise<void> {
    const store = this.#context.store as RunningStore;
    const { window, directory, samplesCount, oldestMs } = part;
    try {
      if (mustBeEmpty && (await heldIn(store, this.#place, window))?.all.samplesCount !== 0)
        throw new TimbalaError('SAMPLES_DIFFER', 'others have written into this time meanwhile');
      const paths = filesOfPart(directory);
      const storedCount = await this.#storePiece(store, window, {
        fileSizes: paths.map((path) => sizeOf(disk, path)),
        read: async ({ file, ...range }) => readRange(disk, paths[file] as string, range),
      });
      if (storedCount < samplesCount && this.#laterDeletes.length > 0) throw deletedMeanwhile(this.#laterDeletes);
      if (storedCount < samplesCount) {
        const cause = 'retention by selector';
        const text = `its ${cause} has changed during the import`;
        shortfall.noteRejected({ reason: 'OUT_OF_BOUNDS_OLD', cause, text, samplesCount: samplesCount - storedCount });
      }
      const form = new URLSearchParams({ samples: String(storedCount), oldest: timeText(oldestMs) });
      // The part is stored and in the node's log, so a node that restarts just now must not end the import.
      await askApi(this.#place.node, 'admin/imported', form, 'admin').catch(reportIfBug);
    } finally {
      disk.removeTree(directory);
    }
  }

  async #storePiece(store: RunningStore, window: HalfOpenRange, piece: ReadablePiece): Promise<number> {
    const everything = { selectors: [], startMs: -Infinity, endMs: Infinity, withOwnMetrics: true };
    for (;;) {
      try {
        return await store.store(window, [piece], {
          ...everything,
          seenDeletes: this.#seenDeletes,
          skippedDeletes: this.#laterDeletes,
        });
      } catch (error) {
        if (!hasCode(error, 'RESTORE_DELETES_CHANGED')) throw error;
        await this.#seeDeletes(store);
      }
    }
  }
}

interface Passed extends PassOutcome {
  readonly shortfall: ImportShortfall;
  /** The lost samples that differ from the node. */
  readonly atNode: ImportShortfall['lost'];
  readonly isSurvey: boolean;
}

function outcomeOf({ blocks, written, shortfall }: Passed): JobOutcome {
  return { blocks, written, shortfall, hindrance: undefined, wasStored: false };
}
