// Looks now and then for what is wrong with scraping as a whole, and words it for the page Status. A target that is down is no problem of
// the node: `up` and the page Targets show it.
import type { Problem } from '../api/index.ts';
import { fallBackTo, hourMs, minuteMs, secondMs } from '../base/index.ts';
import { isOwnMetric } from '../model/index.ts';
import type { Timer } from '../ports/index.ts';
import type { ScrapePorts } from './contracts.ts';
import type { DiscoveryMemory } from '../targets/discovery/index.ts';
import type { ScrapePool } from './pool.ts';
import type { MemberBrief } from './sharing/team.ts';
import type { RunContext, TargetRun } from './target-run.ts';

const lookMs = 10 * secondMs;
/** The members together check about so many targets for another writer at each look. A check is a read, which asks every member. */
const checksPerLook = 3;
/** Longer than discoveries and a rollout usually take. */
const patienceMs = 10 * minuteMs;

interface ScrapeState {
  readonly pools: ReadonlyMap<string, ScrapePool>;
  readonly runs: ReadonlyMap<string, TargetRun>;
  readonly context: RunContext;
  readonly memory: DiscoveryMemory;
}

export class ScrapeWatch {
  dates: MemberBrief['dates'] = { count: 0, behindCount: 0, behindMs: 0 };
  readonly #state: ScrapeState;
  readonly #ports: Pick<ScrapePorts, 'clock' | 'random' | 'limitPresent'>;
  readonly #startMs: number;
  /** By job, the members whose targets differ from this node's. */
  #differences = new Map<string, { readonly sinceMs: number; readonly members: readonly string[] }>();
  /** A target whose series something else writes too. */
  #doubled: TargetRun | undefined;
  #isClockAhead = false;
  #timer: Timer;

  constructor(state: ScrapeState, ports: Pick<ScrapePorts, 'clock' | 'random' | 'limitPresent'>) {
    this.#state = state;
    this.#ports = ports;
    this.#startMs = ports.clock.monotonicMs();
    this.#timer = ports.clock.setTimer(lookMs, () => this.#look());
  }

  stop(): void {
    this.#timer.cancel();
  }

