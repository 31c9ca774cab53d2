// Asks storage about a target, for what no layout of this node knows: which series another member or an earlier process has stored last.
// They are those with the target's labels and a sample exactly at its last slot. Series that have lost these labels are not found.
import { errorText, minuteMs, reportIfBug, secondMs, sumOf } from '../base/index.ts';
import { type Labels, type Matcher, matchersFor, metricNameLabel } from '../model/index.ts';
import { sleep } from '../ports/index.ts';
import type { WorkPacer } from '../targets/discovery/index.ts';
import { type LayoutEntry, layoutEntries } from '../wasm/index.ts';
import { type ScrapePorts, seriesPerPage, type StoredPage, type StoredSample } from './contracts.ts';
import { StaleMarkers } from './markers.ts';
import type { ScrapeBatch } from './reading/batch.ts';
import { entryOfStored } from './reading/series-labels.ts';
import { type SearchResult, SharedSearch, type TargetSelection } from './shared-search.ts';
import { TargetSlots } from './sharing/slots.ts';
import type { ScrapeTarget } from './target.ts';

/** After this time, queries no longer show a series, so it needs no marker. */
export const lookBackMs = 5 * minuteMs;
const repeatMs = 5 * secondMs;
/** A restart of another member takes less. */
const patienceMs = minuteMs;

/** The series of a layout, and those that storage has at some times. A time of −∞ stands for none. */
interface ScrapedSeries {
  readonly layout?: Uint8Array;
  readonly timesMs?: readonly number[];
}

/** What a question is about. Until a target that has ended is marked, sums count it beside its successor, so that is urgent. */
type Queue = 'living' | 'ended';

interface FoundScrape {
  readonly timeMs: number;
  readonly seriesCount: number;
  /** Missing if they must be read by queries of their own. */
  readonly samples?: readonly StoredSample[];
}

type Ports = Pick<ScrapePorts, 'clock' | 'log' | 'storage'>;

export class StoredScrapes {
  /** The last time that series may have ended without a marker. `atMs` is monotonic. */
  lastFailure: { readonly atMs: number; readonly reason: string } | undefined;
  readonly #ports: Ports;
  readonly #pacer: WorkPacer;
  /** After a start, every target has a question. One at a time in each queue leaves the query workers to clients and rules. */
  readonly #lastTurns: Record<Queue, Promise<unknown>> = { living: Promise.resolve(), ended: Promise.resolve() };
  /** For each queue, job and kind of question, until it is answered. */
  readonly #latestSearches = new Map<
    string,
    { readonly search: SharedSearch; readonly result: Promise<SearchResult | undefined> }
  >();

  constructor(ports: Ports, pacer: WorkPacer) {
    this.#ports = ports;
    this.#pacer = pacer;
  }

