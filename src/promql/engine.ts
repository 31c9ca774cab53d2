// The PromQL engine: text → typed tree → plan → operators → result. It has no state between queries, so one engine can run many at a time.
// It waits for the storage only once, in `Queryable.select`. The evaluation after that is synchronous, and checks `QueryControl` at every
// series.
import { hourMs, minuteMs, present } from '../base/index.ts';
import { Annotations, type ToldAnnotations } from './annotations.ts';
import type { ExplainedQuery } from './explanation.ts';
import { samplesPerHistogram } from './histograms/index.ts';
import { buildVector } from './operators/build.ts';
import type { BuildContext } from './operators/build-context.ts';
import { buildRange } from './operators/build-range.ts';
import { evaluateScalar } from './operators/build-scalar.ts';
import { pushDown } from './fragments/push-down.ts';
import { stitch } from './fragments/stitch.ts';
import { newEvaluation } from './operators/operator.ts';
import { removeMarkedNames } from './operators/series-naming.ts';
import { formatPosition } from './parse/index.ts';
import { Grid, subqueryGrid } from './plan/grid.ts';
import { isRange, type PlanNode, planType, type RangeNode } from './plan/plan-node.ts';
import { type Plan, planQuery, type TimedQuery } from './plan/planner.ts';
import { collectSelectors } from './plan/selectors.ts';
import { cutInto, stretchesOf, stretchMsUsual } from './plan/stretches.ts';
import { CountedControl } from './query-control.ts';
import type { QueryControl, Queryable, SampleSource, SelectedSeries, TimeRange } from './queryable.ts';
import type { MatrixSeries, QueryResult, QueryStats, QueryValue } from './result.ts';
import {
  collectGridMatrix,
  collectRangeMatrix,
  collectVector,
  countReturned,
  StretchedMatrix,
} from './result-collector.ts';

export interface EngineOptions {
  /** How far an instant vector looks back for a sample; default 5 minutes. */
  readonly lookbackDeltaMs?: number;
  /** The step of subqueries that name none (`[1h:]`); Prometheus's evaluation interval, default 1 minute. */
  readonly subqueryStepMs?: number;
  /** Prometheus's feature flag promql-delayed-name-removal; off by default there and here. */
  readonly delayedNameRemoval?: boolean;
  /** The engine evaluates a long range in stretches of about this length (plan/stretches.ts). */
  readonly stretchMs?: number;
  /** Other threads help with a range query that reads at least this much: the sum of the time ranges of all its series, ms. */
  readonly sharedFromMs?: number;
}

/** Some ten milliseconds of work. */
const sharedFromMsUsual = 1000 * hourMs;

export interface InstantQuery {
  readonly text: string;
  readonly timeMs: number;
  /** Above 0; undefined: the engine's own. */
  readonly lookbackDeltaMs?: number | undefined;
  /** True: `rate`, `irate`, `increase`, `resets` and `start_timestamp` use the start timestamps of counters. */
  readonly usesStartTimestamps?: boolean | undefined;
  /** A monotonic clock, ms. If it is given, the result explains what each part of the query did, and how long it took. */
  readonly explainWith?: (() => number) | undefined;
}

export interface RangeQuery {
  readonly text: string;
  readonly startMs: number;
  /** Inclusive. */
  readonly endMs: number;
  readonly stepMs: number;
  readonly lookbackDeltaMs?: number | undefined;
  /** As of InstantQuery. */
  readonly usesStartTimestamps?: boolean | undefined;
  /** As of InstantQuery. */
  readonly explainWith?: (() => number) | undefined;
}

/** Some steps of a range query, evaluated. */
export interface EvaluatedSteps {
  readonly series: readonly MatrixSeries[];
  readonly annotations: ToldAnnotations;
  readonly samplesLoadedCount: number;
}

/** Other threads, which can evaluate steps of a range query while this thread evaluates the rest. */
export interface Others {
  /** The number of idle threads. */
  countIdle(): Promise<number>;
  /** Calls `evaluateSteps` of the engine in another thread. Undefined: the thread did not evaluate the steps. Never rejects. */
  evaluateSteps(steps: TimeRange): Promise<EvaluatedSteps | undefined>;
}

/** The result of an evaluation, before its annotations become text. */
interface Evaluated<Value> {
  readonly value: Value;
  readonly annotations: Annotations;
  readonly stats: QueryStats;
  readonly explained: ExplainedQuery | undefined;
}

export class PromqlEngine {
  readonly #lookbackDeltaMs: number;
  readonly #subqueryStepMs: number;
  readonly #delayedNameRemoval: boolean;
  readonly #stretchMs: number;
  readonly #sharedFromMs: number;

  constructor(options: EngineOptions = {}) {
    this.#lookbackDeltaMs = options.lookbackDeltaMs ?? 5 * minuteMs;
    this.#subqueryStepMs = options.subqueryStepMs ?? minuteMs;
    this.#delayedNameRemoval = options.delayedNameRemoval ?? false;
    this.#stretchMs = options.stretchMs ?? stretchMsUsual;
    this.#sharedFromMs = options.sharedFromMs ?? sharedFromMsUsual;
  }

