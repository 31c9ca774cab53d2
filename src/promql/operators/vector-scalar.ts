// A binary operator between a vector and a scalar.
import type { BinaryNode } from '../plan/plan-node.ts';
import { type Combine, combiner } from './binary-combine.ts';
import { isComparison, isTrim } from '../functions/binary-kernels.ts';
import { type OutputSeries, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { dropNames } from './series-naming.ts';

export class VectorScalarOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly expect: VectorOperator['expect'];
  readonly #vector: VectorOperator;
  readonly #scalar: Row;
  readonly #scalarIsLeft: boolean;
  readonly #combine: Combine;

  constructor(
    node: BinaryNode,
    operands: { vector: VectorOperator; scalar: Float64Array; scalarIsLeft: boolean },
    evaluation: Evaluation,
  ) {
    const keepsNames = (isComparison(node.operator) && !node.returnsBool) || isTrim(node.operator);
    this.series = keepsNames ? operands.vector.series : dropNames(operands.vector.series, evaluation);
    this.hasEffects = operands.vector.hasEffects || evaluation.mayHaveHistograms || isTrim(node.operator);
    this.expect = operands.vector.expect;
    this.#vector = operands.vector;
    this.#scalar = new Row(operands.scalar.length);
    this.#scalar.values.set(operands.scalar);
    this.#scalar.markFull();
    this.#scalarIsLeft = operands.scalarIsLeft;
    const site = evaluation.annotations.siteAt(node.position.start);
    this.#combine = combiner(node, operands.scalar.length, site);
  }

  read(index: number, row: Row): void {
    this.#vector.read(index, row);
    if (this.#scalarIsLeft) this.#combine(this.#scalar, row, row, 'right', index);
    else this.#combine(row, this.#scalar, row, 'left', index);
  }
}
