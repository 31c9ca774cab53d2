// Stores one window as pieces, if the node allows it. A piece meets no check for other values. So it goes only into an area (area.ts) that
// is empty, or has exactly what an earlier run has stored. Otherwise the smaller windows within it are tried, down to single days. What
// remains is left to remote write.
import type { ReadablePiece, RunningStore } from '../../backup/index.ts';
import { dayMs, errorMessage, hasCode, TimbalaError } from '../../base/index.ts';
import { Matcher, ofTenants, type PieceWindow } from '../../model/index.ts';
import type { Disk } from '../../ports/index.ts';
import { filesOfPart, levelOfWindow, windowWidthsMs } from '../../storage/index.ts';
import { type Area, areaOf } from '../area.ts';
import { blocksIn } from '../block-stretches.ts';
import { readRange, sizeOf } from '../file-window.ts';
import type { PlannedBlock } from '../plan.ts';
import type { PieceThread } from './piece-thread.ts';
import type { HeldTotals, PieceTerms, WindowOutcome, WrittenPart } from './protocol.ts';

export interface PieceNode {
  readonly store: Pick<RunningStore, 'settledFacts' | 'store' | 'totalOnOwners' | 'areaTotals'>;
  /** True only if the node says so without a warning. */
  isEmpty(area: Area): Promise<boolean>;
  /** Called for each part that all owners have. `leftOutCount`: its samples that the node's retention has refused. */
  onStored(part: WrittenPart, leftOutCount: number): Promise<void>;
}

export interface StoringTerms extends PieceTerms {
  /** Earlier samples are past retention, or soon will be. */
  readonly fromMs: number;
  /** The series of all blocks that a thread may read at once. It keeps their symbols in memory. */
  readonly seriesCountMax: number;
}

/** Without an outcome, all of it needs remote write. */
export interface StoredStretch {
  readonly window: PieceWindow;
  readonly outcome?: WindowOutcome | undefined;
  /** Why, if the operator can change that. */
  readonly hindrance?: string;
}

/** After these, remote write may still work: a member is away, or is of a release that can't take the parts, or TMPDIR is full. */
const hindranceCodes = [
  'RESTORE_MEMBER_AWAY',
  'RESTORE_UNSETTLED',
  'BACKUP_INTERRUPTED',
  'PART_VERSION',
  'DISK_FULL',
] as const;

export interface StoringPorts {
  readonly node: PieceNode;
  readonly thread: PieceThread;
  /** That of the thread. */
  readonly disk: Disk;
  /** Gets the thread's `progress` in this window, and 0 if its pass has no outcome. */
  readonly onProgress: (window: PieceWindow, samplesCount: number) => void;
}

export class WindowStoring {
  readonly #terms: StoringTerms;
  readonly #ports: StoringPorts;
  #seenDeletes: readonly string[] = [];

  constructor(terms: StoringTerms, ports: StoringPorts) {
    this.#terms = terms;
    this.#ports = ports;
  }

  /** Returns stretches that cover the window, the oldest first. Throws the errors of the node and of a bucket. */
  async store(window: PieceWindow, all: readonly PlannedBlock[]): Promise<StoredStretch[]> {
    const [blocks, level] = [blocksIn(all, window), levelOfWindow(window)];
    const { fromMs, seriesCountMax } = this.#terms;
    if (level === 0 || blocks.length === 0 || window.endMs - dayMs < fromMs) return [{ window }];
    const fits = blocks.reduce((sum, { meta }) => sum + meta.seriesCount, 0) <= seriesCountMax || level === 1;
    try {
      const outcome = fits && window.startMs >= fromMs ? await this.#write(window, blocks) : undefined;
      if (outcome || level === 1) return [{ window, outcome }];
    } catch (error) {
      if (!hasCode(error, ...hindranceCodes)) throw error;
      return [{ window, hindrance: errorMessage(error) }];
    }
    const [stretches, widthMs] = [[] as StoredStretch[], windowWidthsMs[level - 1] as number];
    for (let { startMs } = window; startMs < window.endMs; startMs += widthMs)
      stretches.push(...(await this.store({ startMs, endMs: startMs + widthMs }, blocks)));
    return stretches;
  }

