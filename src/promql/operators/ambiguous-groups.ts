// Evaluates the signatures of a join that have several series on the "one" side, or results with equal labels. They are allowed as long as
// no two of these have a value at the same step. Otherwise the error is Prometheus's.
import type { Labels } from '../../model/index.ts';
import type { VectorMatching } from '../parse/ast.ts';
import { CountedControl } from '../query-control.ts';
import type { Combine } from './binary-combine.ts';
import { bracedLabels, executionError } from './errors.ts';
import type { Evaluation } from './evaluation.ts';
import { addPresence } from './histogram-steps.ts';
import type { JoinLabels, Sides } from './join-pairs.ts';
import { type MatchGroup, matchedLabels } from './matching-signature.ts';
import { type OutputSeries, Row } from './operator.ts';
import { pack, type PackedRow, pointRunsOf, unpack } from './packed-row.ts';
import { differenceOf, forEachRun, intersectionOf, type StepRuns, runsBytes, runsOf, unionOf } from './runs.ts';
import { WorkMeter } from './work-meter.ts';

export interface ReadyResult {
  readonly manyIndex: number;
  readonly oneIndex: number;
  readonly row: PackedRow;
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

export class AmbiguousGroups {
  readonly #matching: VectorMatching;
  readonly #sides: Sides;
  readonly #combine: Combine;
  readonly #labels: JoinLabels;
  readonly #stepsCount: number;
  readonly #evaluation: Evaluation;
  #manySidePresence: Uint8Array | undefined;
  #failure: Failure | undefined;

  constructor(
    matching: VectorMatching,
    sides: Sides,
    combine: Combine,
    labels: JoinLabels,
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    this.#matching = matching;
    this.#sides = sides;
    this.#combine = combine;
    this.#labels = labels;
    this.#stepsCount = stepsCount;
    this.#evaluation = evaluation;
  }

  /** Of several errors, the one at the first step is reported, because Prometheus evaluates step by step. */
  evaluate(groups: readonly MatchGroup[]): ReadyResult[] {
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

  #evaluateGroup(group: MatchGroup, { manyRow, oneRow, row }: WorkingRows): ReadyResult[] {
    const { control } = this.#evaluation;
    const ofGroup = new CountedControl(control);
    const work = new WorkMeter(control);
    const ones = group.right.map((index): OneSeries => {
      this.#sides.one.read(index, oneRow);
      return { index, packed: pack(oneRow, ofGroup), steps: pointRunsOf(oneRow) };
    });
    this.#findDuplicates(ones);
    const results: ReadyResult[] = [];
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
        this.#findSecondMatch(matchedByResult, this.#labels.of(manyIndex, oneIndex), matched);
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