  #look(): void {
    const { team } = this.#state.context;
    const scraped = [...this.#state.runs.values()].filter(({ last, isGone }) => last && !isGone);
    const others = [...team.heard].filter(([name]) => team.silentMs(name) < lookMs);
    this.#timer = this.#ports.clock.setTimer(lookMs, () => this.#look());
    this.#compareClocks(
      scraped,
      others.map(([, { dates }]) => dates),
    );
    const before = this.#differences;
    this.#differences = new Map();
    for (const [job, { digest }] of this.#state.pools) {
      const members = others.flatMap(([name, { jobs }]) => ((jobs.get(job) ?? digest) === digest ? [] : name));
      if (members.length > 0)
        this.#differences.set(job, { members, sinceMs: before.get(job)?.sinceMs ?? this.#ports.clock.monotonicMs() });
    }
    // A member with different targets may scrape the same labels at another address, and must not be taken for a sender.
    const nextLookMs = team.clock.nowMs() + lookMs;
    for (const run of this.#state.runs.values())
      if (this.#differences.has(run.target.job.name)) run.aloneSinceMs = Math.max(run.aloneSinceMs, nextLookMs);
    void this.#lookForOtherWriter(this.#doubled ?? this.#drawForCheck(scraped));
  }

  /** A node that scrapes a small share of the targets often draws none. */
  #drawForCheck(scraped: readonly TargetRun[]): TargetRun | undefined {
    const lotsCount = Math.max(scraped.length, this.#state.runs.size / checksPerLook);
    return scraped[Math.floor(this.#ports.random.float() * lotsCount)];
  }

  /** Retention trusts the clock only as far as senders confirm it. Scraped samples have the node's own time, so the targets must. */
  #compareClocks(scraped: readonly TargetRun[], ofOthers: readonly MemberBrief['dates'][]): void {
    const distancesMs = scraped.map(({ last }) => last?.behindMs ?? Number.NaN).filter(Number.isFinite);
    const behind = distancesMs.filter((distanceMs) => distanceMs > hourMs).sort((a, b) => a - b);
    this.dates = { count: distancesMs.length, behindCount: behind.length, behindMs: behind[behind.length >> 1] ?? 0 };
    const all = [this.dates, ...ofOthers];
    const total = (key: 'count' | 'behindCount'): number => all.reduce((sum, dates) => sum + dates[key], 0);
    if (total('count') === 0 && (this.#isClockAhead || this.#ports.clock.monotonicMs() - this.#startMs < patienceMs))
      return;
    this.#isClockAhead = 2 * total('behindCount') > total('count');
    const presentMs = this.#state.context.team.clock.nowMs() - Math.max(...all.map(({ behindMs }) => behindMs));
    this.#ports.limitPresent(this.#isClockAhead ? Math.max(0, Math.floor(presentMs)) : Infinity);
  }

  async #lookForOtherWriter(run: TargetRun | undefined): Promise<void> {
    const { team, stored, twinsOf } = this.#state.context;
    const nowMs = team.clock.nowMs();
    const fromMs = Math.max(nowMs - 2 * minuteMs, run?.aloneSinceMs ?? 0);
    const isDoubled =
      run &&
      !run.isGone &&
      // A node writes these series itself until it has learnt of the job.
      !isOwnMetric(run.target.storedLabels) &&
      fromMs < nowMs &&
      twinsOf(run).length === 0 &&
      (await stored.hasOtherWriter(run.target, fromMs, nowMs).catch(fallBackTo(false)));
    this.#doubled = isDoubled ? run : undefined;
  }

  /** The members whose targets of this job have differed from this node's for long. */
  differingMembers(job: string): readonly string[] {
    const { sinceMs = Infinity, members = [] } = this.#differences.get(job) ?? {};
    return this.#ports.clock.monotonicMs() - sinceMs >= patienceMs ? members : [];
  }

  problemsOf({ job, sources, rest, refusal }: ScrapePool): Problem[] {
    const members = this.differingMembers(job.name).join(', ');
    const texts = [
      ...sources.map(({ failure }) => failure && `can't discover targets, and keeps its last ones: ${failure}`),
      rest.invalidCount > 0 && `skips invalid targets (${rest.invalidCount}): ${rest.mistake}`,
      rest.skippedCount > 0 && `skips ${rest.skippedCount} of its targets: ${this.#state.memory.shortage}`,
      refusal && `scrapes nothing: ${refusal}`,
      members && `has had different targets on ${members} for ten minutes`,
    ];
    const remedy = `Check the job in ${job.settings.places.job}.`;
    return texts.filter(Boolean).map((text) => ({ level: 'warning', what: `The job ${job.name} ${text}.`, remedy }));
  }

  /** They name jobs and addresses of all tenants. */
  problems(): Problem[] {
    const { team, outbox, stored } = this.#state.context;
    const problems: Problem[] = [];
    const warn = (what: string, remedy: string): number => problems.push({ level: 'warning', what, remedy });
    if (!team.hasClock)
      warn(
        "This node does not scrape: it reaches too few members to know the cluster's time.",
        'See the Cluster page.',
      );
    for (const failure of outbox.failures)
      warn(`Scraped samples are waiting for storage: ${failure}.`, 'Fix the cause. The node retries automatically.');
    const recentMs = this.#ports.clock.monotonicMs() - patienceMs;
    if (outbox.lastDrop && outbox.lastDrop.atMs > recentMs)
      warn(
        `Scrapes were lost in the last ten minutes: ${outbox.lastDrop.reason}.`,
        'Fix the cause, scrape less often, or raise --memory.',
      );
    if (stored.lastFailure && stored.lastFailure.atMs > recentMs)
      warn(
        `Series that have ended may lack their stale markers, so queries show them for five more minutes: ${stored.lastFailure.reason}.`,
        'Fix the cause. This warning clears ten minutes after the last failure.',
      );
    for (const pool of this.#state.pools.values()) problems.push(...this.problemsOf(pool));
    if (this.#doubled) {
      warn(
        `Something else also writes the series of the target ${this.#doubled.target.labels}, so they have too many samples.`,
        'Remove remote_write from the Prometheus that scrapes it, or give that Prometheus the external label __replica__.',
      );
    }
    if (this.#isClockAhead) {
      warn(
        "The clocks of most targets are over an hour behind this node's clock, so time-based retention uses the targets' time.",
        'Synchronize the clocks with NTP.',
      );
    }
    return problems;
  }
}
