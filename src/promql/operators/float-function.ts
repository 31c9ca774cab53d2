// Functions of single values: abs, clamp, round, sin, hour, … and negation.
import type { FloatFunction } from '../functions/index.ts';
import { multiply } from '../histograms/index.ts';
import type { OutputSeries, Row, VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { keepWhere } from './binary-combine.ts';
import { mapSteps, toFloats } from './histogram-steps.ts';
import { dropNames } from './series-naming.ts';

export interface FloatFunctionOptions {
  readonly compute: FloatFunction;
  /** The scalar arguments: one array per argument, one value per step. */
  readonly parameters: readonly Float64Array[];
  /** 0 at steps where the function has no result for any value. */
  readonly mask?: Uint8Array | undefined;
}

export class FloatFunctionOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly expect: VectorOperator['expect'];
  readonly #input: VectorOperator;
  readonly #options: FloatFunctionOptions;

  constructor(input: VectorOperator, options: FloatFunctionOptions, evaluation: Evaluation) {
    this.series = dropNames(input.series, evaluation);
    this.hasEffects = input.hasEffects;
    this.expect = input.expect;
    this.#input = input;
    this.#options = options;
  }

  read(index: number, row: Row): void {
    this.#input.read(index, row);
    row.histograms = undefined;
    const { compute, parameters, mask } = this.#options;
    const { values, presence, stepsCount } = row;
    const parametersAtStep = new Float64Array(parameters.length);
    for (let step = 0; step < stepsCount; step++) {
      if (presence[step] === 0) continue;
      for (let i = 0; i < parameters.length; i++) parametersAtStep[i] = parameters[i]?.[step] as number;
      values[step] = compute(values[step] as number, parametersAtStep);
    }
    if (mask) keepWhere(mask, row);
  }
}

export class NegationOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly expect: VectorOperator['expect'];
  readonly #input: VectorOperator;

  constructor(input: VectorOperator, evaluation: Evaluation) {
    this.series = dropNames(input.series, evaluation);
    this.hasEffects = input.hasEffects;
    this.expect = input.expect;
    this.#input = input;
  }

  read(index: number, row: Row): void {
    this.#input.read(index, row);
    for (let step = 0; step < row.stepsCount; step++) row.values[step] = -(row.values[step] as number);
    row.histograms = mapSteps(row.histograms, (histogram) => multiply(histogram, -1));
  }
}

/** Replaces the values of every series by one row of numbers. `timestamp()` of an expression other than a selector needs this. */
export class ReplacedValuesOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly expect: VectorOperator['expect'];
  readonly #input: VectorOperator;
  readonly #values: Float64Array;

  constructor(input: VectorOperator, values: Float64Array, evaluation: Evaluation) {
    this.series = dropNames(input.series, evaluation);
    this.hasEffects = input.hasEffects;
    this.expect = input.expect;
    this.#input = input;
    this.#values = values;
  }

  read(index: number, row: Row): void {
    this.#input.read(index, row);
    if (row.histograms) toFloats(row, () => 0);
    row.values.set(this.#values);
  }
}
