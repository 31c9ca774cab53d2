// A restore or a sync: gives a destination the days of an origin that it does not have already, the newest first. It only adds samples,
// and keeps no state: after an interruption, the days that were stored have equal totals.
import { dayMs } from '../base/index.ts';
import { type Digest, type Matcher, ofTenants, type HalfOpenRange, ruleState } from '../model/index.ts';
import { metadataOfTenant } from '../storage/index.ts';
import type { Destination, HeardDelete, SpanOrigin, OriginFacts, RememberedDelete, SampleChoice } from './contracts.ts';
import { type DayProgress, visitDifferingDays } from './differing-days.ts';
import type { LiveSites } from './live-sites.ts';
import { distinct, mayConcern, openDeletes, undecided } from './open-deletes.ts';
import { areEqualDigests, lengthOf, noSamples, overlapMs, subtractDigests } from './spans.ts';
import { withSpan } from './with-span.ts';

/** Leaves the state of rules out, in the form of a skipped delete. */
const allRuleState: RememberedDelete = { id: 'rules', selectors: [ruleState], startMs: -Infinity, endMs: Infinity };

export interface TransferOptions {
  readonly origin: SpanOrigin;
  readonly destination: Destination;
  /** Empty: all series. */
  readonly selectors: readonly (readonly Matcher[])[];
  /** Undefined: all. */
  readonly tenant?: string | undefined;
  /** Inclusive; may be infinite. */
  readonly startMs: number;
  readonly endMs: number;
  /** The state of rules goes with them. */
  readonly withOwnMetrics: boolean;
  /** What becomes of samples that were deleted, and that the origin may still have. Undefined: such a delete is an error. */
  readonly deleted: 'skip' | 'restore' | undefined;
  /** Undefined: it does not matter whether the destination was scraping too. */
  readonly liveSites?: LiveSites | undefined;
}

export interface TransferResult {
  readonly daysCount: number;
  /** Samples that were sent, also if the destination had some of them. */
  readonly samplesCount: number;
  /** Which samples the origin may lack. */
  readonly warnings: readonly string[];
  /** Spans in which the destination still has samples that it can't read. */
  readonly unreadable: readonly HalfOpenRange[];
}

export class SampleTransfer {
  /** Set if the origin has chosen samples before this time, which the retention of the destination would hide. They are left out. */
  readonly hiddenBeforeMs: number | undefined;
  /** Set if the origin has chosen samples before this time, some of which retention by selector may hide in the destination. */
  readonly selectorHorizonMs: number | undefined;
  readonly #options: TransferOptions;
  readonly #windows: OriginFacts['windows'];
  readonly #destinationFacts: OriginFacts;
  readonly #choice: SampleChoice;
  readonly #handedOn: readonly HeardDelete[];

  /** Stores nothing yet. Throws RESTORE_MEMBER_AWAY, RESTORE_DELETES, RESTORE_UNSETTLED, and the errors of both ends. */
  static async prepare(options: TransferOptions): Promise<SampleTransfer> {
    const to = await options.destination.settledFacts();
    return new SampleTransfer(options, await options.origin.facts(), to);
  }

