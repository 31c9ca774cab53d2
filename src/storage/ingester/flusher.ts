// Has the compactor write frozen generations to parts, in order, and then removes their WAL files.
//
// A drop of partitions waits for the flush of all earlier generations, and later generations wait for the drop. If one were flushed before,
// the drop would hide its samples too.
import { hasCode, reportIfBug, type RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { type Clock, type Disk, type Log, sleep } from '../../ports/index.ts';
import { type Generation, type Generations, handlesOf } from '../head/generations.ts';
import { listSegments } from '../log/log-reader.ts';
import { noteProgress, removeSegment } from '../log/segment-notes.ts';
import type { CompactorForIngester } from '../protocol.ts';

export interface FlusherOptions {
  readonly ingester: number;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly compactor: RpcPeer<CompactorForIngester>;
  readonly generations: Generations;
  readonly isClosing: () => boolean;
  /** Saves what only the WAL of a generation shows. Called before that WAL is removed. */
  readonly saveMarks: () => Promise<void>;
}

const retryMs = 10 * secondMs;

export class Flusher {
  readonly #options: FlusherOptions;
  /** Readers of the head need at least this version of the catalog. */
  catalogVersionMin = 0;
  /** Resolves when all flushes so far are done. They run in order. */
  #done: Promise<void> = Promise.resolve();

  constructor(options: FlusherOptions) {
    this.#options = options;
  }

  /** Resolves when everything that was enqueued so far is in parts. Rejects if the replay has failed. */
  get done(): Promise<void> {
    return this.#done;
  }

  /** Makes all flushes wait for the replay. */
  beginAfter(replayed: Promise<void>): void {
    this.#done = replayed;
    replayed.catch(reportIfBug); // the ingester reports the error
  }

  /** Flushes a frozen generation after all earlier ones. */
  enqueue(generation: Generation): void {
    this.#done = this.#done.then(() => this.flush(generation, true));
    this.#done.catch(reportIfBug); // only a failed replay ends the chain of flushes
  }

  /** Hides partitions in all parts, after everything frozen so far has been written to parts. */
  async drop(partitions: Uint16Array): Promise<void> {
    const dropped = this.#dropAfter(this.#done, partitions);
    this.#done = dropped.catch(reportIfBug);
    await dropped;
  }

  async #dropAfter(flushes: Promise<void>, partitions: Uint16Array): Promise<void> {
    await this.#flushed(flushes);
    const { catalogVersion } = await this.#options.compactor.call('drop', { partitions });
    this.catalogVersionMin = catalogVersion;
  }

  /**
   * Settles deletes, after everything frozen so far has been written to parts. Later generations hold new samples, so their flush waits for
   * this.
   */
  async settle(throughSeq: number): Promise<void> {
    const settled = this.#settleAfter(this.#done, throughSeq);
    this.#done = settled.catch(reportIfBug);
    await settled;
  }

  async #settleAfter(flushes: Promise<void>, throughSeq: number): Promise<void> {
    await this.#flushed(flushes);
    const { catalogVersion } = await this.#options.compactor.call('settle', { throughSeq });
    this.catalogVersionMin = catalogVersion;
  }

  /**
   * A flush ends early if the node stops. The generation is then only in the WAL, and after the next start it would look newer than the
   * drop or delete. So that must not go ahead.
   */
  async #flushed(flushes: Promise<void>): Promise<void> {
    await flushes;
    if (this.#options.isClosing()) throw new TimbalaError('STORAGE_CLOSED', 'the node is stopping');
  }

  /** Resolves when the generation is in parts. `final`: these WAL generations hold nothing else, so their files can be removed. */
  async flush(generation: Generation, final: boolean): Promise<void> {
    const { ingester, compactor, generations, log, isClosing, saveMarks } = this.#options;
    const { number, slot, live } = generation;
    const stats = live.head.generationStats(slot);
    const request = { ingester, generation: number, final, lanes: handlesOf(live), slot, stats };
    for (;;) {
      if (isClosing()) return;
      try {
        if (final) await saveMarks();
        const { catalogVersion } = await compactor.call('flush', request);
        this.catalogVersionMin = catalogVersion;
        break;
      } catch (error) {
        reportIfBug(error);
        if (hasCode(error, 'RPC_CLOSED', 'STORAGE_CLOSED') || isClosing()) return;
        if (hasCode(error, 'WRITER_DIED')) generations.readerDied();
        log.error('flush-failed', { generation: number, reason: String(error), retryMs });
        await this.#rest();
      }
    }
    generation.flushed = true;
    generations.dropObsolete();
    if (final) this.removeLog(number);
  }

  #rest(): Promise<void> {
    return sleep(this.#options.clock, retryMs);
  }

  /**
   * If a crash leaves a file behind, the next start removes it, because MANIFEST says which generations are flushed. Damaged files are kept
   * under another name.
   */
  removeLog(flushedGeneration: number): void {
    const { disk, log, ingester } = this.#options;
    try {
      const obsolete = listSegments(disk, ingester).filter(({ generation }) => generation <= flushedGeneration);
      for (const { path } of obsolete) removeSegment(disk, path);
      noteProgress(disk, ingester, { flushedGeneration });
    } catch (error) {
      reportIfBug(error);
      log.warn('log-not-removed', { flushedGeneration, reason: String(error) });
    }
  }
}
