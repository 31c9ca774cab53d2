// Shows queries one series for all servers that scrape the same target. The series of the servers differ in replica labels, which the
// result does not have. A selector that names such a label gets the series of each server.
//
// Which samples count depends on their neighbours, so copies are selected for a wider range than the query asks for. Five minutes more are
// enough for most. Series that are scraped less often are selected again, for a range that holds their neighbours.
import { hourMs, kib } from '../../base/index.ts';
import { type Labels, Matcher, RollupUniter } from '../../model/index.ts';
import type { Hints } from '../known-selectors.ts';
import { sampleBytes } from '../operators/loaded-series.ts';
import type {
  LabelRequest,
  Queryable,
  QueryControl,
  SelectedSeries,
  Selection,
  SelectRequest,
  TimeRange,
} from '../queryable.ts';
import { readPairedRollups } from './paired-rollups.ts';
import type { ReplicaLabels } from './replica-labels.ts';
import { intervalMaxMs, neighbourMs } from './shown-samples.ts';
import { clipped, CopiesReader, widened } from './unite-copies.ts';

/** The further ranges that are tried. The first spares a day of samples if a frequent scrape has only paused. */
const furtherReachesMs = [hourMs, intervalMaxMs];
const patternLengthMax = 64 * kib;

/** One series and its copies, which a wider selection may replace. */
interface Pair {
  readonly labels: Labels;
  copies: readonly SelectedSeries[];
  selected: TimeRange;
}

interface RequestedPairs {
  readonly request: SelectRequest;
  readonly pairs: readonly Pair[];
}

export class PairedQueryable implements Queryable {
  readonly #inner: Queryable;
  readonly #replica: ReplicaLabels;
  readonly #known: Pick<Hints<true>, 'get' | 'set'>;

  /** `inner` must have one series for each server, with all its kinds: a stale marker ends histograms too. */
  constructor(inner: Queryable, replica: ReplicaLabels, known: Pick<Hints<true>, 'get' | 'set'>) {
    this.#inner = inner;
    this.#replica = replica;
    this.#known = known;
  }

  async select(requests: readonly SelectRequest[], control: QueryControl): Promise<Selection[]> {
    const mayUnite = requests.map(({ matchers }) => !this.#replica.areNamedBy(matchers));
    let isWide = requests.map(
      ({ matchers }, index) => mayUnite[index] === true && this.#known.get(matchers.join()) === true,
    );
    const isCopy = ({ labels }: SelectedSeries): boolean => this.#replica.areOn(labels);
    for (;;) {
      const asked = requests.map((request, index) => (isWide[index] ? widened(request, neighbourMs) : request));
      const selections = await this.#inner.select(asked, control);
      const hasPairs = selections.map(({ series }, index) => mayUnite[index] === true && series.some(isCopy));
      if (hasPairs.every((has, index) => !has || isWide[index])) {
        return isWide.includes(true) ? this.#unite(requests, selections, isWide, control) : selections;
      }
      for (const [index, { matchers }] of requests.entries())
        if (hasPairs[index]) this.#known.set(matchers.join(), true);
      isWide = isWide.map((is, index) => is || hasPairs[index] === true);
    }
  }

  async #unite(
    requests: readonly SelectRequest[],
    selections: readonly Selection[],
    isWide: readonly boolean[],
    control: QueryControl,
  ): Promise<Selection[]> {
    const reader = new CopiesReader((additional) => control.addBytes(sampleBytes * additional));
    const all = requests.map((request, index) => {
      const groups = isWide[index] ? this.#replica.group((selections[index] as Selection).series) : [];
      const selected = widened(request, neighbourMs);
      return { request, pairs: groups.map(({ labels, copies }): Pair => ({ labels, copies, selected })) };
    });
    await this.#selectNeighbours(all, reader, control);
    const uniter = new RollupUniter();
    return all.map(({ request, pairs }, index) =>
      isWide[index]
        ? { series: pairs.map((pair) => united(pair, request, reader, uniter)) }
        : (selections[index] as Selection),
    );
  }