  private constructor(options: TransferOptions, from: OriginFacts, to: OriginFacts) {
    const { tenant, endMs, withOwnMetrics, deleted } = options;
    const named = options.selectors.length > 0 || !tenant ? options.selectors : [[]];
    const selectors = named.map((matchers) => ofTenants(matchers, tenant ? [tenant] : 'all'));
    const askedFromMs = Math.max(options.startMs, from.retainedFromMs);
    const startMs = Math.max(askedFromMs, to.retainedFromMs);
    this.#options = options;
    this.#windows = from.windows.filter((window) => window.endMs > askedFromMs && window.startMs <= endMs);
    this.#destinationFacts = to;
    const isHidden = this.#windows.some((window) => Math.max(window.startMs, askedFromMs + dayMs) < to.retainedFromMs);
    this.hiddenBeforeMs = isHidden ? to.retainedFromMs : undefined;
    const { selectorHorizonMs = -Infinity } = to;
    const mayBeHidden = this.#windows.some((window) => Math.max(window.startMs, startMs) < selectorHorizonMs);
    this.selectorHorizonMs = mayBeHidden ? selectorHorizonMs : undefined;
    const touches = (each: RememberedDelete): boolean =>
      this.#windows.some(
        (window) => Math.max(window.startMs, startMs, each.startMs) <= Math.min(window.endMs - 1, endMs, each.endMs),
      );
    const unknown = openDeletes(from, to).filter((each) => touches(each) && mayConcern(each, tenant));
    if (unknown.length > 0 && deleted === undefined) throw undecided(unknown, options.origin.place);
    const seenDeletes = to.deletes.map(({ id }) => id);
    const skipped = deleted === 'skip' ? unknown : [];
    const skippedDeletes = withOwnMetrics ? skipped : [...skipped, allRuleState];
    this.#handedOn = distinct([...from.deletes, ...(from.heardDeletes ?? []), ...skipped])
      .filter((each) => mayConcern(each, tenant) && !seenDeletes.includes(each.id))
      .map((each) => ({ ...each, from: from.id }));
    this.#choice = { selectors, startMs, endMs, withOwnMetrics, seenDeletes, skippedDeletes };
  }

  /** Throws the errors of both ends. */
  async run(onProgress?: (progress: DayProgress & { readonly samplesCount: number }) => void): Promise<TransferResult> {
    const { origin, destination, tenant } = this.#options;
    const warnings = new Set<string>();
    let daysCount = 0;
    let samplesCount = 0;
    let restoredFromMs = Infinity;
    /** The deletes of the day that was looked at last. */
    let skipped: readonly RememberedDelete[] = [];
    // First, so that no corrected value is there without the delete that protects it.
    if (this.#handedOn.length > 0) await destination.storeDeletes(this.#handedOn);
    const metadata = await origin.metadata();
    await destination.storeMetadata(tenant ? metadataOfTenant(metadata, tenant) : metadata);
    await visitDifferingDays({
      windows: [this.#windows, this.#destinationFacts.windows],
      visited: 'of-first',
      range: this.#choice,
      mayDiffer: async (span) => {
        // Live sites differ on every day, and most of those days need not even be compared.
        const leftOut = lengthOf(span) > dayMs ? [] : await this.#leftOutOf(span);
        if (leftOut === 'all') return false;
        skipped = leftOut;
        return this.#mayLack(span);
      },
      onProgress: (progress) => onProgress?.({ ...progress, samplesCount }),
      onDay: async (day) => {
        const storedCount = await this.#store(day, skipped, warnings);
        if (storedCount === 0) return;
        samplesCount += storedCount;
        daysCount++;
        restoredFromMs = Math.max(day.startMs, this.#choice.startMs);
      },
    });
    return { daysCount, samplesCount, warnings: [...warnings], unreadable: await destination.settle(restoredFromMs) };
  }

  async #leftOutOf(day: HalfOpenRange): Promise<RememberedDelete[] | 'all'> {
    const { startMs, endMs } = this.#choice;
    const chosen = { startMs: Math.max(day.startMs, startMs), endMs: Math.min(day.endMs, endMs + 1) };
    return (await this.#options.liveSites?.skippedIn(chosen, this.#destinationFacts.nowMs)) ?? [];
  }

  /** False if the destination has what the origin has in the span, and nothing else but local series. */
  async #mayLack(span: HalfOpenRange): Promise<boolean> {
    const { origin, destination } = this.#options;
    const { withOwnMetrics, selectors } = this.#choice;
    // Sending an empty day costs no more than finding out that it is empty.
    if (!this.#destinationFacts.windows.some((window) => overlapMs(window, span) > 0)) return true;
    const [sent, held] = await Promise.all([origin.totalOf(span, 'all'), destination.totalOf(span, 'all')]);
    if (sent?.samplesCount === 0) return false;
    if (!sent || !held) return true;
    if (!areEqualDigests(sent, held)) {
      const [sentOwn, heldOwn] = await Promise.all([origin.totalOf(span, 'own'), destination.totalOf(span, 'own')]);
      if (!sentOwn || !heldOwn) return true;
      // The destination has own metrics of its nodes, so only their number can show that those of the origin are missing.
      if (withOwnMetrics && selectors.length === 0 && heldOwn.samplesCount < sentOwn.samplesCount) return true;
      const surplus = subtractDigests(subtractDigests(sent, sentOwn), subtractDigests(held, heldOwn));
      if (!areEqualDigests(surplus, noSamples) && !(await this.#isRuleState(span, surplus))) return true;
    }
    return !(await destination.isOnAllOwners(span, held));
  }

  /** Whether what the origin has more than the destination is only a state of rules that would not be sent. */
  async #isRuleState(span: HalfOpenRange, surplus: Digest): Promise<boolean> {
    const { origin, destination, withOwnMetrics } = this.#options;
    if (withOwnMetrics) return false;
    const [sent, held] = await Promise.all([origin.totalOf(span, 'rules'), destination.totalOf(span, 'rules')]);
    return sent !== undefined && held !== undefined && areEqualDigests(surplus, subtractDigests(sent, held));
  }

  #store(day: HalfOpenRange, skipped: readonly RememberedDelete[], warnings: Set<string>): Promise<number> {
    const choice = { ...this.#choice, skippedDeletes: [...this.#choice.skippedDeletes, ...skipped] };
    return withSpan(this.#options.origin, day, async (open) => {
      for (const warning of open.warnings) warnings.add(warning);
      return open.pieces.length === 0 ? 0 : this.#options.destination.store(day, open.pieces, choice);
    });
  }
}