  /**
   * Answers at one time. Throws PROMQL_PARSE and PROMQL_INVALID (bad_data), PROMQL_NOT_SUPPORTED and PROMQL_EXECUTION (execution),
   * and what `control` and the storage throw; the message after the code and colon is Prometheus's.
   */
  async instantQuery(query: InstantQuery, queryable: Queryable, control: QueryControl): Promise<QueryResult> {
    const { text, timeMs } = query;
    const timed = { text, startMs: timeMs, endMs: timeMs, stepMs: 0, subqueryStepMs: this.#subqueryStepMs };
    const planned = planQuery(timed);
    return toResult(
      text,
      await this.#execute(query, timed, planned, queryable, control, (context) =>
        instantValue(planned, timeMs, context),
      ),
    );
  }

  /** Evaluates at startMs, startMs + stepMs, … up to endMs. `others` may evaluate a part of the steps. Errors as in `instantQuery`. */
  async rangeQuery(
    query: RangeQuery,
    queryable: Queryable,
    control: QueryControl,
    others?: Others,
  ): Promise<QueryResult> {
    const timed = this.#timed(query);
    const planned = planQuery(timed);
    const evaluate = async (context: BuildContext, readMs: number): Promise<QueryValue> => {
      // An explanation, and the answers of other nodes, are about the whole range, so it is not cut into stretches.
      const isWhole = context.evaluation.explanation !== undefined || context.pushed.size > 0;
      if (isWhole) return { kind: 'matrix', series: seriesOver(planned.root, [planned.grid], context) };
      const isShared = others !== undefined && readMs >= this.#sharedFromMs;
      const series = isShared
        ? await this.#shareSteps(planned, context, others)
        : this.#inStretches(planned.root, planned.grid, context);
      return { kind: 'matrix', series };
    };
    return toResult(query.text, await this.#execute(query, timed, planned, queryable, control, evaluate));
  }

  /** Evaluates the steps of a range query from the first to the last time of `steps`, for a thread that evaluates the others. */
  async evaluateSteps(
    query: RangeQuery,
    steps: TimeRange,
    queryable: Queryable,
    control: QueryControl,
  ): Promise<EvaluatedSteps> {
    const timed = this.#timed(query);
    const plan = { root: planQuery(timed).root, grid: new Grid(steps.startMs, steps.endMs, query.stepMs) };
    // Without `fragments`: other nodes would evaluate all steps of the query.
    const samples = { select: queryable.select.bind(queryable) };
    const { value, annotations, stats } = await this.#execute(query, timed, plan, samples, control, (context) =>
      this.#inStretches(plan.root, plan.grid, context),
    );
    return { series: value, annotations: annotations.told(), samplesLoadedCount: stats.samplesLoadedCount };
  }

  #timed({ text, startMs, endMs, stepMs }: RangeQuery): TimedQuery {
    return { text, startMs, endMs, stepMs, subqueryStepMs: this.#subqueryStepMs };
  }

