// Imports a directory or a bucket: it plans, checks and stores, lists the source again, and repeats that until nothing is new.
//
// An import is whole only if, at its end, the receipt has every block that was planned, and all of it lies within the retention, has room
// to stay, and was not overruled by another import. It goes on after damage, and names all that is missing.
import type { OriginFacts } from '../../backup/index.ts';
import { count, errorMessage, hasCode, hourMs, secondMs, sumOf, TimbalaError, timeText } from '../../base/index.ts';
import { defaultTenant } from '../../model/index.ts';
import type { Clock, ProgressState, Random } from '../../ports/index.ts';
import { checkPlan } from '../check/index.ts';
import { checkingAge, tooOld } from '../closed-past.ts';
import { findFolders } from '../folders.ts';
import { HeadFiles } from '../head/files.ts';
import { type ImportedHead, importHead } from '../head/import-head.ts';
import { type Assumptions, type KindChoices, Kinds } from '../kinds.ts';
import {
  entriesOf,
  type ImportChoices,
  type ImportPlan,
  planImport,
  type PlannedBlock,
  type PlannedHead,
  rangeOfBlock,
} from '../plan.ts';
import { ImportRefusal } from '../refusal.ts';
import { Receipt, type ReceiptFile } from '../receipt.ts';
import type { ImportSource } from '../source.ts';
import { commonRange, hullOf } from '../time-ranges.ts';
import { BlocksStoring, type ImportMachine, type StoredBlock, unlessHindered } from './blocks-storing.ts';
import { type AdminAccess, horizonOf, type ImportTarget, openTarget } from './destination.ts';
import { sendingWithin, sendStream } from './shortfall.ts';

export interface ImportOrder extends Omit<ImportChoices, 'replicaLabels'> {
  /** The path of the source, for messages. */
  readonly path: string;
  readonly httpAddress: string;
  readonly tenant?: string | undefined;
  /** Which metrics of downsampled blocks are counters or gauges, whatever they look like. */
  readonly kinds: KindChoices;
  /** Reads everything, but sends nothing. */
  readonly isDryRun: boolean;
}

export interface ImportListener {
  onPlan(plan: ImportPlan): void;
  onAssumptions(assumptions: Assumptions): void;
  onProgress(state: ProgressState): void;
  onBlock(block: StoredBlock, state: ProgressState): void;
  onHead(head: PlannedHead, imported: ImportedHead, hasLateSamples: boolean): void;
  onNote(line: string): void;
}

export interface SourceImportPorts {
  readonly source: ImportSource;
  readonly clock: Clock;
  readonly random: Random;
  readonly machine: ImportMachine;
  readonly receiptFile: ReceiptFile | undefined;
  readonly listener: ImportListener;
}

export interface ImportResult {
  /** Without those that the node has not stored. */
  readonly samplesCount: number;
  readonly blocksCount: number;
  readonly headsCount: number;
  /** The samples of blocks that took remote write, by the reason. */
  readonly written: ReadonlyMap<string, number>;
  readonly warnings: readonly string[];
  /** What is missing and how to get it, each with its code. */
  readonly losses: readonly string[];
}

const walInBucket = 'a WAL is read only from a directory';
const saveIntervalMs = 10 * secondMs;

/** Throws COMMAND_INVALID, IMPORT_NOTHING, IMPORT_REFUSED, LABELS_DIFFER, IMPORT_INTERRUPTED, RESTORE_NO_ROOM, and source errors. */
export async function importSource(order: ImportOrder, ports: SourceImportPorts): Promise<ImportResult> {
  const { path } = order;
  const { source } = ports;
  await source.refresh();
  if (!source.tree.exists('')) throw new TimbalaError('IMPORT_NOTHING', `${path} does not exist`);
  if (findFolders(source.tree).length === 0) {
    const remedy = 'Name the directory of --storage.tsdb.path, or a bucket of Thanos or Mimir';
    throw new TimbalaError('IMPORT_NOTHING', `${path} has neither blocks nor a WAL. ${remedy}`);
  }
  return new SourceImport(order, ports, order.isDryRun ? undefined : await openTarget(order, ports, true)).run();
}

class SourceImport {
  readonly #order: ImportOrder;
  readonly #ports: SourceImportPorts;
  readonly #target: ImportTarget | undefined;
  readonly #admin: AdminAccess | undefined;
  /** Why no pieces can be sent. */
  readonly #obstacle: string | undefined;
  readonly #horizonMs: number;
  readonly #beganMs: number;
  readonly #kinds: Kinds;
  readonly #receipt: Receipt;
  readonly #storing: BlocksStoring;
  /** All blocks that this run has tried, by their directory. */
  readonly #tried = new Map<string, PlannedBlock>();
  /** Blocks that were removed while they were read. */
  readonly #vanished: PlannedBlock[] = [];
  readonly #losses: string[] = [];
  readonly #totals = { samplesCount: 0, blocksCount: 0 };
  /** In the unit in which `meta.json` counts. */
  #workCount = 0;
  #finishedCount = 0;
  #soFar = { readCount: 0, samplesCount: 0 };
  /** The oldest time of the samples that the node should have in the end. */
  #oldestMs = Infinity;
  #hasSurveyed = false;
  #savedMs = -Infinity;

