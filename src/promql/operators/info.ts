// info(): adds the labels of info metrics with the same `instance` and `job` to series. If these labels change between steps, one input
// series becomes several output series. The constructor reads the info metrics. The input series are read on demand.
import { compareUtf8, Labels, type Matcher, metricNameLabel } from '../../model/index.ts';
import type { Grid } from '../plan/grid.ts';
import type { CallNode, InstantSelectorNode, PlanNode } from '../plan/plan-node.ts';
import { keepWhere } from './binary-combine.ts';
import type { BuildContext } from './build-context.ts';
import { executionError } from './errors.ts';
import { InfoTargets, type InfoTarget, type Tie } from './info-targets.ts';
import { InstantSelectorOperator } from './instant-selector.ts';
import { metadataLabels } from './label-subset.ts';
import { type OutputSeries, readForEffects, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { bracedLabels } from './errors.ts';
import { checking } from './work-meter.ts';

/** `node` must have the arguments that plan/info-selector.ts makes. */
export function buildInfo(node: CallNode, grid: Grid, context: BuildContext): VectorOperator {
  const [vector, infoSelector] = node.arguments as [PlanNode, PlanNode];
  // A selector with `@` is in a step-invariant node.
  const selector = (
    infoSelector.kind === 'step-invariant' ? infoSelector.expression : infoSelector
  ) as InstantSelectorNode;
  const input = context.buildVector(vector, grid, context);
  const selection = context.selectionOf(selector);
  context.evaluation.explanation?.note(selector.position, selection);
  const infos = new InstantSelectorOperator(selector, selection, grid, context.evaluation, 'float-timestamps');
  return new InfoOperator({ input, infos }, new AddedLabels(selector.matchers), grid.stepsCount, context.evaluation);
}

/** Chooses the labels that a series gets, by the matchers of the query. */
class AddedLabels {
  readonly #ofName: readonly Matcher[];
  /** Undefined: all labels of the info metrics. */
  readonly #wanted: ReadonlySet<string> | undefined;
  readonly #areNeeded: boolean;

  constructor(matchers: readonly Matcher[]) {
    const ofLabels = matchers.filter(({ name }) => name !== metricNameLabel);
    this.#ofName = matchers.filter(({ name }) => name === metricNameLabel);
    this.#wanted = ofLabels.length > 0 ? new Set(ofLabels.map(({ name }) => name)) : undefined;
    this.#areNeeded = ofLabels.some(({ matchesEmpty }) => !matchesEmpty);
  }

  /** True for an info metric itself, which gets no further labels. */
  isInfo({ metricName }: Labels): boolean {
    return this.#ofName.every((matcher) => matcher.matches(metricName));
  }

  /** Returns the labels of the result, undefined if the series has no result, or the text of an error. */
  addTo(labels: Labels, infos: readonly Labels[]): Labels | string | undefined {
    if (infos.length === 0) return this.#areNeeded ? undefined : labels;
    let result = labels;
    for (const info of infos) {
      const merged = this.#merged(result, info, labels);
      if (typeof merged === 'string') return merged;
      result = merged;
    }
    return result;
  }

  /** `own`: those of the `labels` that the series has itself. They win over an info metric, but two info metrics must agree. */
  #merged(labels: Labels, info: Labels, own: Labels): Labels | string {
    const known = labels.pairs;
    const pairs: string[] = [];
    let at = 0;
    for (let next = 0; next < info.pairs.length; next += 2) {
      const name = info.pairs[next] as string;
      const value = info.pairs[next + 1] as string;
      if (metadataLabels.includes(name) || this.#wanted?.has(name) === false) continue;
      for (; at < known.length && known[at] !== name && compareUtf8(known[at] as string, name) < 0; at += 2)
        pairs.push(known[at] as string, known[at + 1] as string);
      if (known[at] !== name) pairs.push(name, value);
      else if (known[at + 1] !== value && !own.has(name)) return `conflicting label: ${name}`;
    }
    return pairs.length === at ? labels : new Labels(pairs.concat(known.slice(at)));
  }
}

interface Result extends OutputSeries {
  readonly inputIndex: number;
  /** The steps with these labels: those at which the target is in a state that is marked by 1. Undefined: all steps. */
  readonly when: { readonly target: InfoTarget; readonly isMarked: Uint8Array } | undefined;
}

interface Failure {
  readonly step: number;
  readonly text: string;
}

class InfoOperator implements VectorOperator {
  readonly series: readonly Result[];
  readonly hasEffects: boolean;
  readonly #input: VectorOperator;
  readonly #infos: VectorOperator;
  readonly #added: AddedLabels;
  readonly #row: Row;
  #failure: Failure | undefined;

  /** `infos` returns the timestamps of samples in seconds. Their values are not needed. */
  constructor(
    { input, infos }: { input: VectorOperator; infos: VectorOperator },
    added: AddedLabels,
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    this.#input = input;
    this.#infos = infos;
    this.#added = added;
    this.#row = new Row(stepsCount);
    this.hasEffects = input.hasEffects;
    const targets = new InfoTargets(infos, stepsCount, evaluation);
    this.series = input.series.flatMap(checking(evaluation.control, (_, index) => this.#resultsOf(index, targets)));
    if (this.#failure) throw executionError(this.#failure.text);
    const needed = this.series.map(({ inputIndex }) => inputIndex);
    readForEffects(input, needed, this.#row);
  }

  read(index: number, row: Row): void {
    const { inputIndex, when } = this.series[index] as Result;
    this.#input.read(inputIndex, row);
    if (!when) return;
    const { target, isMarked } = when;
    const mask = new Uint8Array(row.stepsCount);
    for (const { first, end, state } of target.periods) if (isMarked[state] === 1) mask.fill(1, first, end);
    keepWhere(mask, row);
  }

  #resultsOf(inputIndex: number, targets: InfoTargets): Result[] {
    const series = this.#input.series[inputIndex] as OutputSeries;
    const isInfo = this.#added.isInfo(series.labels);
    const target = isInfo ? undefined : targets.of(series.labels);
    if (!target) {
      const isKept = isInfo || this.#added.addTo(series.labels, []) !== undefined;
      return isKept ? [{ dropsName: series.dropsName, labels: series.labels, inputIndex, when: undefined }] : [];
    }
    // Most targets have one state, whose result needs no key.
    const [only] = target.states;
    if (only && !only.tie && target.states.length === 1) {
      const labels = this.#added.addTo(series.labels, only.infos);
      if (labels instanceof Labels) return [{ dropsName: series.dropsName, labels, inputIndex, when: undefined }];
    }
    const statesByKey = new Map<string, { labels: Labels; states: number[] }>();
    const problems = new Map<number, string | Tie>();
    for (const [state, { infos, tie }] of target.states.entries()) {
      const labels = tie ?? this.#added.addTo(series.labels, infos);
      if (labels instanceof Labels) {
        const known = statesByKey.get(labels.key());
        if (known) known.states.push(state);
        else statesByKey.set(labels.key(), { labels, states: [state] });
      } else if (labels !== undefined) problems.set(state, labels);
    }
    if (problems.size > 0) this.#noteFirst(problems, target, inputIndex);
    return Array.from(statesByKey.values(), ({ labels, states }) => {
      const isMarked = new Uint8Array(target.states.length);
      for (const state of states) isMarked[state] = 1;
      const isAlways = states.length === target.states.length;
      return { dropsName: series.dropsName, labels, inputIndex, when: isAlways ? undefined : { target, isMarked } };
    });
  }

  /** Notes the error at the first step where the series has a value. Prometheus reports this one, because it evaluates step by step. */
  #noteFirst(problems: ReadonlyMap<number, string | Tie>, { periods }: InfoTarget, inputIndex: number): void {
    this.#input.read(inputIndex, this.#row);
    const stateAt = new Int32Array(this.#row.stepsCount);
    for (const { first, end, state } of periods) stateAt.fill(state, first, end);
    const step = stateAt.findIndex((state, at) => this.#row.has(at) && problems.has(state));
    if (step < 0 || (this.#failure && this.#failure.step <= step)) return;
    const problem = problems.get(stateAt[step] as number) as string | Tie;
    this.#failure = { step, text: typeof problem === 'string' ? problem : this.#tieText(problem, step) };
  }

  #tieText({ existing, added }: Tie, step: number): string {
    this.#infos.read(added, this.#row);
    const timeMs = Math.round(1000 * (this.#row.values[step] as number));
    const [first, second] = [existing, added].map(
      (index) => `${bracedLabels((this.#infos.series[index] as OutputSeries).labels)} @ ${timeMs}`,
    );
    return `found duplicate series for info metric: existing ${first}, new ${second}`;
  }
}