  async #write(window: PieceWindow, blocks: readonly PlannedBlock[]): Promise<WindowOutcome | undefined> {
    const { node } = this.#ports;
    const areas = [...new Map(blocks.map(({ labels }) => [JSON.stringify(labels), areaOf(labels, window)])).values()];
    const areEmpty = async (): Promise<boolean> => {
      for (const area of areas) if (!(await node.isEmpty(area))) return false;
      return true;
    };
    await this.#seeDeletes();
    if (await areEmpty()) return this.#pass(window, blocks, undefined, areEmpty);
    // The node knows this total without reading, and it suffices unless the window also has the series of other imports.
    const { total, copiesCount = 0 } = (await node.store.totalOnOwners(window)) ?? {};
    if (!total) return undefined;
    const outcome = await this.#pass(window, blocks, { copiesCount, all: total, floats: total });
    if (outcome) return outcome;
    const equal = ([name, value]: readonly [string, string]): Matcher => new Matcher(name, '=', value);
    const selectors = areas.map(({ labels }) => ofTenants(labels.map(equal), [this.#terms.tenant]));
    const held = await node.store.areaTotals(window, selectors);
    return held && held.floats.samplesCount < total.samplesCount
      ? this.#pass(window, blocks, { copiesCount, ...held })
      : undefined;
  }

  /** `isStillEmpty` is asked before the first part, because writing that may take minutes. */
  async #pass(
    window: PieceWindow,
    blocks: readonly PlannedBlock[],
    held: HeldTotals | undefined,
    isStillEmpty?: () => Promise<boolean>,
  ): Promise<WindowOutcome | undefined> {
    const { thread, disk, onProgress } = this.#ports;
    let check = isStillEmpty;
    const store = async (part: WrittenPart): Promise<void> => {
      try {
        if (check && !(await check())) throw new TimbalaError('SAMPLES_DIFFER', 'others have written into the window');
        check = undefined;
        await this.#storePart(window, part);
      } finally {
        disk.removeTree(part.directory);
      }
    };
    const hooks = { store, progress: (samplesCount: number) => onProgress(window, samplesCount) };
    let outcome: WindowOutcome | undefined;
    try {
      outcome = await thread.write({ window, blocks, held, terms: this.#terms }, hooks);
    } catch (error) {
      if (!hasCode(error, 'SAMPLES_DIFFER')) throw error;
    } finally {
      if (!outcome) onProgress(window, 0);
    }
    return outcome;
  }

  /** Samples that are imported after a delete are visible, as those of a write are. */
  async #seeDeletes(): Promise<void> {
    this.#seenDeletes = (await this.#ports.node.store.settledFacts()).deletes.map(({ id }) => id);
  }

  async #storePart(window: PieceWindow, part: WrittenPart): Promise<void> {
    const { node, disk } = this.#ports;
    const paths = filesOfPart(part.directory);
    const piece: ReadablePiece = {
      fileSizes: paths.map((path) => sizeOf(disk, path)),
      read: async ({ file, ...range }) => readRange(disk, paths[file] as string, range),
    };
    const everything = { selectors: [], startMs: -Infinity, endMs: Infinity, withOwnMetrics: true, skippedDeletes: [] };
    for (;;) {
      try {
        const storedCount = await node.store.store(window, [piece], { ...everything, seenDeletes: this.#seenDeletes });
        return await node.onStored(part, part.samplesCount - storedCount);
      } catch (error) {
        if (!hasCode(error, 'RESTORE_DELETES_CHANGED')) throw error;
        await this.#seeDeletes();
      }
    }
  }
}
