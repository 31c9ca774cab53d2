// The questions that both sides get, and how their results are judged. All are instant queries.
//
// A pair fills the gaps of one of its servers, so Timbala may have more than the foreign side, but never less. Times at which both have
// scraped on their own can only agree roughly, and are never called equal.
import { minuteMs } from '../base/index.ts';
import { type Labels, nameMatcher } from '../model/index.ts';
import { childrenOf, type Expression, parseExpression } from '../promql/parse/index.ts';
import { rangeText } from './extent.ts';
import type { Likeness, Period } from './findings.ts';
import { narrowed, type ComparedScope, targetOf } from './scope.ts';
import { type Interval, type ResultRow, type Side, Unanswered } from './side.ts';

export interface Difference {
  readonly what: string;
  readonly query?: string;
}

export interface Excuse {
  /** Continues "3 rules …". */
  readonly reason: string;
}

export interface Hour extends Interval {
  readonly period: Period;
}

type Values = ResultRow['values'];

const apartShare = 0.05;
/** Timbala then has nearly every scrape twice. No outage of one server explains that as well as two writers of one series do. */
const doubledShare = 1.8;
/** The lookback of a query, and the time for which a recorded series gives way after a gap. */
const aftermathMs = 20 * minuteMs;
/** The gaps of a recorded series when it changes its server, and changes back. */
const changeMs = 2.5 * minuteMs;
const arbitraryOperators = ['topk', 'bottomk', 'limitk', 'limit_ratio'];

const numberText = (value: number): string => value.toLocaleString('en', { maximumSignificantDigits: 12 });
const valuesText = (values: Values | undefined): string => values?.map(numberText).join(' and ') ?? 'nothing';

/** To nine digits, because the sides add in different orders. A sum that cancels out keeps only its rounding errors. */
function areClose(some: Values = [], others: Values = []): boolean {
  const isClose = (a: number, b = NaN): boolean =>
    Object.is(a, b) || (Number.isFinite(a - b) && Math.abs(a - b) <= Math.max(1e-9 * Math.abs(a), 1e-12));
  return some.length === others.length && some.every((value, at) => isClose(value, others[at]));
}

const byTarget = (rows: readonly ResultRow[]) =>
  new Map(rows.map(({ labels, values }) => [`${targetOf(labels)}`, values[0] ?? 0]));
const total = (values: Iterable<number>): number => Iterator.from(values).reduce((sum, value) => sum + value, 0);

export class Questions {
  readonly #foreign: Side;
  readonly #timbala: Side;
  readonly #scope: ComparedScope;
  readonly #foreignName: string;
  readonly #sameScrapes = new Map<string, boolean>();

  constructor(foreign: Side, timbala: Side, scope: ComparedScope, foreignName: string) {
    this.#foreign = foreign;
    this.#timbala = timbala;
    this.#scope = scope;
    this.#foreignName = foreignName;
  }

