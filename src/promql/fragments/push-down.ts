// Sends aggregations to the nodes that hold the series, and joins their answers. Each round of answers has some consecutive steps. If
// anything is wrong with one answer, its round is dropped, and the engine reads samples for the steps that were asked for.
import { AssertionFailure, present, TimbalaError } from '../../base/index.ts';
import type { PlacedAnnotation } from '../annotations.ts';
import { buildVector } from '../operators/build.ts';
import type { BuildContext } from '../operators/build-context.ts';
import { evaluateScalar } from '../operators/build-scalar.ts';
import type { SourcedSeries, VectorOperator } from '../operators/operator.ts';
import type { Evaluation } from '../operators/evaluation.ts';
import { selectK } from '../operators/select-k.ts';
import type { Grid } from '../plan/grid.ts';
import { type AggregationNode, mapChildren, type PlanNode } from '../plan/plan-node.ts';
import type { Plan, TimedQuery } from '../plan/planner.ts';
import { CountedControl } from '../query-control.ts';
import type { FragmentAnswer, SampleSource, StepReach } from '../queryable.ts';
import { candidatesOf, demandUntied } from './candidates.ts';
import { decodeFragment, type Fragment } from './fragment-frame.ts';
import { encodeFragmentRequest } from './fragment-request.ts';
import { fromColumns } from './histogram-columns.ts';
import { HistogramSums, withHistograms } from './histogram-sums.ts';
import { columnsCount, mergePartials, PartialsOperator } from './partials.ts';
import { findPushable, type Pushable, stepsWithin } from './pushable.ts';
import { selectorBelow } from '../plan/selector-below.ts';
import { isFolding } from './sourced-input.ts';

/** The steps that other nodes have not evaluated, as an aggregation of their own. The engine evaluates them from samples. */
export interface RemainingPart extends Pushable {
  readonly firstStep: number;
}

/** Consecutive steps that other nodes have evaluated. */
interface AnsweredPart {
  readonly firstStep: number;
  readonly stepsCount: number;
  /** The result at the steps from `firstStep` on. */
  readonly operator: VectorOperator<SourcedSeries>;
  readonly annotations: readonly PlacedAnnotation[];
  readonly seriesLoadedCount: number;
  readonly hasHistograms: boolean;
}

export interface PushedAggregation {
  /** At least one. */
  readonly answered: readonly AnsweredPart[];
  readonly remaining: readonly RemainingPart[];
}

export type PushedAggregations = ReadonlyMap<AggregationNode, PushedAggregation>;

/**
 * The greatest number of aggregations of a query that are requested at a time, because nodes limit the requests that they answer at a time.
 */
const askedAtOnceMax = 4;

/** After failing for this many stretches in a row, an aggregation is no longer requested: the cause lasts, and each attempt costs time. */
const failuresMax = 2;

/** The requests of one query. */
export class PushDown {
  readonly #query: TimedQuery;
  readonly #plan: Plan;
  readonly #source: SampleSource;
  readonly #failuresCounts = new Map<AggregationNode, number>();

  constructor(query: TimedQuery, plan: Plan, source: SampleSource) {
    this.#query = query;
    this.#plan = plan;
    this.#source = source;
  }

