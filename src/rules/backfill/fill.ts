// Gives a recording rule its history.
//
// A series gets no sample where it has one within the interval before. So a run can be repeated, and a history that a Prometheus has
// recorded at other seconds is not doubled. Neither is one that it has recorded with other labels, such as its external ones.
import type { BackfillPart, FailedSlots } from '../../api/index.ts';
import { Labels, metricNameLabel } from '../../model/index.ts';
import type { RuleSample } from '../contracts.ts';
import { endsOf } from '../results.ts';
import { agreementWith } from './agreement.ts';
import { type BackfillTask, EvaluatedPart, type GroupedRule } from './part.ts';
import { circleOf, selectorOf } from './sources.ts';

export type BackfillProgress = Pick<BackfillPart, 'samplesCount' | 'nextMs' | 'failures'>;

export interface FillOptions {
  /** All recording rules of the tenant. Those of a group are in their order. */
  readonly all: readonly GroupedRule[];
  /** What becomes of a result that a stored series with other labels has already. */
  readonly doubles: 'refuse' | 'skip';
}

/** Rules that read each other need a query and a write for each slot, so one part has fewer. */
const circleSlotsMax = 256;

/** Decides slot by slot what one rule lacks. */
class Filler {
  readonly part: EvaluatedPart;
  readonly failures: FailedSlots[] = [];
  readonly #options: FillOptions;
  #present = new Map<number, RuleSample[]>();
  #shown = new Map<number, RuleSample[]>();
  #before: readonly Labels[] | undefined;
  /** The keys of all series that the rule has given. */
  readonly #own = new Set<string>();

  private constructor(part: EvaluatedPart, options: FillOptions) {
    this.part = part;
    this.#options = options;
  }

  static async of(part: EvaluatedPart, options: FillOptions): Promise<Filler> {
    const { group, rule } = part.task;
    const filler = new Filler(part, options);
    filler.#present = await part.evaluate(`present_over_time(${selectorOf(rule)}[${group.intervalMs}ms])`);
    // A series that has ended without a stale marker is shown for some minutes more.
    filler.#shown = await part.evaluate(`timestamp(${selectorOf(rule)})`);
    for (const timeMs of part.slotsMs) filler.#noteOwn(part.resultsAt(timeMs));
    return filler;
  }

  #noteOwn(results: readonly RuleSample[] | Error): Labels[] {
    const all = results instanceof Error ? [] : results.map(({ labels }) => labels);
    for (const labels of all) this.#own.add(labels.key());
    return all;
  }

  /** To be called for each slot in turn, when the part has its results. */
  lackingAt(timeMs: number): RuleSample[] {
    const { group, rule } = this.part.task;
    const before = (this.#before ??= this.#noteOwn(this.part.resultsAt(timeMs - group.intervalMs)));
    const results = this.part.resultsAt(timeMs);
    if (results instanceof Error) return this.#fail(timeMs, results.message);
    this.#before = this.#noteOwn(results);
    const named = (found: readonly RuleSample[] = []): Labels[] =>
      found.map(({ labels }) => labels.with(metricNameLabel, rule.name));
    const present = named(this.#present.get(timeMs));
    const keys = new Set(present.map((labels) => labels.key()));
    const lacking = [...results, ...endsOf(before, results, timeMs)].filter(({ labels }) => !keys.has(labels.key()));
    const isReplacing = this.#options.doubles === 'skip';
    const foreign = [...present, ...named(isReplacing ? [] : this.#shown.get(timeMs))].filter((labels) =>
      this.#isForeign(labels),
    );
    const isDouble = agreementWith(foreign);
    const double = lacking.find(({ labels, isStale }) => !isStale && isDouble(labels));
    if (double && !isReplacing) throw this.#doubling(double, foreign);
    return double ? lacking.filter(({ labels }) => !isDouble(labels)) : lacking;
  }

  /** Of several rules with one name, each has series that the others lack. Then only external labels tell. */
  #isForeign(labels: Labels): boolean {
    const { group, rule } = this.part.task;
    if (this.#own.has(labels.key())) return false;
    if (this.#options.all.every((other) => other.rule === rule || other.rule.name !== rule.name)) return true;
    const without = labels.filter((name) => !group.externalLabels.has(name));
    return !without.equals(labels) && this.#own.has(without.key());
  }

  #doubling({ labels, timeMs }: RuleSample, foreign: readonly Labels[]): Error {
    const stored = foreign.find(agreementWith([labels])) ?? Labels.empty;
    const what = `at ${new Date(timeMs).toISOString()} the rule gives ${labels}, and ${stored} is stored, so sums would count both`;
    const remedy = 'To continue that series, give the rule its labels. To remove it, add --replace';
    return this.part.failed(`${what}; nothing more was stored. ${remedy}`);
  }

  /** A running rule would have written nothing, and gone on. */
  #fail(timeMs: number, reason: string): [] {
    const last =
      this.failures.at(-1)?.toMs === timeMs - this.part.task.group.intervalMs ? this.failures.pop() : undefined;
    const first = last ?? { rule: this.part.task.rule.name, fromMs: timeMs, slotsCount: 0, reason };
    this.failures.push({ ...first, toMs: timeMs, slotsCount: first.slotsCount + 1 });
    return [];
  }
}

const countOf = (samples: readonly RuleSample[]): number => samples.filter(({ isStale }) => !isStale).length;

/** Does a first part of the range. Throws the errors of an EvaluatedPart. */
export async function backfill(task: BackfillTask, options: FillOptions): Promise<BackfillProgress> {
  const circle = circleOf(task.rule, options.all);
  if (circle.length > 0) return fillCircle(task, circle, options);
  const part = await EvaluatedPart.of(task);
  const filler = await Filler.of(part, options);
  const samples = part.slotsMs.flatMap((timeMs) => filler.lackingAt(timeMs));
  await part.store(samples);
  return { samplesCount: countOf(samples), nextMs: part.nextMs, failures: filler.failures };
}

/** Each result is stored before the next rule is evaluated, in the order in which the running rules would have been. */
async function fillCircle(
  task: BackfillTask,
  circle: readonly GroupedRule[],
  options: FillOptions,
): Promise<BackfillProgress> {
  const lengthMs = circleSlotsMax * Math.min(...circle.map(({ group }) => group.intervalMs));
  const endMs = Math.min(task.endMs, task.startMs + lengthMs - 1);
  const fillers: Filler[] = [];
  for (const member of circle) fillers.push(await Filler.of(new EvaluatedPart({ ...task, ...member, endMs }), options));
  const turns = fillers.flatMap((filler) => filler.part.slotsMs.map((timeMs, slot) => ({ filler, timeMs, slot })));
  let samplesCount = 0;
  for (const { filler, timeMs, slot } of turns.sort((a, b) => a.timeMs - b.timeMs)) {
    const { part } = filler;
    await part.evaluateAt(slot === 0 ? [timeMs - part.task.group.intervalMs, timeMs] : [timeMs]);
    const samples = filler.lackingAt(timeMs);
    await part.store(samples);
    samplesCount += countOf(samples);
  }
  return {
    samplesCount,
    nextMs: Math.max(task.startMs, endMs + 1),
    failures: fillers.flatMap(({ failures }) => failures),
  };
}
