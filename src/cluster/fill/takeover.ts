// Takes over the parts that the lost stores of this node's name have left in the bucket, one window after another, the newest first.
//
// These parts may have deleted samples, and lack newer ones. So each of their partitions needs one of two proofs: a member that has its
// whole past has an equal digest, or a member has sent it as a piece, and the parts add nothing to that. A window without these is filled
// as usual. Like pieces, a takeover confirms nothing.
import { errorMessage, hasCode, reportIfBug } from '../../base/index.ts';
import type { DigestOfPartition, LeftWindow, TakeoverStore } from '../../model/index.ts';
import { digestsMax } from '../contracts.ts';
import { checkQuestion } from '../repair/index.ts';
import { overlap, type Sender, withWindows } from './plan.ts';
import { FillProgress } from './progress.ts';
import type { FillContext } from './questions.ts';
import { Round, type RoundHost } from './round.ts';

/** If a larger share of a window's partitions differs or belongs to other nodes, its parts would save nothing. */
const uselessFractionMax = 0.5;
/** One window may fail for a reason of its own. After this many in a row, the others would only wait for the same failure. */
const failuresMax = 2;

export class Takeover {
  readonly #context: FillContext;
  readonly #host: RoundHost;
  readonly #store: TakeoverStore;
  /** The starts of the windows whose objects are of no use. They are not fetched again while this process runs. */
  readonly #refusedStartsMs = new Set<number>();

  constructor(context: FillContext, host: RoundHost) {
    this.#context = context;
    this.#host = host;
    this.#store = context.state.store.takeover;
  }

  /** Windows that end by this time may be taken over. −∞ unless this store replaces a lost one, and has a bucket. */
  async untilMs(lackingCount: number): Promise<number> {
    const { self, ownedCount } = this.#context.state;
    // A node that has replaced another long ago may lack a few partitions again.
    const isReplacing = (self?.lostStores.length ?? 0) > 0 && 2 * lackingCount > ownedCount;
    return isReplacing ? this.#store.movedUntilMs() : Number.NEGATIVE_INFINITY;
  }

