// The jobs that runners have on this node. Each has a piece in the share worker, and steps that run once however often they are asked for.
import { jobIdleMsMax } from '../../backup/index.ts';
import { errorMessage, isInterruption, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import type { CommittedPiece } from '../../cluster/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import type { PieceWorker } from '../cluster/piece-worker.ts';
import type { ShareMethods } from './share-protocol.ts';

/** Shorter than the deadline between members, and than the patience of proxies. */
const waitMs = 10 * secondMs;
/** Runners that were killed leave their jobs for some minutes. */
const jobsMax = 32;
/** Lower numbers belong to the pieces that fill nodes. */
const firstPieceId = 500_000_000_000;

export class ShareJob {
  readonly pieceId: number;
  expiry: Timer | undefined;
  /** Set on a member, once it has committed the piece. */
  committed: CommittedPiece | undefined;
  readonly #clock: Clock;
  readonly #steps = new Map<string, Promise<unknown>>();

  constructor(pieceId: number, clock: Clock) {
    this.pieceId = pieceId;
    this.#clock = clock;
  }

  /** The result of the step, or null if it has not ended after some seconds. */
  async step<Result>(name: string, work: () => Promise<Result>): Promise<Result | null> {
    const working = (this.#steps.get(name) as Promise<Result> | undefined) ?? work();
    this.#steps.set(name, working);
    const waited = Promise.withResolvers<null>();
    const timer = this.#clock.setTimer(waitMs, () => waited.resolve(null));
    return Promise.race([working, waited.promise]).finally(() => timer.cancel());
  }

  /** Undefined if the step has not begun. */
  resultOf(name: string): Promise<unknown> | undefined {
    return this.#steps.get(name);
  }
}

export class ShareJobs {
  readonly #worker: PieceWorker<ShareMethods>;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #jobs = new Map<string, ShareJob>();
  #nextPieceId = firstPieceId;

  constructor(worker: PieceWorker<ShareMethods>, clock: Clock, log: Log) {
    this.#worker = worker;
    this.#clock = clock;
    this.#log = log;
  }

  /** Begins the job if it is new. Throws BACKUP_BUSY. */
  open(id: string): ShareJob {
    if (!this.#jobs.has(id)) {
      if (this.#jobs.size >= jobsMax)
        throw new TimbalaError('BACKUP_BUSY', `${jobsMax} backups or restores are already running`);
      this.#jobs.set(id, new ShareJob(this.#worker.hold(this.#nextPieceId++), this.#clock));
    }
    return this.get(id);
  }

  /** Also delays its end. Throws SPAN_LOST. */
  get(id: string): ShareJob {
    const job = this.#jobs.get(id);
    if (!job) throw new TimbalaError('SPAN_LOST', 'the node has restarted, or has waited too long for the next call');
    job.committed?.touch();
    job.expiry?.cancel();
    job.expiry = this.#clock.setTimer(jobIdleMsMax, () => void this.release(id));
    return job;
  }

  /** Lends a further piece to a step. */
  async withPiece(use: (id: number) => Promise<void>): Promise<void> {
    const id = this.#nextPieceId++;
    await this.#worker.use(() => use(id).finally(() => this.#worker.peer().call('release', { id })));
  }

  /** `isCommitted`: as in the call `release`. Never rejects. */
  async release(id: string, isCommitted = false): Promise<void> {
    const job = this.#jobs.get(id);
    if (!job) return;
    this.#jobs.delete(id);
    job.expiry?.cancel();
    const remove = (): Promise<void> => this.#worker.peer().call('release', { id: job.pieceId });
    const ended = (name: string): Promise<unknown> | undefined => job.resultOf(name)?.catch(reportIfBug);
    try {
      await ended('commit');
      job.committed?.end(isCommitted);
      await remove();
      // A step that was still waiting for a flush has made its piece since.
      if ((await ended('make')) !== undefined) await remove();
    } catch (error) {
      reportIfBug(error);
      if (!isInterruption(error)) this.#log.warn('piece-not-removed', { reason: errorMessage(error) });
    }
    this.#worker.letGo(job.pieceId);
  }

  /** The next start removes their files. */
  close(): void {
    for (const { expiry } of this.#jobs.values()) expiry?.cancel();
    this.#jobs.clear();
  }
}