  #noteFailure(reason: string): void {
    const atMs = this.#ports.clock.monotonicMs();
    if (atMs - (this.lastFailure?.atMs ?? -Infinity) > lookBackMs)
      this.#ports.log.warn('series-not-marked', { reason });
    this.lastFailure = { atMs, reason };
  }

  /** Repeats the question while its answer can matter. Resolves to undefined after that. */
  async #ask<Result>(queue: Queue, question: () => Promise<Result>): Promise<Result | undefined> {
    const { clock, log } = this.#ports;
    const startMs = clock.monotonicMs();
    const isLate = (): boolean => clock.monotonicMs() > startMs + lookBackMs;
    let reason = 'storage is too slow';
    while (!isLate()) {
      const turn = this.#lastTurns[queue].then(() => (isLate() ? undefined : question()));
      this.#lastTurns[queue] = turn.catch(reportIfBug);
      try {
        const result = await turn;
        if (result !== undefined) return result;
      } catch (error) {
        reportIfBug(error);
        reason = errorText(error);
        log.debug('scraped-series-not-read', { reason });
        if (clock.monotonicMs() > startMs + patienceMs) this.#noteFailure(reason);
        await sleep(clock, repeatMs);
      }
    }
    this.#noteFailure(reason);
    return undefined;
  }

  #samplesIn(page: StoredPage, subject: string): readonly StoredSample[] {
    if (!('error' in page)) return page;
    this.#noteFailure(`${subject}: ${page.error}`);
    return [];
  }

  async #select(target: ScrapeTarget, matchers: readonly Matcher[], fromMs: number, toMs: number) {
    return this.#samplesIn(
      await this.#ports.storage.select(target.tenant, matchers, fromMs, toMs),
      `job ${target.job.name}`,
    );
  }

  /** In one query with other targets of the job. Undefined if storage has not answered in time. */
  async #search(target: ScrapeTarget, selection: TargetSelection, queue: Queue): Promise<StoredPage | undefined> {
    const { tenant, job, intervalMs } = target;
    const key = JSON.stringify([queue, tenant, job.name, intervalMs, selection.labels.metricName]);
    let latest = this.#latestSearches.get(key);
    if (!latest?.search.join(selection)) {
      const search = new SharedSearch(selection, intervalMs);
      const question = () => search.run((...what) => this.#ports.storage.select(tenant, ...what));
      latest = { search, result: this.#ask(queue, question) };
      this.#latestSearches.set(key, latest);
    }
    const result = await latest.result;
    if (this.#latestSearches.get(key) === latest) this.#latestSearches.delete(key);
    return result?.(selection);
  }

  async #recentTimesOfUp(target: ScrapeTarget, toMs: number, queue: Queue): Promise<number[]> {
    const up = upOf(target);
    const fromMs = toMs - lookBackMs - 4 * target.intervalMs;
    const page = await this.#search(target, { labels: up, fromMs, toMs, seriesCount: 1 }, queue);
    const samples = this.#samplesIn(page ?? [], `job ${target.job.name}`);
    return samples.filter(({ labels }) => labels.equals(up)).map(({ timeMs }) => timeMs);
  }

  /** The time of the latest scrape that any member has stored. −∞ if there is none lately. */
  async lastTime(target: ScrapeTarget, toMs: number, queue: Queue = 'ended'): Promise<number> {
    return Math.max(...(await this.#recentTimesOfUp(target, toMs, queue)).filter(isTimeOf(target)));
  }

  /** Whether something else writes the series of this target too. */
  async hasOtherWriter(target: ScrapeTarget, fromMs: number, toMs: number): Promise<boolean> {
    const up = upOf(target);
    const isOwn = isTimeOf(target);
    const samples = await this.#select(target, matchersFor([up]), fromMs, toMs);
    return samples.some(({ labels, timeMs }) => labels.equals(up) && !isOwn(timeMs));
  }

  async countAt(target: ScrapeTarget, metric: string, slotMs: number): Promise<number> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const matchers = matchersFor([target.storedLabels.with(metricNameLabel, metric)]);
    return (await this.#select(target, matchers, timeMs, timeMs)).length;
  }

  /**
   * A stale marker at this slot for each series of the last scrape before it that the layout lacks. That scrape may be of a predecessor:
   * a target with the same labels that ended while this process did not run. `twins` mark their series themselves.
   * The caller has already compared the layout with the scrapes at `knownMs`.
   */
  async markersFor(
    target: ScrapeTarget,
    slotMs: number,
    { layout, timesMs: knownMs }: Required<ScrapedSeries>,
    twins: readonly ScrapeTarget[],
  ): Promise<ScrapeBatch | undefined> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const timesMs = await this.#recentTimesOfUp(target, timeMs - 1, 'living');
    const ownMs = Math.max(...timesMs.filter(isTimeOf(target)));
    const ofOthers = timesMs.filter((each) => each > ownMs && !twins.some((twin) => isTimeOf(twin)(each)));
    const predecessorMs = ownMs < timeMs - target.intervalMs ? Math.max(...ofOthers) : -Infinity;
    const unknownMs = [ownMs, predecessorMs].filter((each) => Number.isFinite(each) && !knownMs.includes(each));
    if (unknownMs.length === 0) return undefined;
    return this.markers(target, { timesMs: unknownMs }, { layout }, timeMs, 'living');
  }

  /** The same for the series of this slot that the next one lacks, if that is stored. */
  async markersAfter(target: ScrapeTarget, slotMs: number): Promise<ScrapeBatch | undefined> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const nextMs = timeMs + target.intervalMs;
    if ((await this.lastTime(target, nextMs, 'living')) < nextMs) return undefined;
    return this.markers(target, { timesMs: [timeMs] }, { timesMs: [nextMs] }, nextMs, 'living');
  }

  /** A stale marker at this time for each series of `ended` that is not `living`. Undefined if storage has not answered in time. */
  async markers(
    target: ScrapeTarget,
    ended: ScrapedSeries,
    living: ScrapedSeries,
    timeMs: number,
    queue: Queue = 'ended',
  ): Promise<ScrapeBatch | undefined> {
    const find = ({ timesMs = [] }: ScrapedSeries) =>
      Promise.all(timesMs.filter(Number.isFinite).map((each) => this.#findScrape(target, each, queue)));
    const [ofLiving, ofEnded] = await Promise.all([find(living), find(ended)]);
    if (!ofLiving.every((each) => each !== undefined) || !ofEnded.every((each) => each !== undefined)) return undefined;
    const make = async (): Promise<ScrapeBatch> => {
      const markers = new StaleMarkers(target.storedLabels, timeMs);
      for await (const entries of this.#entriesOf(target, living.layout, ofLiving))
        await this.#pacer.run(markers.spare(entries));
      for await (const entries of this.#entriesOf(target, ended.layout, ofEnded))
        await this.#pacer.run(markers.mark(entries));
      return markers.finish();
    };
    return [...ofLiving, ...ofEnded].every(({ samples }) => samples) ? make() : this.#ask(queue, make);
  }

  /** Undefined if storage has not answered in time. */
  async #findScrape(target: ScrapeTarget, timeMs: number, queue: Queue): Promise<FoundScrape | undefined> {
    const search = (labels: Labels, seriesCount: number) =>
      this.#search(target, { labels, fromMs: timeMs, toMs: timeMs, seriesCount }, queue);
    const labels = keptLabelsOf(target);
    const counts = await search(labels.with(metricNameLabel, 'scrape_samples_post_metric_relabeling'), 1);
    if (!counts) return undefined;
    const seriesCount = sumOf(this.#samplesIn(counts, `job ${target.job.name}`), ({ value }) =>
      value > 0 ? value : 0,
    );
    if (seriesCount > seriesPerPage) return { timeMs, seriesCount };
    const page = await search(labels, seriesCount);
    // The error may be due to another target, which was much larger a moment earlier.
    return page && ('error' in page ? { timeMs, seriesCount } : { timeMs, seriesCount, samples: page });
  }

  async *#entriesOf(
    target: ScrapeTarget,
    layout: Uint8Array | undefined,
    scrapes: readonly FoundScrape[],
  ): AsyncGenerator<Iterable<LayoutEntry>> {
    if (layout) yield layoutEntries(layout).filter(({ isLiving }) => isLiving);
    for (const { timeMs, seriesCount, samples } of scrapes) {
      const pages = samples
        ? [samples]
        : this.#ports.storage.read(target.tenant, keptLabelsOf(target), timeMs, seriesCount);
      for await (const page of pages)
        yield this.#samplesIn(page, `target ${target.labels}`)
          .values()
          .map(({ labels }) => entryOfStored(target, labels));
    }
  }
}

const upOf = ({ storedLabels }: ScrapeTarget): Labels => storedLabels.with(metricNameLabel, 'up');

/**
 * With `honor_labels`, series often have their own namespace or pod, as those of kube-state-metrics. If fewer labels also find another
 * target, that has the same slots, so its values win against the markers.
 */
function keptLabelsOf({ job, labels, storedLabels }: ScrapeTarget): Labels {
  if (!job.settings.honor_labels) return storedLabels;
  return storedLabels.filter((name) => name === 'job' || name === 'instance' || !labels.has(name));
}

function isTimeOf(target: ScrapeTarget): (timeMs: number) => boolean {
  const slots = new TargetSlots(target);
  return (timeMs) => slots.slotOf(timeMs) !== undefined;
}