  /** Asks for `steps`, which are all steps of the plan or a stretch of them. Throws only the errors of `control`. */
  async ask(steps: Grid, evaluation: Evaluation): Promise<PushedAggregations> {
    const pushed = new Map<AggregationNode, PushedAggregation>();
    // Fragments cannot delay the removal of names. Start timestamps may be on other nodes than their samples.
    const { delayedNameRemoval, usesStartTimestamps, lookbackDeltaMs } = evaluation;
    if (!this.#source.fragments || delayedNameRemoval || usesStartTimestamps) return pushed;
    const { root, grid } = this.#plan;
    const inPlan = new Map(
      findPushable(root, grid, lookbackDeltaMs).map(({ aggregation, reach }) => [aggregation, reach]),
    );
    // One iterator for all concurrent loops, so that each aggregation is requested once.
    const pushables = findPushable(root, steps, lookbackDeltaMs).values();
    const askNext = async (): Promise<void> => {
      for (const pushable of pushables) {
        const { aggregation } = pushable;
        const whole = inPlan.get(aggregation);
        const failuresCount = this.#failuresCounts.get(aggregation) ?? 0;
        if (!whole || failuresCount === failuresMax) continue;
        const answered = await this.#askInParts(whole, pushable, evaluation);
        if (answered) pushed.set(aggregation, answered);
        this.#failuresCounts.set(aggregation, answered ? 0 : failuresCount + 1);
      }
    };
    await Promise.all(Array.from({ length: askedAtOnceMax }, askNext));
    evaluation.control.check();
    return pushed;
  }

  /** Asks again for the steps that an answer lacks. Undefined if no step was answered. */
  async #askInParts(
    whole: StepReach,
    pushable: Pushable,
    evaluation: Evaluation,
  ): Promise<PushedAggregation | undefined> {
    const answered: AnsweredPart[] = [];
    const remaining: RemainingPart[] = [];
    const open: [first: number, end: number][] = [[0, pushable.grid.stepsCount]];
    for (const [first, end] of open) {
      if (first === end) continue;
      const steps = stepsOf(pushable, first, end);
      const part = await pushOne(this.#query, whole, steps, this.#source, evaluation);
      if (!part) {
        remaining.push(remainingPart(steps, first));
        continue;
      }
      const firstStep = first + part.firstStep;
      answered.push({ ...part, firstStep });
      open.push([first, firstStep], [firstStep + part.stepsCount, end]);
    }
    return answered.length > 0
      ? { answered, remaining: remaining.sort((a, b) => a.firstStep - b.firstStep) }
      : undefined;
  }
}

function stepsOf(pushable: Pushable, first: number, end: number): Pushable {
  const grid = pushable.grid.slice(first, end);
  return { ...pushable, grid, reach: { ...pushable.reach, startMs: grid.startMs, stepsCount: end - first } };
}

/**
 * `whole`: the steps of the aggregation in the whole query. The request names these, because other nodes compare them with their own plan.
 * The range of the read then limits it to the steps of `pushable`.
 */
async function pushOne(
  query: TimedQuery,
  whole: StepReach,
  pushable: Pushable,
  queryable: SampleSource,
  evaluation: Evaluation,
): Promise<AnsweredPart | undefined> {
  const { reach, aggregation, selector } = pushable;
  const { start, end } = aggregation.position;
  const { lookbackDeltaMs, control } = evaluation;
  const counted = new CountedControl(control);
  try {
    // The view of the series adds its scope.
    const encoded = encodeFragmentRequest({
      query,
      lookbackDeltaMs,
      positionStart: start,
      positionEnd: end,
      reach: whole,
      replicaLabels: [],
    });
    const answer = await queryable.fragments?.({ encoded, matchers: selector.matchers, reach }, counted);
    return answer && unite(whole, pushable, answer, { ...evaluation, control: counted });
  } catch (error) {
    // If the query itself is wrong, reading the samples gives the right error.
    if (!(error instanceof TimbalaError) || error.code === 'ASSERTION_FAILED') throw error;
    counted.giveBack();
    return undefined;
  }
}

function unite(
  whole: StepReach,
  pushable: Pushable,
  answer: FragmentAnswer,
  evaluation: Evaluation,
): AnsweredPart | undefined {
  const { aggregation, grid, reach } = pushable;
  const { first, end } = stepsWithin(reach, answer.fromMs, answer.toMs);
  if (first === end) return undefined;
  const firstStep = first + (reach.startMs - whole.startMs) / reach.stepMs;
  const expected = { firstStep, stepsCount: end - first, columnsCount: columnsCount(aggregation.operator) };
  const fragments = answer.frames.map((frame) => decodeFragment(frame, expected, evaluation.control));
  demandSameNames(fragments);
  const operator = uniteSeries(pushable, fragments, grid.slice(first, end), evaluation);
  for (const { samplesLoadedCount } of fragments) {
    evaluation.stats.samplesLoadedCount += samplesLoadedCount;
    evaluation.control.countRead?.(samplesLoadedCount);
  }
  return {
    firstStep: first,
    stepsCount: end - first,
    operator,
    annotations: fragments.flatMap(({ annotations }) => annotations),
    seriesLoadedCount: fragments.reduce((count, { seriesLoadedCount }) => count + seriesLoadedCount, 0),
    hasHistograms: fragments.some(({ histograms }) => histograms),
  };
}

function demandSameNames(fragments: readonly Fragment[]): void {
  const taken = new Set(
    fragments.filter(({ seriesLoadedCount }) => seriesLoadedCount > 0).map(({ namesTaken }) => namesTaken),
  );
  if (taken.size > 1) {
    throw new TimbalaError('PARTIAL_INEXACT', 'series of several metrics may be equal without their names');
  }
}

function uniteSeries(
  { aggregation }: Pushable,
  fragments: readonly Fragment[],
  grid: Grid,
  evaluation: Evaluation,
): VectorOperator<SourcedSeries> {
  const { operator } = aggregation;
  const { control } = evaluation;
  const partials = fragments.map(({ series }) => series);
  const histograms = fragments.flatMap((fragment) => fragment.histograms ?? []);
  if (histograms.length > 0 && (operator === 'sum' || operator === 'avg')) {
    const sums = new HistogramSums(control);
    for (const each of histograms) {
      control.check();
      sums.add(fromColumns(each));
    }
    return withHistograms(operator, partials, sums.groups(), control);
  }
  if (isFolding(operator)) return new PartialsOperator(operator, mergePartials(operator, partials, control));
  const candidates = candidatesOf(partials, control);
  const limits = evaluateScalar(present(aggregation.parameter, 'parameter'), grid, withoutSeries(evaluation));
  demandUntied(aggregation, candidates, limits, control);
  return selectK({ ...aggregation, operator }, candidates, limits, evaluation);
}

/** A context for scalars that need no series. The parameters of such aggregations are always of this kind. */
function withoutSeries(evaluation: Evaluation): BuildContext {
  return {
    text: '',
    evaluation,
    pushed: new Map(),
    buildVector,
    selectionOf: () => {
      throw new AssertionFailure('a parameter that asks series is not pushed down');
    },
  };
}

/** Copies the nodes of the plan, because each part selects another time range. */
function remainingPart(pushable: Pushable, firstStep: number): RemainingPart {
  const aggregation = copyOf(pushable.aggregation);
  const selector = present(selectorBelow(aggregation.expression), 'the selector of a copy');
  return { ...pushable, aggregation, selector, firstStep };
}

function copyOf<Node extends PlanNode>(node: Node): Node {
  return { ...(mapChildren(node, copyOf) as Node) };
}
