// Arithmetic and comparison between two vectors. The signature of a series is the set of labels that must match. If a signature has only
// one series on the "one" side, and all results have different labels, a result is computed when it is read. Other signatures are allowed
// as long as no two of their series have a value at the same step. Such groups are evaluated in the constructor, with Prometheus's errors.
import type { Labels } from '../../model/index.ts';
import type { VectorMatching } from '../parse/ast.ts';
import type { BinaryNode } from '../plan/plan-node.ts';
import { type Combine, combiner } from './binary-combine.ts';
import { isComparison, isTrim } from '../functions/binary-kernels.ts';
import { executionError } from './errors.ts';
import { addPresence } from './histogram-steps.ts';
import { type MatchGroup, matchedLabels, matchGroups } from './matching-signature.ts';
import { type OutputSeries, readForEffects, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { metadataLabels } from './label-subset.ts';
import { CountedControl } from '../query-control.ts';
import { pack, type PackedRow, pointRunsOf, unpack } from './packed-row.ts';
import { differenceOf, forEachRun, intersectionOf, type StepRuns, runsBytes, runsOf, unionOf } from './runs.ts';
import { checking, WorkMeter } from './work-meter.ts';

/** The two series of a result, or its finished row if its group was evaluated in the constructor. */
interface Result {
  readonly manyIndex: number;
  readonly oneIndex: number;
  readonly row: PackedRow | undefined;
}

/** The sides by role. The results have the labels of "many". At each step, "one" has at most one series with a value for each signature. */
interface Sides {
  readonly many: VectorOperator;
  readonly one: VectorOperator;
  readonly oneIsLeft: boolean;
}

export class VectorMatchingOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly #results: readonly Result[];
  readonly #sides: Sides;
  readonly #combine: Combine;
  readonly #oneRow: Row;
  /** The series that `#oneRow` has; -1 before the first result is read. */
  #oneIndex = -1;
  /** Rows of "one" series that several results need, by index. Each is read once and kept. Undefined: not read yet. */
  readonly #sharedRows: Map<number, PackedRow | undefined>;
  readonly #evaluation: Evaluation;

  constructor(
    node: BinaryNode & { matching: VectorMatching },
    operands: { left: VectorOperator; right: VectorOperator },
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    const oneIsLeft = node.matching.cardinality === 'one-to-many';
    this.#sides = {
      many: oneIsLeft ? operands.right : operands.left,
      one: oneIsLeft ? operands.left : operands.right,
      oneIsLeft,
    };
    this.#combine = combiner(node, stepsCount, evaluation.annotations.siteAt(node.position.start));
    this.#oneRow = new Row(stepsCount);
    this.#evaluation = evaluation;
    const groups = matchGroups(this.#sides.many.series, this.#sides.one.series, node.matching, evaluation.control);
    const labelsOf = checking(evaluation.control, resultLabels(node, this.#sides, evaluation));
    const ahead = new GroupEvaluator(node.matching, this.#sides, this.#combine, labelsOf, stepsCount, evaluation);
    const [simple, others] = partition(groups, (group) => isSimple(group, node.matching, labelsOf));
    // As in Prometheus, results are in the order of the "many" side.
    const results = [...simple.flatMap(pairs), ...ahead.evaluate(others)];
    results.sort(checking(evaluation.control, (a, b) => a.manyIndex - b.manyIndex));
    this.#results = results;
    this.#readUnmatched(results);
    const isTelling = evaluation.mayHaveHistograms || isTrim(node.operator);
    this.hasEffects = this.#sides.many.hasEffects || this.#sides.one.hasEffects || isTelling;
    this.#sharedRows = sharedIndexes(results);
    const dropsName = node.returnsBool && evaluation.delayedNameRemoval;
    this.series = results.map(({ manyIndex, oneIndex }) => ({ labels: labelsOf(manyIndex, oneIndex), dropsName }));
  }

  read(index: number, row: Row): void {
    const { manyIndex, oneIndex, row: ready } = this.#results[index] as Result;
    if (ready) {
      unpack(ready, row);
      return;
    }
    const oneRow = this.#readOne(oneIndex);
    this.#sides.many.read(manyIndex, row);
    if (this.#sides.oneIsLeft) this.#combine(oneRow, row, row, 'left', manyIndex);
    else this.#combine(row, oneRow, row, 'left', manyIndex);
  }

  #readOne(index: number): Row {
    const row = this.#oneRow;
    if (index === this.#oneIndex) return row;
    const kept = this.#sharedRows.get(index);
    if (kept) unpack(kept, row);
    else {
      this.#sides.one.read(index, row);
      if (this.#sharedRows.has(index)) this.#sharedRows.set(index, pack(row, this.#evaluation.control));
    }
    this.#oneIndex = index;
    return row;
  }

  #readUnmatched(results: readonly Result[]): void {
    const many = new Set(results.map(({ manyIndex }) => manyIndex));
    const one = new Set(results.map(({ oneIndex }) => oneIndex));
    readForEffects(this.#sides.many, (index) => many.has(index), this.#oneRow);
    readForEffects(this.#sides.one, (index) => one.has(index), this.#oneRow);
  }
}

function partition<Item>(items: readonly Item[], isFirst: (item: Item) => boolean): [Item[], Item[]] {
  const first: Item[] = [];
  const second: Item[] = [];
  for (const item of items) (isFirst(item) ? first : second).push(item);
  return [first, second];
}

function sharedIndexes(results: readonly Result[]): Map<number, PackedRow | undefined> {
  const seen = new Set<number>();
  const shared = new Map<number, PackedRow | undefined>();
  for (const { oneIndex, row } of results) {
    if (row) continue;
    if (seen.has(oneIndex)) shared.set(oneIndex, undefined);
    seen.add(oneIndex);
  }
  return shared;
}

type LabelsOf = (manyIndex: number, oneIndex: number) => Labels;

function resultLabels(node: BinaryNode & { matching: VectorMatching }, sides: Sides, evaluation: Evaluation): LabelsOf {
  const { cardinality, on, labels, include } = node.matching;
  const isArithmetic = !isComparison(node.operator) && !isTrim(node.operator);
  const changesMeaning = isArithmetic || (node.returnsBool && !evaluation.delayedNameRemoval);
  const dropped = new Set([...(changesMeaning ? metadataLabels : []), ...include]);
  const matched = new Set(labels);
  const oneToOne = cardinality === 'one-to-one';
  return (manyIndex, oneIndex) => {
    const many = (sides.many.series[manyIndex] as OutputSeries).labels;
    let result = many.filter((name) => !dropped.has(name) && (!oneToOne || matched.has(name) === on));
    if (include.length === 0) return result;
    const one = (sides.one.series[oneIndex] as OutputSeries).labels;
    for (const name of include) result = result.with(name, one.get(name));
    return result;
  };
}

function isSimple(group: MatchGroup, matching: VectorMatching, labelsOf: LabelsOf): boolean {
  const { left: many, right: one } = group;
  if (one.length !== 1) return one.length === 0;
  if (many.length <= 1) return true;
  if (matching.cardinality === 'one-to-one') return false;
  return new Set(many.map((index) => labelsOf(index, one[0] as number).key())).size === many.length;
}

function pairs({ left: many, right: one }: MatchGroup): Result[] {
  const [oneIndex] = one;
  if (oneIndex === undefined) return [];
  return many.map((manyIndex) => ({ manyIndex, oneIndex, row: undefined }));
}

interface Failure {
  readonly step: number;
  /** Of several errors at one step, the one with the lowest order is reported: duplicates in the order of their series, then matches. */
  readonly rank: number;
  readonly makeError: () => Error;
}

/** A series of the "one" side, while its group is evaluated. */
interface OneSeries {
  readonly index: number;
  readonly packed: PackedRow;
  /** The steps with a float or a histogram. */
  readonly steps: StepRuns;
}

type WorkingRows = Readonly<Record<'manyRow' | 'oneRow' | 'row', Row>>;

/** Evaluates groups in which a signature has several series, step by step. */
class GroupEvaluator {
  readonly #matching: VectorMatching;
  readonly #sides: Sides;
  readonly #combine: Combine;
  readonly #labelsOf: LabelsOf;
  readonly #stepsCount: number;
  readonly #evaluation: Evaluation;
  #manySidePresence: Uint8Array | undefined;
  #failure: Failure | undefined;

  constructor(
    matching: VectorMatching,
    sides: Sides,
    combine: Combine,
    labelsOf: LabelsOf,
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    this.#matching = matching;
    this.#sides = sides;
    this.#combine = combine;
    this.#labelsOf = labelsOf;
    this.#stepsCount = stepsCount;
    this.#evaluation = evaluation;
  }

  /** Of several errors, the one at the first step is reported, because Prometheus evaluates step by step. */
  evaluate(groups: readonly MatchGroup[]): Result[] {
    if (groups.length === 0) return [];
    const stepsCount = this.#stepsCount;
    this.#evaluation.control.addBytes(3 * Row.bytes(stepsCount));
    const rows = { manyRow: new Row(stepsCount), oneRow: new Row(stepsCount), row: new Row(stepsCount) };
    const results = groups.flatMap((group) => this.#evaluateGroup(group, rows));
    if (this.#failure) throw this.#failure.makeError();
    return results;
  }

  #fail(failure: Failure): void {
    const earlier = this.#failure;
    if (!earlier || failure.step < earlier.step || (failure.step === earlier.step && failure.rank < earlier.rank)) {
      this.#failure = failure;
    }
  }

  #evaluateGroup(group: MatchGroup, { manyRow, oneRow, row }: WorkingRows): Result[] {
    const { control } = this.#evaluation;
    const ofGroup = new CountedControl(control);
    const work = new WorkMeter(control);
    const ones = group.right.map((index): OneSeries => {
      this.#sides.one.read(index, oneRow);
      return { index, packed: pack(oneRow, ofGroup), steps: pointRunsOf(oneRow) };
    });
    this.#findDuplicates(ones);
    const results: Result[] = [];
    const matchedByResult = new Map<string, StepRuns>();
    for (const manyIndex of group.left) {
      this.#sides.many.read(manyIndex, manyRow);
      const manySteps = pointRunsOf(manyRow);
      for (const { index: oneIndex, packed, steps } of ones) {
        const common = intersectionOf(manySteps, steps);
        work.add(common.length > 0 ? row.stepsCount : 1 + manySteps.length + steps.length);
        if (common.length === 0) continue;
        unpack(packed, oneRow);
        row.histograms = undefined;
        const refused = this.#sides.oneIsLeft
          ? this.#combine(oneRow, manyRow, row, 'left', manyIndex)
          : this.#combine(manyRow, oneRow, row, 'left', manyIndex);
        const matched = refused ? differenceOf(common, runsOf(refused)) : common;
        ofGroup.addBytes(runsBytes(matched));
        this.#findSecondMatch(matchedByResult, this.#labelsOf(manyIndex, oneIndex), matched);
        if (!row.isEmpty) results.push({ manyIndex, oneIndex, row: pack(row, control) });
      }
    }
    ofGroup.giveBack();
    return results;
  }

  /** Finds two series of one signature on the "one" side with values at a step where the other side has a value, too. */
  #findDuplicates(ones: readonly OneSeries[]): void {
    if (ones.length < 2) return;
    const owner = new Int32Array(this.#stepsCount).fill(-1);
    for (const { index, steps } of ones) {
      this.#evaluation.control.check();
      forEachRun(steps, (first, end) => {
        for (let step = first; step < end; step++) {
          const earlier = owner[step] as number;
          if (earlier < 0) owner[step] = index;
          else if (this.#manyPresence()[step] === 1) {
            this.#fail({ step, rank: index, makeError: () => this.#duplicateError(earlier, index) });
          }
        }
      });
    }
  }

  #manyPresence(): Uint8Array {
    if (this.#manySidePresence) return this.#manySidePresence;
    const presence = new Uint8Array(this.#stepsCount);
    // With fill values, duplicates on the "one" side are an error even if the other side has no value.
    if (this.#matching.fill) return (this.#manySidePresence = presence.fill(1));
    const row = new Row(this.#stepsCount);
    for (const index of this.#sides.many.series.keys()) {
      this.#sides.many.read(index, row);
      addPresence(presence, row);
    }
    this.#manySidePresence = presence;
    return presence;
  }

  /** `matched`: the steps at which a pair gives a result with these labels. */
  #findSecondMatch(matchedByResult: Map<string, StepRuns>, labels: Labels, matched: StepRuns): void {
    const oneToOne = this.#matching.cardinality === 'one-to-one';
    const key = oneToOne ? '' : labels.key();
    const earlier = matchedByResult.get(key) ?? [];
    matchedByResult.set(key, unionOf(earlier, matched));
    const [step] = intersectionOf(earlier, matched);
    if (step === undefined) return;
    const remedy = oneToOne
      ? 'many-to-one matching must be explicit (group_left/group_right)'
      : 'grouping labels must ensure unique matches';
    this.#fail({ step, rank: Infinity, makeError: () => executionError(`multiple matches for labels: ${remedy}`) });
  }

  #duplicateError(first: number, second: number): Error {
    const { series } = this.#sides.one;
    const labels = (series[second] as OutputSeries).labels;
    const group = bracedLabels(matchedLabels(this.#matching).of(labels));
    const side = this.#sides.oneIsLeft ? 'left' : 'right';
    const duplicates = [bracedLabels((series[first] as OutputSeries).labels), bracedLabels(labels)].sort().join(', ');
    return executionError(
      `found duplicate series for the match group ${group} on the ${side} hand-side of the operation: [${duplicates}]` +
        ';many-to-many matching not allowed: matching labels must be unique on one side',
    );
  }
}

/** Labels as Prometheus prints them in errors, with the metric name as a label. */
export function bracedLabels(labels: Labels): string {
  const printed = labels.entries().map(([name, value]) => {
    const printedName = /^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name) ? name : JSON.stringify(name);
    return `${printedName}=${JSON.stringify(value)}`;
  });
  return `{${printed.join(', ')}}`;
}