  #inStretches(root: PlanNode, grid: Grid, context: BuildContext): MatrixSeries[] {
    const { lookbackDeltaMs } = context.evaluation;
    return seriesOver(root, stretchesOf(root, grid, { lookbackDeltaMs, stretchMs: this.#stretchMs }), context);
  }

  /** This thread keeps the newest steps. In a cluster, it has compared their samples with those of other nodes already. */
  async #shareSteps({ root, grid }: Plan, context: BuildContext, others: Others): Promise<MatrixSeries[]> {
    const { evaluation } = context;
    const shares = cutInto(1 + (await others.countIdle()), root, grid, evaluation.lookbackDeltaMs);
    if (shares.length === 1) return this.#inStretches(root, grid, context);
    const newest = present(shares.pop(), 'share');
    const asked = shares.map(({ startMs, lastMs }) => others.evaluateSteps({ startMs, endMs: lastMs }));
    // Errors and annotations of these steps come after those of earlier ones.
    const annotations = new Annotations();
    const evaluateOwn = async (): Promise<MatrixSeries[]> =>
      this.#inStretches(root, newest, { ...context, evaluation: { ...evaluation, annotations } });
    const [own] = await Promise.allSettled([evaluateOwn()]);
    const matrix = new StretchedMatrix(grid);
    for (const [index, share] of shares.entries()) {
      const answer = await asked[index];
      if (answer) {
        evaluation.annotations.add(answer.annotations);
        evaluation.stats.samplesLoadedCount += answer.samplesLoadedCount;
        for (const { values, histograms } of answer.series) {
          countReturned(values.length + (histograms?.length ?? 0), evaluation);
        }
        matrix.add(answer.series);
      } else {
        evaluation.annotations.restart();
        matrix.add(this.#inStretches(root, share, context));
      }
    }
    if (own.status === 'rejected') throw own.reason;
    evaluation.annotations.add(annotations.told());
    matrix.add(own.value);
    return matrix.join();
  }

  /** `evaluate` also gets the amount to read: the sum of the time ranges of all series, ms. Histograms count more. */
  async #execute<Value>(
    { lookbackDeltaMs = this.#lookbackDeltaMs, usesStartTimestamps = false, explainWith }: InstantQuery | RangeQuery,
    query: TimedQuery,
    plan: Plan,
    queryable: SampleSource,
    control: QueryControl,
    evaluate: (context: BuildContext, readMs: number) => Value | Promise<Value>,
  ): Promise<Evaluated<Value>> {
    const { text } = query;
    const delayedNameRemoval = this.#delayedNameRemoval;
    const explain = explainWith && { text, nowMs: explainWith };
    const evaluation = newEvaluation({ lookbackDeltaMs, delayedNameRemoval, usesStartTimestamps, control }, explain);
    const { annotations, stats, explanation } = evaluation;
    const beganMs = explainWith?.() ?? 0;
    const pushed = await pushDown(query, plan, queryable, evaluation);
    const remaining = new Map(Array.from(pushed, ([node, { remaining: parts }]) => [node, parts]));
    const { requests, indexOf } = collectSelectors(plan.root, plan.grid, lookbackDeltaMs, remaining);
    const asked = usesStartTimestamps ? requests.map((request) => ({ ...request, withStarts: true })) : requests;
    const selections = asked.length > 0 ? await queryable.select(asked, control) : [];
    for (const index of indexOf.values()) stats.seriesLoadedCount += selections[index]?.series.length ?? 0;
    const selectionOf: BuildContext['selectionOf'] = (node) =>
      present(selections[present(indexOf.get(node), 'request')], 'selection');
    const selectMs = (explainWith?.() ?? 0) - beganMs;
    const stitched: BuildContext['pushed'] = new Map(
      Array.from(pushed, ([node, aggregation]) => [node, (context) => stitch(aggregation, context)]),
    );
    const readMs = requests.reduce(
      (total, { startMs, endMs }, index) => total + (endMs - startMs) * weightOf(selections[index]?.series ?? []),
      0,
    );
    const mayHaveHistograms = selections.some(({ series }) => series.some((each) => each.mayHaveHistograms));
    const known = { ...evaluation, mayHaveHistograms };
    const value = await evaluate({ text, evaluation: known, pushed: stitched, selectionOf, buildVector }, readMs);
    return { value, annotations, stats, explained: explanation?.explained(selectMs) };
  }
}

/** The number of series of floats that take as long to evaluate. */
function weightOf(series: readonly SelectedSeries[]): number {
  return series.reduce((sum, { mayHaveHistograms }) => sum + (mayHaveHistograms ? samplesPerHistogram : 1), 0);
}

function toResult(text: string, { value, annotations, stats, explained }: Evaluated<QueryValue>): QueryResult {
  const position = (offset: number): string => formatPosition(text, offset);
  return { value, warnings: annotations.warnings(position), infos: annotations.infos(position), stats, explained };
}

function instantValue({ root, grid }: Plan, timeMs: number, context: BuildContext): QueryValue {
  if (root.kind === 'string') return { kind: 'string', timeMs, value: root.value };
  if (isRange(root)) return { kind: 'matrix', series: rangeVector(root, grid, context) };
  if (planType(root) === 'scalar') {
    const value = evaluateScalar(root, grid, context)[0] ?? NaN;
    return { kind: 'scalar', timeMs, value };
  }
  const operator = removeMarkedNames(buildVector(root, grid, context), grid.stepsCount);
  return collectVector(operator, timeMs, context.evaluation);
}

/** The samples of `x[5m]`; of a subquery, the steps of its inner expression. */
function rangeVector(node: RangeNode, grid: Grid, context: BuildContext): MatrixSeries[] {
  if (node.kind === 'range-selector') {
    return collectRangeMatrix(buildRange(node, grid, context), node, grid, context.evaluation);
  }
  const inner = subqueryGrid(grid, node);
  const operator = removeMarkedNames(buildVector(node.expression, inner, context), inner.stepsCount);
  return collectGridMatrix(operator, inner, context.evaluation);
}

/** The series over all steps of the stretches, which follow each other. */
function seriesOver(root: PlanNode, stretches: readonly Grid[], context: BuildContext): MatrixSeries[] {
  const { evaluation } = context;
  const vector = asVector(root);
  const over = (steps: Grid, within: BuildContext): MatrixSeries[] => {
    const named = removeMarkedNames(buildVector(vector, steps, within), steps.stepsCount);
    return collectGridMatrix(named, steps, evaluation);
  };
  const [first] = stretches as [Grid];
  if (stretches.length === 1) return over(first, context);
  const matrix = new StretchedMatrix(new Grid(first.startMs, (stretches.at(-1) as Grid).lastMs, first.stepMs));
  for (const stretch of stretches) {
    evaluation.annotations.restart();
    const control = new CountedControl(evaluation.control);
    matrix.add(over(stretch, { ...context, evaluation: { ...evaluation, control } }));
    control.giveBack();
  }
  return matrix.join();
}

/** The result of a scalar over many steps is a series without labels. */
function asVector(root: PlanNode): PlanNode {
  if (planType(root) !== 'scalar') return root;
  return { kind: 'call', function: 'vector', arguments: [root], position: root.position };
}
