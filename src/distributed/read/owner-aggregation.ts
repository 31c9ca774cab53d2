// Gets the fragments of one query's aggregations, so that each partition is in exactly one of them, with all acknowledged samples. Where
// the dirty marks show an owner to be complete, that takes one round. Elsewhere the members first agree (agreement.ts), and this node
// makes the fragments of disputed partitions from their samples.
import { hasCode, kib, present, secondMs } from '../../base/index.ts';
import type { Matcher } from '../../model/index.ts';
import {
  CountedControl,
  evaluateFragment,
  type FragmentAnswer,
  type FragmentRequest,
  type EngineKernels,
  inBatches,
  type QueryControl,
  type Selection,
  type SelectRequest,
  selectRolledUp,
  type StoredShare,
  type TimeRange,
} from '../../promql/index.ts';
import type { Reader } from '../../storage/index.ts';
import {
  agree,
  type Agreement,
  type AskedDigests,
  bitmapOf,
  type ClosedRange,
  rangeOfSteps,
  type StepRun,
} from './agreement.ts';
import { answerDigests } from './digest-answer.ts';
import { type FrameOfOwn, type QueryReads, type ReadTerms, remainingMsOf } from './query-reads.ts';
import { SegmentSession } from './segment-session.ts';
import type { ToldDigests } from './slice-digests.ts';
import { encodeWanted } from './wanted.ts';

/** To read less than this as samples costs less than a further round. */
const agreedBytesMin = 1024 * kib;
const agreementsMax = 3;

/** Roughly what a read of samples fetches: two copies of the labels, and of a value every 15 s. */
function samplesBytesOf(seriesCount: number, rangeMs: number): number {
  return 2 * seriesCount * (300 + (8 * rangeMs) / (15 * secondMs));
}

export function isWorthAgreeing(seriesCount: number, { startMs, endMs }: TimeRange): boolean {
  return samplesBytesOf(seriesCount, endMs - startMs) >= agreedBytesMin;
}

export interface AggregationHost {
  readonly reads: QueryReads;
  readonly reader: Reader;
  readonly kernels: EngineKernels | undefined;
  /** As in Queryable. */
  estimate(requests: readonly SelectRequest[], control: QueryControl): Promise<number[] | undefined>;
  /** Reads the samples of some partitions from the cluster. */
  select(requests: readonly SelectRequest[], control: QueryControl, partitions: Uint8Array): Promise<Selection[]>;
  warn(warnings: readonly string[]): void;
}

interface Agreed {
  readonly agreement: Agreement;
  readonly agreementId: number;
  /** An estimate. */
  readonly seriesCount: number;
}

export class OwnerAggregation {
  readonly #host: AggregationHost;
  /** By matchers. An agreement serves all runs of steps, and all requests of a census. */
  readonly #agreed = new Map<string, Agreed>();

  constructor(host: AggregationHost) {
    this.#host = host;
  }

  /** As in Queryable. Throws the errors of reads, and READ_NOT_SHARED if an owner can't evaluate its fragment. */
  async fragments(request: FragmentRequest, control: QueryControl): Promise<FragmentAnswer | undefined> {
    const key = request.matchers.join();
    const known = this.#agreed.get(key);
    let agreed = known?.agreement.covers(rangeOfSteps(request.reach)) ? known : undefined;
    const byMarks = agreed ? undefined : await this.#byMarks(request, control);
    if (byMarks) return byMarks;
    for (let attempt = 0; attempt < agreementsMax; attempt++) {
      try {
        agreed ??= await this.#agree(request, control);
        if (!agreed) return undefined;
        this.#agreed.set(key, agreed);
        return await this.#byAgreement(request, agreed, control);
      } catch (error) {
        if (!hasCode(error, 'READ_AGREEMENT_LOST')) throw error;
        this.#agreed.delete(key);
        agreed = undefined;
      }
    }
    return undefined;
  }