  constructor(order: ImportOrder, ports: SourceImportPorts, target: ImportTarget | undefined) {
    const { source, clock, machine, random, listener, receiptFile: file } = ports;
    const adminOrReason = target?.admin ?? 'nothing is sent';
    const admin = typeof adminOrReason === 'string' ? undefined : adminOrReason;
    const tenant = target?.tenant ?? defaultTenant;
    this.#order = order;
    this.#ports = ports;
    this.#target = target;
    this.#admin = admin;
    this.#obstacle = typeof adminOrReason === 'string' ? adminOrReason : machine.obstacle;
    this.#horizonMs = target ? horizonOf(target, admin) : -Infinity;
    this.#beganMs = clock.monotonicMs();
    this.#kinds = new Kinds(order.kinds);
    const terms = JSON.stringify([
      tenant,
      order.labels.toSorted(),
      order.normalizesBounds,
      order.kinds,
      target?.replicaLabels,
    ]);
    this.#receipt = new Receipt(
      file && target && admin && { ...target, file, terms, deleteIds: target.deletes.knownIds },
    );
    this.#storing = new BlocksStoring({
      context: {
        source,
        target,
        kinds: this.#kinds,
        store: this.#obstacle ?? (target as ImportTarget).store,
        terms: { tenant, limits: admin?.limits, nowMs: target?.nowMs ?? clock.nowMs(), horizonMs: this.#horizonMs },
      },
      machine,
      random,
      range: order.range,
      demandRoom: async () => void (await unlessHindered(async () => admin && target?.store.settle(this.#oldestMs))),
      onProgress: (soFar) => {
        this.#soFar = soFar;
        listener.onProgress(this.#state());
      },
      onNote: (line) => listener.onNote(line),
    });
  }

  async run(): Promise<ImportResult> {
    const { source, listener } = this.#ports;
    const ignored = await this.#receipt.load();
    if (ignored) listener.onNote(ignored);
    let plan = this.#plan();
    listener.onPlan(plan);
    if (plan.blocks.length + plan.stored.length + plan.heads.length + plan.incomplete.length === 0)
      throw new TimbalaError('IMPORT_NOTHING', `${this.#order.path} has nothing to import, for the reasons above`);
    await this.#check(plan);
    this.#tellRoute(plan);
    await this.#survey(plan);
    await this.#receipt.save();
    using opened = new DisposableStack();
    const heads = new Map<string, HeadFiles>();
    try {
      for (;;) {
        await this.#storeBlocks(plan);
        // The WALs are opened first: what a Prometheus has removed from them by then is in the blocks of the new plan.
        for (const { folder } of plan.heads)
          if (source.disk && !heads.has(folder))
            heads.set(
              folder,
              opened.adopt(HeadFiles.open(source.disk, folder), (files) => files.close()),
            );
        await source.refresh();
        plan = this.#plan();
        if (plan.blocks.length === 0) break;
        await this.#check({ ...plan, heads: [] });
        if (!this.#hasSurveyed) await this.#survey(plan);
      }
      await this.#lookAgain();
      for (const head of plan.heads)
        if (heads.has(head.folder)) await this.#sendHead(heads.get(head.folder) as HeadFiles, head);
    } catch (error) {
      const isFinal = hasCode(error, 'RESTORE_NO_ROOM', 'LABELS_DIFFER') || error instanceof ImportRefusal;
      if (isFinal || this.#totals.blocksCount === 0) throw error;
      const text = `${errorMessage(error)}. To continue, run the same command again`;
      throw new TimbalaError('IMPORT_INTERRUPTED', [text, ...this.#allLosses()].join('\n  '), { cause: error });
    } finally {
      await this.#receipt.save();
    }
    const { shortfall, written } = this.#storing;
    return {
      samplesCount: this.#totals.samplesCount - shortfall.samplesCount,
      blocksCount: this.#totals.blocksCount,
      headsCount: heads.size,
      written: this.#target ? written : new Map(),
      warnings: shortfall.warnings,
      losses: [...plan.incomplete.map((block) => this.#incompleteText(block)), ...this.#allLosses()],
    };
  }

  /** For the source as it was last listed, without the blocks that this run has tried. */
  #plan(): ImportPlan {
    const { tree, disk } = this.#ports.source;
    const choices = { ...this.#order, replicaLabels: this.#target?.replicaLabels ?? [] };
    const plan = planImport(findFolders(tree), choices, this.#receipt);
    this.#receipt.tenants = plan.tenants;
    const blocks = plan.blocks.filter(({ meta }) => !this.#tried.has(meta.directory));
    if (disk) return { ...plan, blocks };
    const unread = plan.heads.map(({ folder }) => ({
      directory: folder === '' ? 'wal' : `${folder}/wal`,
      reason: walInBucket,
    }));
    return { ...plan, blocks, heads: [], incomplete: [...plan.incomplete, ...unread] };
  }

  /** Throws IMPORT_REFUSED and LABELS_DIFFER. */
  async #check(plan: ImportPlan): Promise<void> {
    const target = this.#target;
    if (!target) return;
    const { path, range } = this.#order;
    const { source, listener } = this.#ports;
    const { closed } = target;
    if (closed && plan.blocks.some(({ meta }) => Math.max(meta.minTimeMs, range.startMs) < closed.beforeMs))
      throw tooOld(closed, path);
    for (const head of plan.heads) {
      if (!closed || !source.disk) break;
      const files = HeadFiles.open(source.disk, head.folder);
      await importHead(files, head, { send: sendingWithin(range, checkingAge(closed, path), () => {}) }).finally(() =>
        files.close(),
      );
    }
    for (const warning of await checkPlan(plan, source, range, { ...target, ...this.#order }))
      listener.onNote(`Warning: ${warning}.`);
  }

  #tellRoute({ blocks }: ImportPlan): void {
    const { listener, clock, receiptFile } = this.#ports;
    if (!this.#target) return;
    if (receiptFile && !this.#admin)
      listener.onNote(
        `${receiptFile.path} is not used, because only an admin can tell whether samples were deleted since`,
      );
    if (blocks.length === 0) return;
    if (this.#obstacle) listener.onNote(`Blocks go by remote write, which is slower: ${this.#obstacle}`);
    else if (this.#admin && this.#admin.nowMs < clock.nowMs() - hourMs - (clock.monotonicMs() - this.#beganMs)) {
      const clocks = `The node's clock shows ${timeText(this.#admin.nowMs)}, and this machine's ${timeText(clock.nowMs())}`;
      listener.onNote(`${clocks}. Blocks after the node's last whole day go by remote write, which is slower`);
    }
  }

  /** Also reads the blocks that are stored, so that an import that continues decides as it did before. */
  async #survey({ blocks, stored }: ImportPlan): Promise<void> {
    const { source, listener } = this.#ports;
    const all = [...stored, ...blocks].flatMap(({ meta }) => (meta.resolutionMs > 0 ? meta : []));
    if (all.length > 0 && !blocks.some(({ origin }) => origin.isDerived)) return;
    this.#hasSurveyed = all.length > 0;
    await this.#kinds.survey(source, all, (fraction) =>
      listener.onProgress({ fraction, what: 'telling counters from gauges' }),
    );
    listener.onAssumptions(this.#kinds.assumptions);
  }

  async #storeBlocks({ blocks, stored }: ImportPlan): Promise<void> {
    const { range } = this.#order;
    const horizonMs = this.#horizonMs;
    const askedOf = ({ meta }: PlannedBlock) => commonRange(rangeOfBlock(meta), range);
    for (const block of blocks) this.#tried.set(block.meta.directory, block);
    const oldestMs = Math.max(horizonMs, hullOf([...blocks, ...stored].map(askedOf)).startMs);
    this.#oldestMs = Math.min(this.#oldestMs, oldestMs);
    const { expired = [], retained = [] } = Object.groupBy(blocks, (block) =>
      askedOf(block).endMs < horizonMs ? 'expired' : 'retained',
    );
    // Nothing would be gained by reading these.
    const expiredCount = sumOf(expired, ({ meta }) => meta.samplesCount);
    this.#storing.shortfall.noteExpired(expiredCount, horizonMs);
    this.#totals.samplesCount += expiredCount;
    this.#totals.blocksCount += expired.length;
    this.#workCount += sumOf(retained, ({ meta }) => meta.samplesCount);
    for await (const block of this.#storing.store(retained)) await this.#finishBlock(block);
  }

  async #finishBlock(block: StoredBlock): Promise<void> {
    const { source, clock, listener } = this.#ports;
    const { planned, imported, isAccepted } = block;
    const { id, directory } = planned.meta;
    const { samplesCount, damage, failure, lastSeries } = imported;
    this.#totals.samplesCount += samplesCount;
    this.#totals.blocksCount++;
    this.#finishedCount += planned.meta.samplesCount;
    const lost = [
      damage.count > 0 &&
        `BLOCK_CORRUPT: ${count(damage.count, 'chunk')} or series could not be read; all others were imported`,
      damage.first,
      failure,
    ].filter(Boolean);
    const { startMs, endMs } = rangeOfBlock(planned.meta);
    const isCut = startMs < this.#order.range.startMs || endMs > this.#order.range.endMs;
    if (lost.length === 0) await this.#receipt.add(planned, isAccepted && !isCut ? lastSeries : undefined);
    else if (await source.isRemoved(directory)) this.#vanished.push(planned);
    else this.#losses.push(`block ${directory || id}: ${lost.join('. ')}. Import another copy of this block`);
    if (clock.monotonicMs() - this.#savedMs > saveIntervalMs) {
      await this.#receipt.save();
      this.#savedMs = clock.monotonicMs();
    }
    listener.onBlock(block, this.#state());
  }

  /** Throws RESTORE_NO_ROOM. */
  async #lookAgain(): Promise<void> {
    const target = this.#target;
    for (const planned of await this.#storing.findOverruled()) this.#receipt.revoke(planned);
    if (!target || !this.#admin || !Number.isFinite(this.#oldestMs)) return target?.deletes.look();
    const { store, deletes, clock } = target;
    let facts: OriginFacts | undefined;
    const isSettled = await unlessHindered(async () => {
      facts = await store.settledFacts();
      await store.settle(this.#oldestMs);
    });
    if (!isSettled)
      this.#ports.listener.onNote(
        'Warning: a member is away, so it is unknown whether the samples fit into a size in --retention.',
      );
    facts ??= await store.facts();
    deletes.note(facts.deletes);
    // Samples that have only grown older during the import have had their time.
    const horizonMs = horizonOf(target, facts);
    if (horizonMs - (clock.monotonicMs() - this.#beganMs) > this.#oldestMs + hourMs) {
      const remedy = 'Make it longer and import again, or leave them out with --start';
      this.#losses.push(
        `SAMPLES_SKIPPED: the node's --retention now hides the samples before ${timeText(horizonMs)}. ${remedy}`,
      );
    }
  }

  async #sendHead(files: HeadFiles, head: PlannedHead): Promise<void> {
    const { listener } = this.#ports;
    const before = this.#totals.samplesCount;
    // Nothing tells in advance how many samples a WAL has.
    const onProgress = (samplesCount: number): void =>
      listener.onProgress({ fraction: undefined, samplesCount: before + samplesCount, what: 'the WAL' });
    const destination = this.#target && { target: this.#target, horizonMs: this.#horizonMs };
    const imported = await sendStream(destination, this.#order.range, this.#storing.shortfall, (send) =>
      importHead(files, head, { send, onProgress }),
    );
    const { samplesCount, damage, namelessCount } = imported;
    this.#totals.samplesCount += samplesCount;
    listener.onHead(head, imported, files.wbl.length > 0);
    const lost = [
      damage.count > 0 && `is damaged in ${count(damage.count, 'place')}, first: ${damage.first}`,
      namelessCount > 0 && `lacks the labels of ${count(namelessCount, 'sample')}`,
    ].filter(Boolean);
    if (lost.length === 0) return;
    const remedy =
      'Everything else was imported. If this Prometheus is still running, import again, or import a snapshot, which lacks recent late ' +
      'samples. Otherwise try another copy';
    this.#losses.push(`WAL_CORRUPT: the WAL${head.folder && ` in ${head.folder}`} ${lost.join('; it ')}. ${remedy}`);
  }

  #state(): ProgressState {
    const { readCount, samplesCount } = this.#soFar;
    const fraction = this.#workCount > 0 ? Math.min(1, Math.max(readCount, this.#finishedCount) / this.#workCount) : 1;
    return { fraction, samplesCount, what: `${this.#totals.blocksCount} of ${this.#tried.size} blocks` };
  }

  #incompleteText({ directory, reason }: ImportPlan['incomplete'][number]): string {
    const remedy = this.#ports.source.disk
      ? 'Copy it again. If the original is the same, its upload or removal never finished: move it away'
      : 'If it is being uploaded, import it later. Otherwise its upload or removal never finished: move it away';
    return (
      `BLOCK_INCOMPLETE: ${directory || this.#order.path} was left out: ${reason}. ` +
      (reason === walInBucket ? 'Copy its parent directory to a local disk, and import that' : remedy)
    );
  }

  #allLosses(): string[] {
    const missing = this.#vanished.filter((block) => !this.#receipt.stored.has(entriesOf(block)));
    const removed = missing.map(
      ({ meta }) => `BLOCK_REMOVED: ${meta.directory} was removed during the import. Import again, or from a snapshot`,
    );
    return [...this.#losses, ...removed, ...this.#storing.shortfall.losses];
  }
}