  #theirs(query: string, timeMs: number): Promise<ResultRow[]> {
    return this.#foreign.query(narrowed(query, this.#scope.foreign), timeMs);
  }

  #ours(query: string, timeMs: number): Promise<ResultRow[]> {
    return this.#timbala.query(narrowed(query, this.#scope.timbala), timeMs);
  }

  async #both(query: string, timeMs: number): Promise<[theirs: ResultRow[], ours: ResultRow[]]> {
    return [await this.#theirs(query, timeMs), await this.#ours(query, timeMs)];
  }

  #counts(theirs: number, ours: number, unit: string, query: string): Difference {
    return { what: `${numberText(theirs)} ${unit} in ${this.#foreignName}, ${numberText(ours)} in Timbala`, query };
  }

  /** Undefined if the foreign side has no target at the end of the interval. */
  async periodOf({ startMs, endMs }: Interval): Promise<Period | undefined> {
    for (const timeMs of [endMs, startMs]) {
      const [theirs, ours] = await this.#both('max by (job, instance) (timestamp(up))', timeMs);
      if (theirs.length === 0 && timeMs === endMs) return undefined;
      const ourTimes = byTarget(ours);
      const others = [...byTarget(theirs)].filter(
        ([target, time]) => !(Math.abs((ourTimes.get(target) ?? 0) - time) < 0.0005),
      );
      if (others.length > 0 && 2 * others.length >= theirs.length) return 'scraped apart';
    }
    return 'same samples';
  }

  /** False if one side has other scrapes in or shortly before the interval: a longer history, or a gap that the pair has filled. */
  async #haveSameScrapes({ startMs, endMs }: Interval): Promise<boolean> {
    const query = `sum(count_over_time(up[${rangeText({ startMs: startMs - aftermathMs, endMs })}]))`;
    const key = `${query} ${endMs}`;
    if (!this.#sameScrapes.has(key)) {
      const [theirs, ours] = (await this.#both(query, endMs)).map((rows) => rows[0]?.values[0]);
      this.#sameScrapes.set(key, ours === theirs);
    }
    return this.#sameScrapes.get(key) === true;
  }

  /** Looks for lost scrapes and doubled targets. */
  async day(day: Interval): Promise<Difference | undefined> {
    const selection = `count_over_time(up[${rangeText(day)}])`;
    const byTargets = async (operator: string) => {
      const [theirs, ours] = await this.#both(`${operator} by (job, instance) (${selection})`, day.endMs);
      return [byTarget(theirs), byTarget(ours)] as const;
    };
    const [theirs, ours] = await byTargets('sum');
    const [theirCount, ourCount] = [total(theirs.values()), total(ours.values())];
    if (ourCount < (1 - apartShare) * theirCount - ours.size)
      return this.#counts(theirCount, ourCount, 'scrapes', `sum(${selection})`);
    // Where a pair changes its server, each target may have a scrape less.
    const lacking = [...theirs].filter(([target, scrapesCount]) => (ours.get(target) ?? 0) < scrapesCount - 2);
    const [target, scrapesCount = 0] = lacking[0] ?? [];
    if (target !== undefined && (await this.periodOf(day)) === 'same samples') {
      const unit = `scrapes of ${target}${lacking.length > 1 ? ` (one of ${lacking.length} such targets)` : ''}`;
      return this.#counts(scrapesCount, ours.get(target) ?? 0, unit, `count_over_time(up${target}[${rangeText(day)}])`);
    }
    if (ourCount <= theirCount) return undefined;
    const [theirSeries, ourSeries] = await byTargets('count');
    const [expected, found] = [
      total(theirSeries.values()),
      total(theirSeries.keys().map((each) => ourSeries.get(each) ?? 0)),
    ];
    return found > (1 + apartShare) * expected
      ? this.#counts(expected, found, 'series of up', `count(${selection})`)
      : undefined;
  }

  /** The targets that were up on the foreign side throughout the hour, and are not up in Timbala at its end. */
  async lostTargets(hour: Interval): Promise<Labels[]> {
    const lengthMs = hour.endMs - hour.startMs;
    const [whole, most, last] = [1, 0.9, 0.2].map((share) => `${Math.ceil((share * lengthMs) / 1000)}s`);
    const theirs = await this.#theirs(`min_over_time(up[${whole}]) == 1 and up and up offset ${most}`, hour.endMs);
    const ours = byTarget(await this.#ours(`max_over_time(up[${last}]) == 1`, hour.endMs));
    return theirs.map(({ labels }) => targetOf(labels)).filter((target) => !ours.has(`${target}`));
  }

  /** Undefined if the foreign side has no sample of the metric in the hour. */
  async metric(name: string, hour: Hour): Promise<Likeness | Difference | undefined> {
    const range = `{${nameMatcher(name)}}[${rangeText(hour)}]`;
    const isSame = hour.period === 'same samples';
    const parts = {
      series: `count(count_over_time(${range}))`,
      samples: `sum(count_over_time(${range}))`,
      ...(isSame && { sum: `sum(sum_over_time(${range}))` }),
    };
    const query = Object.entries(parts)
      .map(([part, text]) => `label_replace(${text}, "part", "${part}", "", "")`)
      .join(' or ');
    const partsOf = (rows: ResultRow[]) => new Map(rows.map(({ labels, values }) => [labels.get('part'), values]));
    const theirs = partsOf(await this.#theirs(query, hour.endMs));
    if (theirs.size === 0) return undefined;
    const ours = partsOf(await this.#ours(query, hour.endMs));
    const countsOf = (part: string) => [theirs.get(part)?.[0] ?? 0, ours.get(part)?.[0] ?? 0] as const;
    const [[theirSeries, ourSeries], [theirSamples, ourSamples]] = [countsOf('series'), countsOf('samples')];
    const share = isSame ? 0 : apartShare;
    const hasMoreSeries = ourSeries > (1 + share) * theirSeries;
    const isDoubled = ourSamples > doubledShare * theirSamples + 2 * theirSeries;
    if ((hasMoreSeries || isDoubled) && (await this.#isDueToNaN(range, hour, theirSeries, share)))
      return 'with more data in Timbala';
    if (
      ourSeries < (1 - share) * theirSeries ||
      (hasMoreSeries && !(await this.#areOfPair(name, hour, theirSeries, ourSeries)))
    )
      return this.#counts(theirSeries, ourSeries, 'series', parts.series);
    const inSamples = this.#counts(theirSamples, ourSamples, 'samples', parts.samples);
    const mayBeRecorded = name.includes(':');
    // A change of server costs a scraped series one sample, and a recorded one those of 75 seconds.
    const lostShare = apartShare + (mayBeRecorded ? changeMs / (hour.endMs - hour.startMs) : 0);
    if (ourSamples < (1 - lostShare) * theirSamples - 2 * theirSeries) return inSamples;
    if (isDoubled && (await this.#isSteady(hour))) return inSamples;
    if (ourSamples > (1 + share) * theirSamples + (isSame ? 0 : theirSeries)) return 'with more data in Timbala';
    if (!isSame) return hasMoreSeries ? 'with more data in Timbala' : 'within 5 %';
    const difference =
      ourSamples < theirSamples ? inSamples : await this.#sums(range, hour, theirs.get('sum'), ours.get('sum'));
    if (!difference) return 'equal';
    // After a gap, a recorded series shows the pair's other server for a while.
    return mayBeRecorded && !(await this.#haveSameScrapes(hour)) ? 'not judged' : difference;
  }

  /** `theirs` and `ours` are the sums of all values in `range`. */
  async #sums(range: string, { endMs }: Hour, theirs?: Values, ours?: Values): Promise<Difference | undefined> {
    // One NaN, as in the quantiles of an idle summary, would hide the values of all other series.
    const isHidden = theirs?.length === 1 && !Number.isFinite(theirs[0]) && areClose(theirs, ours);
    const query = `sum(sum_over_time(${range})${isHidden ? ' > -Inf < +Inf' : ''})`;
    const [theirSum, ourSum] = isHidden
      ? (await this.#both(query, endMs)).map((rows) => rows[0]?.values)
      : [theirs, ours];
    const what = `the values add up to ${valuesText(theirSum)} in ${this.#foreignName}, and to ${valuesText(ourSum)} in Timbala`;
    return areClose(theirSum, ourSum) ? undefined : { what, query };
  }

  /** VictoriaMetrics ignores samples that are NaN. True if Timbala has such samples, and as many series with numbers as that side. */
  async #isDueToNaN(range: string, { endMs }: Hour, theirCount: number, share: number): Promise<boolean> {
    const sum = `sum(sum_over_time(${range}))`;
    const [counted] = await this.#ours(`count(max_over_time(${range}) >= -Inf) and ${sum} != ${sum}`, endMs);
    return Math.abs((counted?.values[0] ?? Infinity) - theirCount) <= share * theirCount;
  }

  /** True if the further series come from another server of a pair, such as those of its own `/metrics`. */
  async #areOfPair(name: string, hour: Hour, theirCount: number, ourCount: number): Promise<boolean> {
    if (ourCount >= doubledShare * theirCount) return false;
    const selection = `count_over_time({${nameMatcher(name)},__replica__=~".*"}[${rangeText(hour)}])`;
    const servers = await this.#ours(`count by (${this.#scope.serverNames.join()}) (${selection})`, hour.endMs);
    const isSame = hour.period === 'same samples';
    const isTheirs = ({ values: [seriesCount = 0] }: ResultRow): boolean =>
      Math.abs(seriesCount - theirCount) <= (isSame ? 0 : apartShare * theirCount);
    return servers.some(isTheirs) && (!isSame || servers.every(({ labels }) => labels.size > 0));
  }

  /** True if the foreign side has scraped throughout the hour. */
  async #isSteady(hour: Interval): Promise<boolean> {
    const tenth = `${Math.ceil((hour.endMs - hour.startMs) / 10_000)}s`;
    const query = `count_over_time(count(count_over_time(up[${tenth}]))[${rangeText(hour)}:${tenth}])`;
    return ((await this.#theirs(query, hour.endMs))[0]?.values[0] ?? 0) >= 9;
  }

  async rule(query: string, { period, endMs }: Hour): Promise<Likeness | Difference | Excuse> {
    const expression = parseExpression(query);
    const ours = await this.#ours(query, endMs).catch(ifRefused);
    if (ours instanceof Unanswered) {
      if ((await this.#theirs(query, endMs).catch(ifRefused)) instanceof Unanswered)
        return { reason: 'that fail on both sides' };
      return { what: `Timbala refuses this rule: ${ours.fields.what}`, query };
    }
    if (period !== 'same samples') return 'not judged';
    if (isArbitrary(expression)) return { reason: 'with topk or its kin, which choose freely among equal values' };
    const theirs = await this.#theirs(query, endMs);
    const difference = this.#results(query, theirs, ours);
    if (!difference) return theirs.length === 0 ? 'empty on both sides' : 'equal';
    if (await this.#haveSameScrapes({ startMs: endMs - reachMsOf(expression), endMs })) return difference;
    return { reason: `that look back to a time for which ${this.#foreignName} and Timbala have different scrapes` };
  }

  #results(query: string, theirs: readonly ResultRow[], ours: readonly ResultRow[]): Difference | undefined {
    if (theirs.length !== ours.length) return this.#counts(theirs.length, ours.length, 'results', query);
    const [theirValues, ourValues] = [this.#valuesByLabels(theirs), this.#valuesByLabels(ours)];
    const [labels, values] = theirValues.entries().find(([key, each]) => !areClose(each, ourValues.get(key))) ?? [];
    if (labels === undefined) return undefined;
    return {
      what: `${labels} is ${valuesText(values)} in ${this.#foreignName}, ${valuesText(ourValues.get(labels))} in Timbala`,
      query,
    };
  }

  #valuesByLabels(rows: readonly ResultRow[]): Map<string, number[]> {
    const groups = Map.groupBy(rows, ({ labels }) => `${labels.without(...this.#scope.ignoredNames)}`);
    return new Map(
      groups.entries().map(([key, group]) => [key, group.flatMap(({ values }) => values).sort((a, b) => a - b)]),
    );
  }
}

function ifRefused(error: unknown): Unanswered {
  if (error instanceof Unanswered && error.isRefusal) return error;
  throw error;
}

function isArbitrary(expression: Expression): boolean {
  const isOwn = expression.kind === 'aggregation' && arbitraryOperators.includes(expression.operator);
  return isOwn || childrenOf(expression).some(isArbitrary);
}

/** How far the ranges and offsets of an expression look back. */
function reachMsOf(expression: Expression): number {
  if (expression.kind === 'vector-selector') return Math.max(0, expression.offsetMs);
  if (expression.kind === 'matrix-selector') return expression.rangeMs + reachMsOf(expression.selector);
  const ownMs = expression.kind === 'subquery' ? expression.rangeMs + Math.max(0, expression.offsetMs) : 0;
  return ownMs + Math.max(0, ...childrenOf(expression).map(reachMsOf));
}