  /** Replaces the copies of the pairs whose scrape interval is not known yet. */
  async #selectNeighbours(all: readonly RequestedPairs[], reader: CopiesReader, control: QueryControl): Promise<void> {
    let lacking = all;
    let reachMs = neighbourMs;
    const needsMore = ({ copies }: Pair, range: TimeRange): boolean => {
      control.check();
      // All samples of a series without replica labels count.
      return copies.some((copy) => this.#replica.areOn(copy.labels)) && reader.needsMore(copies, range, reachMs);
    };
    for (const furtherMs of furtherReachesMs) {
      lacking = lacking
        .map(({ request, pairs }) => ({ request, pairs: pairs.filter((pair) => needsMore(pair, request)) }))
        .filter(({ pairs }) => pairs.length > 0);
      if (lacking.length === 0) return;
      reachMs = furtherMs;
      const asked = lacking.map(({ request, pairs }) => ({
        ...widened(request, furtherMs),
        matchers: [...request.matchers, ...matchersFor(pairs.map(({ labels }) => labels))],
      }));
      for (const [index, { series }] of (await this.#inner.select(asked, control)).entries()) {
        const found = new Map(this.#replica.group(series).map(({ labels, copies }) => [labels.key(), copies]));
        for (const pair of (lacking[index] as RequestedPairs).pairs) {
          pair.copies = found.get(pair.labels.key()) ?? [];
          pair.selected = asked[index] as TimeRange;
        }
      }
    }
  }

  #isNamed({ selectors }: LabelRequest): boolean {
    return selectors.some((matchers) => this.#replica.areNamedBy(matchers));
  }

  async series(request: LabelRequest, control: QueryControl): Promise<Labels[]> {
    const found = await this.#inner.series(request, control);
    if (this.#isNamed(request) || !found.some((labels) => this.#replica.areOn(labels))) return found;
    const { limit = Infinity } = request;
    const shown = this.#replica.group(found.map((labels) => ({ labels }))).map(({ labels }) => labels);
    // The limit counted copies: there may be more series.
    if (shown.length >= limit || found.length < limit) return shown;
    return this.series({ ...request, limit: undefined }, control);
  }

  async labelNames(request: LabelRequest, control: QueryControl): Promise<string[]> {
    const hidden = this.#isNamed(request) ? [] : this.#replica.names;
    const limit = request.limit === undefined ? undefined : request.limit + hidden.length;
    const names = await this.#inner.labelNames({ ...request, limit }, control);
    return names.filter((name) => !hidden.includes(name));
  }

  labelValues(name: string, request: LabelRequest, control: QueryControl): Promise<string[]> {
    return this.#inner.labelValues(name, request, control);
  }
}

/** Matchers that hold for all these series, and for few others. */
export function matchersFor(series: readonly Labels[]): Matcher[] {
  return (series[0]?.entries() ?? []).flatMap(([name, value]) => {
    const values = new Set(series.map((labels) => labels.get(name)));
    if (values.size === 1) return new Matcher(name, '=', value);
    const pattern = Array.from(values, (each) => each.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&')).join('|');
    return pattern.length > patternLengthMax ? [] : new Matcher(name, '=~', pattern);
  });
}

function united(pair: Pair, asked: TimeRange, reader: CopiesReader, uniter: RollupUniter): SelectedSeries {
  const { labels, copies } = pair;
  return {
    labels,
    mayHaveHistograms: copies.some(({ mayHaveHistograms }) => mayHaveHistograms),
    read: (into, range = asked) => reader.read(pair, clipped(range, asked), into),
    readRollups: (into, field) => readPairedRollups(pair, asked, field, uniter, into),
    starts: copies.some(({ starts }) => starts)
      ? { read: (into, range = asked) => reader.readStarts(pair, clipped(range, asked), into) }
      : undefined,
  };
}
