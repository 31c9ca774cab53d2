// The set operators `and`, `or` and `unless`. At each step, they keep or drop a series of one side, depending on whether the other side has
// a value with the same signature. They never change values.
import type { VectorMatching } from '../parse/ast.ts';
import type { BinaryNode } from '../plan/plan-node.ts';
import { keepWhere } from './binary-combine.ts';
import { addPresence } from './histogram-steps.ts';
import { matchGroups } from './matching-signature.ts';
import { type OutputSeries, readForEffects, Row, type VectorOperator } from './operator.ts';
import { type Evaluation, keepRow } from './evaluation.ts';

/** A series of the result. `mask`: 1 at steps where it is kept. Undefined: kept at all steps. */
interface Kept {
  readonly side: VectorOperator;
  readonly index: number;
  readonly mask: Uint8Array | undefined;
  /** The values of the series, if it has been read already. */
  readonly row: Row | undefined;
}

export class SetOperationOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly #kept: readonly Kept[];

  constructor(
    node: BinaryNode & { matching: VectorMatching },
    operands: { left: VectorOperator; right: VectorOperator },
    stepsCount: number,
    evaluation: Evaluation,
  ) {
    const { left, right } = operands;
    const groups = matchGroups(left.series, right.series, node.matching);
    const kept: Kept[] = [];
    for (const group of groups) {
      if (node.operator === 'or') {
        // These rows are needed for the mask and again for the result, so they are kept.
        const read = group.right.length > 0 ? group.left : [];
        const rows = read.map((index) => keepRow(left, index, stepsCount, evaluation));
        const mask = rows.length > 0 ? inverted(presenceIn(rows, stepsCount)) : undefined;
        for (const [position, index] of group.left.entries()) {
          kept.push({ side: left, index, mask: undefined, row: rows[position] });
        }
        for (const index of group.right) kept.push({ side: right, index, mask, row: undefined });
      } else if (group.left.length > 0) {
        if (node.operator === 'and' && group.right.length === 0) continue;
        const presence = presenceOf(right, group.right, stepsCount, evaluation);
        const mask = node.operator === 'and' ? presence : inverted(presence);
        for (const index of group.left) kept.push({ side: left, index, mask, row: undefined });
      }
    }
    // As in Prometheus: the series of the left side, then those of the right side.
    kept.sort((a, b) => (a.side === b.side ? a.index - b.index : a.side === left ? -1 : 1));
    this.#kept = kept;
    this.hasEffects = left.hasEffects || right.hasEffects;
    readUnneeded(kept, { left, right }, stepsCount);
    this.series = kept.map(({ side, index }) => side.series[index] as OutputSeries);
  }

  read(index: number, row: Row): void {
    const { side, index: sideIndex, mask, row: ready } = this.#kept[index] as Kept;
    if (ready) row.copyFrom(ready);
    else side.read(sideIndex, row);
    if (mask) keepWhere(mask, row);
  }
}

/**
 * Reads the series that are not in the result, for their annotations. Some have been read for a mask already; annotations are deduplicated.
 */
function readUnneeded(
  kept: readonly Kept[],
  sides: { left: VectorOperator; right: VectorOperator },
  stepsCount: number,
): void {
  for (const side of [sides.left, sides.right]) {
    const needed = new Set(kept.filter((each) => each.side === side).map(({ index }) => index));
    readForEffects(side, (index) => needed.has(index), new Row(stepsCount));
  }
}

/** 1 at steps where any of these series has a value. */
function presenceOf(
  operator: VectorOperator,
  indexes: readonly number[],
  stepsCount: number,
  evaluation: Evaluation,
): Uint8Array {
  evaluation.control.addBytes(stepsCount);
  const presence = new Uint8Array(stepsCount);
  const row = new Row(stepsCount);
  for (const index of indexes) {
    operator.read(index, row);
    if (row.isFull) return presence.fill(1);
    addPresence(presence, row);
  }
  return presence;
}

function presenceIn(rows: readonly Row[], stepsCount: number): Uint8Array {
  const presence = new Uint8Array(stepsCount);
  for (const row of rows) addPresence(presence, row);
  return presence;
}

function inverted(presence: Uint8Array): Uint8Array {
  return presence.map((present) => 1 - present);
}
