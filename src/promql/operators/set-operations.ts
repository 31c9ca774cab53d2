// The set operators `and`, `or` and `unless`. At each step, they keep or drop a series of one side, depending on whether the other side has
// a value with the same signature. They never change values.
import { listAt } from '../../model/index.ts';
import type { VectorMatching } from '../parse/ast.ts';
import type { BinaryNode } from '../plan/plan-node.ts';
import { keepWhere } from './binary-combine.ts';
import { addPresence } from './histogram-steps.ts';
import { matchGroups } from './matching-signature.ts';
import { type OutputSeries, readForEffects, Row, type VectorOperator } from './operator.ts';
import type { Evaluation } from './evaluation.ts';
import { pack, type PackedRow, pointRunsOf, unpack } from './packed-row.ts';
import { markRuns, type StepRuns, runsBytes, runsOf, unionOf } from './runs.ts';
import { noteDistinct } from './series-naming.ts';
import { checking } from './work-meter.ts';

/** A series of the result. */
interface Kept {
  readonly side: VectorOperator;
  readonly index: number;
  /** The steps at which the other side has a value. Undefined: the series is kept at all steps. */
  readonly matched: StepRuns | undefined;
  /** The values of the series, if it has been read already. */
  readonly row: PackedRow | undefined;
}

export class SetOperationOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly expect: VectorOperator['expect'];
  readonly #kept: readonly Kept[];
  readonly #keepsMatched: boolean;
  /** 1 at the steps that are kept of a series with the matches `#maskOf`. Often many series have the same. */
  readonly #mask: Uint8Array;
  #maskOf: StepRuns | undefined;

  constructor(
    node: BinaryNode & { matching: VectorMatching },
    operands: { left: VectorOperator; right: VectorOperator },
    stepsCount: number,
    { control }: Evaluation,
  ) {
    const { left, right } = operands;
    const groups = matchGroups(left.series, right.series, node.matching, control);
    const kept: Kept[] = [];
    const row = new Row(stepsCount);
    this.#keepsMatched = node.operator === 'and';
    this.#mask = new Uint8Array(stepsCount);
    for (const group of groups) {
      if (node.operator === 'or') {
        // These rows are needed for the mask and again for the result, so they are kept.
        let matched: StepRuns = [];
        const rows = (group.right.length > 0 ? group.left : []).map((index) => {
          left.read(index, row);
          const packed = pack(row, control);
          matched = unionOf(matched, row.histograms ? pointRunsOf(row) : packed.runs);
          return packed;
        });
        for (const [position, index] of group.left.entries()) {
          kept.push({ side: left, index, matched: undefined, row: rows[position] });
        }
        for (const index of group.right) kept.push({ side: right, index, matched, row: undefined });
      } else if (group.left.length > 0) {
        if (node.operator === 'and' && group.right.length === 0) continue;
        const matched = stepsWithPoints(right, group.right, row);
        control.addBytes(runsBytes(matched));
        for (const index of group.left) kept.push({ side: left, index, matched, row: undefined });
      }
    }
    // As in Prometheus: the series of the left side, then those of the right side.
    kept.sort(checking(control, (a, b) => (a.side === b.side ? a.index - b.index : a.side === left ? -1 : 1)));
    this.#kept = kept;
    this.hasEffects = left.hasEffects || right.hasEffects;
    const ofLeft = indexesOf(kept, left);
    const ofRight = indexesOf(kept, right);
    // Some of the others have been read for a mask already, but annotations are deduplicated.
    readForEffects(left, ofLeft, row);
    readForEffects(right, ofRight, row);
    const expect = (order: ArrayLike<number>): void => {
      const unread = Array.from(order, (index) => kept[index] as Kept).filter((each) => !each.row);
      for (const side of [left, right]) side.expect?.(indexesOf(unread, side));
    };
    this.expect = left.expect || right.expect ? expect : undefined;
    this.series =
      ofRight.length === 0
        ? noteDistinct(listAt(left.series, ofLeft))
        : kept.map(({ side, index }) => side.series[index] as OutputSeries);
  }

  read(index: number, row: Row): void {
    const { side, index: sideIndex, matched, row: ready } = this.#kept[index] as Kept;
    if (ready) unpack(ready, row);
    else side.read(sideIndex, row);
    if (!matched || (matched.length === 0 && !this.#keepsMatched)) return;
    if (matched !== this.#maskOf) markRuns(matched, this.#keepsMatched ? 1 : 0, this.#mask);
    this.#maskOf = matched;
    keepWhere(this.#mask, row);
  }
}

function indexesOf(kept: readonly Kept[], side: VectorOperator): number[] {
  return kept.filter((each) => each.side === side).map(({ index }) => index);
}

/** The steps at which any of these series has a value. Overwrites `row`. */
function stepsWithPoints(operator: VectorOperator, indexes: readonly number[], row: Row): StepRuns {
  let presence: Uint8Array | undefined;
  for (const index of indexes) {
    operator.read(index, row);
    if (row.isFull || indexes.length === 1) return pointRunsOf(row);
    addPresence((presence ??= new Uint8Array(row.stepsCount)), row);
  }
  return presence ? runsOf(presence) : [];
}