  /** Resolves with the reason if windows have failed that may succeed later. `show` gets the progress. */
  async run(senders: readonly Sender[], show: (progress: FillProgress) => void): Promise<string | undefined> {
    const { state } = this.#context;
    // Nodes remove the window in which the retention ends at different times, and may have forgotten its deletes.
    const isWanted = (window: LeftWindow): boolean =>
      window.minTimeMs >= state.horizonMs &&
      !this.#refusedStartsMs.has(window.startMs) &&
      senders.some(({ windows }) => windows.some((offered) => overlap(offered, window)));
    try {
      const windows = (await this.#store.claim(state.self?.lostStores ?? [])).filter(isWanted);
      const progress = new FillProgress(state.clock, windows);
      show(progress);
      let failure: string | undefined;
      let failuresCount = 0;
      for (const window of windows) {
        if (failuresCount === failuresMax || this.#host.signal.aborted) break;
        try {
          progress.done(window, isWanted(window) && (await this.#takeOrRefuse(window, senders)));
          failuresCount = 0;
        } catch (error) {
          reportIfBug(error);
          failure = this.#failed(error);
          failuresCount++;
        }
      }
      return failure;
    } catch (error) {
      reportIfBug(error);
      return this.#failed(error);
    } finally {
      await this.#store.release();
    }
  }

  #failed(error: unknown): string {
    const reason = errorMessage(error);
    if (!this.#host.signal.aborted) this.#context.state.log.warn('takeover-failed', { reason });
    return reason;
  }

  /** Resolves with false if the window is to be filled as usual. */
  async #takeOrRefuse(window: LeftWindow, senders: readonly Sender[]): Promise<boolean> {
    const reason = await this.#take(window, senders).catch((error: unknown) => {
      if (hasCode(error, 'PART_CORRUPT', 'PART_VERSION', 'OBJECT_NOT_FOUND')) return errorMessage(error);
      throw error;
    });
    if (reason === undefined) return true;
    this.#refusedStartsMs.add(window.startMs);
    this.#context.state.log.info('window-not-taken-over', { fromMs: window.startMs, toMs: window.endMs, reason });
    return false;
  }

  /** Resolves with the reason if the parts are of no use. */
  async #take(window: LeftWindow, senders: readonly Sender[]): Promise<string | undefined> {
    const { state, counters } = this.#context;
    const deleteIds = state.clusterState.deletes.map(({ id }) => id);
    const stored = await this.#store.fetch({ startMs: window.startMs, deleteIds });
    let differing = await this.#differing(window, stored, senders);
    // Not at first: deletes that the lost store had applied would hide the values that have corrected the wrong ones.
    if (differing.size > 0) differing = await this.#differing(window, await this.#store.hideDeleted(), senders);
    const partitions = stored.map(({ partition }) => partition);
    const uselessCount = partitions.filter((each) => differing.has(each) || !state.isOwner(each)).length;
    if (uselessCount > uselessFractionMax * partitions.length)
      return `${uselessCount} of ${partitions.length} partitions differ, or belong to other nodes`;
    if (differing.size > 0) {
      await this.#fill(window, [...differing], senders);
      if (!state.decisions.mayTakeOver(await this.#store.addsSamples(Uint32Array.from(differing))))
        return 'its data files have samples that no member has';
    }
    await this.#store.commit();
    // This takes cells. The number of a partition is that of its cell in the first window.
    state.noteCopied(partitions);
    counters.windowsTakenOver++;
    const { startMs: fromMs, endMs: toMs, sizeBytes } = window;
    state.log.info('window-taken-over', { fromMs, toMs, sizeBytes, differingCount: differing.size });
    this.#host.onStored(window);
    return undefined;
  }

  /** The partitions for which no member has an equal digest, ascending. The exchange gives a member all deletes before it answers. */
  async #differing(
    { startMs, endMs }: LeftWindow,
    all: readonly DigestOfPartition[],
    senders: readonly Sender[],
  ): Promise<Set<number>> {
    const { state, exchange, timing } = this.#context;
    const differing = new Set(all.map(({ partition }) => partition));
    const unanswered = new Set(differing);
    let failure = 'no member with their older samples has responded';
    // With an end, the question confirms no mark of the member.
    const range = { windowStartMs: undefined, fromMs: startMs, toMs: endMs, isAudit: false };
    for (const { name, partitions } of senders) {
      const asked = all.filter(({ partition }) => differing.has(partition) && partitions.has(partition));
      try {
        for (let at = 0; at < asked.length; at += digestsMax) {
          const digests = asked.slice(at, at + digestsMax);
          const { body } = await exchange.ask(name, checkQuestion, { ...range, digests }, timing.copyDeadlineMs);
          for (const [index, { partition }] of digests.entries()) {
            unanswered.delete(partition);
            if (state.decisions.vouches(body.findings[index] === 'equal')) differing.delete(partition);
          }
        }
      } catch (error) {
        reportIfBug(error);
        // The damage of a member says nothing about the objects, and the next member may answer.
        failure = errorMessage(error);
      }
    }
    if (unanswered.size > 0) throw new Error(`${unanswered.size} partitions were not compared: ${failure}`);
    return differing;
  }

  /** Fetches these partitions of the window as pieces, whatever this store has of them. */
  async #fill(window: LeftWindow, partitions: readonly number[], senders: readonly Sender[]): Promise<void> {
    const within = withWindows(senders, (offered) => overlap(offered, window));
    // Pieces for a window that then fails are no progress.
    const round = new Round(this.#context, { ...this.#host, onStored: () => undefined }, within, partitions);
    if (!(await round.run('all')) || round.unfinished.size > 0)
      throw new Error(round.failure ?? 'the owners have changed');
  }
}
