// Decodes the ingester's writes: in its own thread, or in fronts while it is busy (decision 0036). A front's batch is
// copied into the ingester's own kernel, so storing is the same either way. Invariants:
// - Requests are stored in the order of their arrival, whichever thread decodes them.
// - A front's batch is used only if the head has not been replaced since its job was sent. Otherwise, and whenever a front gives no batch,
//   the ingester decodes the body itself.
import { storedTenant } from '../../model/index.ts';
import { discard } from '../../base/index.ts';
import { type MetricMetadata, type WireBatch, WireKernel } from '../../wasm/index.ts';
import type { BusyFraction } from './busy-fraction.ts';
import type { SentRequest } from './front.ts';
import { type Front, FrontPool } from './front-pool.ts';
import type { IngesterOptions } from './ingester-options.ts';
import { RecentMetadata } from './recent-metadata.ts';

/** A place in the order. */
interface Turn {
  /** Undefined if it is not for a front. */
  readonly request: SentRequest | undefined;
  readonly run: () => void;
  job?: Job;
}

interface Job {
  readonly front: Front;
  /** The head that its references belong to, counted by replacements. */
  readonly headsCount: number;
  isDone: boolean;
  batch: Uint8Array | undefined;
}

export class Decoder {
  readonly #wire: WireKernel;
  readonly #pool: FrontPool | undefined;
  readonly #metadata: RecentMetadata;
  readonly #turns: Turn[] = [];
  /** Those of the turns that wait for a free front. */
  readonly #unsent: Turn[] = [];
  #headsCount = 0;
  /** During a turn: what a front has decoded for it. */
  #prepared: { readonly body: Uint8Array; readonly batch: WireBatch } | undefined;

  /** `keepMetadata` gets the metadata of each decoded request, even if it is refused: the same are handed out only once a minute. */
  constructor(
    { modules, random, clock, log, limits, fronts }: Omit<IngesterOptions, 'disk' | 'compactor' | 'onFatal'>,
    load: Pick<BusyFraction, 'share'>,
    keepMetadata: (entries: readonly MetricMetadata[], tenant: string) => void,
  ) {
    const wire = new WireKernel(modules.wire, random, limits?.wire);
    this.#wire = wire;
    this.#pool = fronts && new FrontPool(fronts, { wire, load, clock, log });
    this.#metadata = new RecentMetadata(clock, keepMetadata);
  }

  /**
   * Runs `store`, which calls `decode` for this body, after those of all earlier requests. Without fronts, that is at once. The body must
   * stay as it is until the result is there.
   */
  inTurn<Result>(request: SentRequest, store: () => Result | Promise<Result>): Result | Promise<Result> {
    const pool = this.#pool;
    if (!pool) return store();
    const isLong = pool.isWorthFront(request.body);
    if (isLong) pool.startIfBusy();
    if (this.#turns.length > 0 || (isLong && pool.free())) return this.#queue(isLong ? request : undefined, store);
    try {
      return store();
    } finally {
      pool.announce();
    }
  }

  /** Runs `work` when all requests that have arrived are stored or refused. */
  afterWaiting<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#turns.length === 0 ? work() : this.#queue(undefined, work);
  }

  /** The batch is valid until the next call. Throws WIRE_CORRUPT, WIRE_TOO_LARGE. */
  decode({ body, minMs, maxMs, version, tenant }: SentRequest): WireBatch {
    if (this.#prepared?.body === body) return this.#prepared.batch;
    this.#wire.bodyBuffer(body.length).set(body);
    const batch = this.#wire.decode(body.length, minMs, maxMs, version, storedTenant(tenant));
    this.#metadata.keep(batch, tenant);
    return batch;
  }

  /** Removes all references from all caches, because their head has been replaced, or because all series must be examined again. */
  clearReferences(): void {
    this.#headsCount++;
    this.#prepared = undefined;
    this.#wire.clearReferences();
    this.#pool?.clearReferences();
  }

  /** Ends the fronts. Waiting requests still get their turn. */
  close(): void {
    this.#pool?.close();
  }

  #queue<Result>(request: SentRequest | undefined, work: () => Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const run = (): void => {
        try {
          this.#prepare(turn);
          resolve(work());
        } catch (error) {
          reject(error);
        }
        this.#prepared = undefined;
        this.#pool?.announce();
      };
      const turn: Turn = { request, run };
      this.#turns.push(turn);
      if (request) this.#unsent.push(turn);
      this.#advance();
    });
  }

  #prepare({ request, job }: Turn): void {
    if (!request || !job?.batch) return;
    const batch = this.#wire.adoptBatch(job.batch, request.version);
    discard(job.batch);
    this.#metadata.keep(batch, request.tenant);
    if (job.headsCount === this.#headsCount) this.#prepared = { body: request.body, batch };
  }

  #advance(): void {
    for (;;) {
      this.#sendJobs();
      const [turn] = this.#turns;
      if (!turn || turn.job?.isDone === false) return;
      this.#turns.shift();
      if (turn.job) turn.job.front.jobsCount--;
      // The first turn is without a job only if there is no front.
      else if (turn.request) this.#unsent.shift();
      turn.run();
    }
  }

  #sendJobs(): void {
    for (let turn = this.#unsent[0]; turn?.request; turn = this.#unsent[0]) {
      const front = this.#pool?.free();
      if (!front) return;
      this.#unsent.shift();
      front.jobsCount++;
      const job: Job = { front, headsCount: this.#headsCount, isDone: false, batch: undefined };
      turn.job = job;
      void this.#await(job, turn.request);
    }
  }

  async #await(job: Job, request: SentRequest): Promise<void> {
    job.batch = await this.#pool?.decode(job.front, request);
    job.isDone = true;
    this.#advance();
  }
}