  /** Undefined if the marks show no single owners for enough steps. */
  async #byMarks(request: FragmentRequest, control: QueryControl): Promise<FragmentAnswer | undefined> {
    try {
      return await this.#ofOwners(request, rangeOfSteps(request.reach), { alone: request.reach }, control);
    } catch (error) {
      if (hasCode(error, 'READ_NOT_ALONE')) return undefined;
      throw error;
    }
  }

  /** Undefined if the aggregation is small, or the cluster does not allow it. */
  async #agree({ matchers, reach }: FragmentRequest, control: QueryControl): Promise<Agreed | undefined> {
    const { fromMs: startMs, toMs: endMs } = rangeOfSteps(reach);
    const [seriesCount = 0] = (await this.#host.estimate([{ matchers, startMs, endMs }], control)) ?? [];
    if (!isWorthAgreeing(seriesCount, { startMs, endMs })) return undefined;
    const agreementId = this.#host.reads.newSurveyId();
    const counted = new CountedControl(control);
    try {
      return {
        agreement: await agree(reach, (asked) => this.#digests(matchers, asked, agreementId, counted)),
        agreementId,
        seriesCount,
      };
    } finally {
      counted.giveBack();
    }
  }

  async #digests(
    matchers: readonly Matcher[],
    { fromMs, toMs, sliceMs, round, partitions }: AskedDigests,
    agreementId: number,
    control: QueryControl,
  ): Promise<ToldDigests[]> {
    const { reads, reader } = this.#host;
    const request = { matchers, sliceMs };
    const { planned, own, others } = await reads.frames(
      { fromMs, toMs, wanted: encodeWanted({ kind: 'digests', request }) },
      { round, agreementId, partitions, format: 'agreement', deadlineMs: deadlineMsOf(control) },
      control,
      (session, event, counted) => answerDigests(reader, session, request, event.own, counted),
    );
    return Array.from(present(planned.compared, 'the sources'), ([name, segments]) => ({
      segments,
      frame: planned.others.includes(name) ? others.get(name) : own,
    }));
  }

  async #byAgreement(
    request: FragmentRequest,
    agreed: Agreed,
    control: QueryControl,
  ): Promise<FragmentAnswer | undefined> {
    const run = agreed.agreement.firstRun(request.reach);
    const partitions = run.disputed.length > 0 ? bitmapOf(run.disputed).map((bits) => ~bits) : undefined;
    const terms = { round: 'aggregate', agreementId: agreed.agreementId, partitions } as const;
    const answer = await this.#ofOwners(request, run, terms, control);
    return (
      answer && { ...answer, frames: [...answer.frames, ...(await this.#ofSamples(request, run, agreed, control))] }
    );
  }

  /** Undefined if a node has sent no fragment. */
  async #ofOwners(
    { encoded, format }: FragmentRequest,
    range: ClosedRange,
    terms: ReadTerms,
    control: QueryControl,
  ): Promise<FragmentAnswer | undefined> {
    const { reads, reader } = this.#host;
    const ofOwn: FrameOfOwn = (session, event, counted) =>
      this.#evaluate(encoded, event.selection, new SegmentSession(session, event.own, reader), counted);
    const { planned, own, others, warnings } = await reads.frames(
      { fromMs: range.fromMs, toMs: range.toMs, wanted: encoded },
      { ...terms, format, deadlineMs: deadlineMsOf(control) },
      control,
      ofOwn,
    );
    if (others.size < planned.others.length) return undefined;
    // A read of samples would lack the same members.
    this.#host.warn(warnings);
    // The order is fixed, because the result of a sum depends on the order of its terms.
    const inOrder = [...others.keys()].sort().map((source) => present(others.get(source), 'a frame'));
    const { fromMs, toMs } = planned.selection;
    return { fromMs, toMs, frames: own ? [own, ...inOrder] : inOrder };
  }

  /** One fragment for each batch of the disputed partitions. */
  async #ofSamples(
    { encoded }: FragmentRequest,
    run: StepRun,
    { agreement, seriesCount }: Agreed,
    control: QueryControl,
  ): Promise<Uint8Array[]> {
    const seriesPerPartition = Number.isFinite(seriesCount) ? seriesCount / agreement.filledCount : 1;
    const bytesPerWeight = 2 * samplesBytesOf(seriesPerPartition, run.toMs - run.fromMs);
    const frames: Uint8Array[] = [];
    const batches = inBatches({ items: run.disputed, weightOf: () => 1, bytesPerWeight }, control, (batch, bounded) =>
      this.#evaluate(encoded, run, this.#shareOf(bitmapOf(batch)), bounded),
    );
    for await (const frame of batches) {
      control.addBytes(frame.length);
      frames.push(frame);
    }
    return frames;
  }

  /** These partitions of the whole cluster, as if one node had them. */
  #shareOf(partitions: Uint8Array): StoredShare {
    const select: StoredShare['select'] = (requests, control) => this.#host.select(requests, control, partitions);
    return {
      select: (requests, control) => selectRolledUp({ select }, requests, control),
      fingerprint: (labels) => this.#host.reader.fingerprint(labels),
    };
  }

  #evaluate(encoded: Uint8Array, range: ClosedRange, share: StoredShare, control: QueryControl): Promise<Uint8Array> {
    // The samples of all nodes are counted later, when the fragments are combined.
    const uncounted = Object.assign(new CountedControl(control), { addSamples: () => {}, countRead: () => {} });
    return evaluateFragment(encoded, range, share, uncounted, { kernels: this.#host.kernels });
  }
}

/** Leaves half of the time for reading samples, in case the owners fail. */
const deadlineMsOf = (control: QueryControl): number => remainingMsOf(control) / 2;
