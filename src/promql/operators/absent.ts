// `absent` and `absent_over_time`: one series, with 1 at each step where the input has no value. Its labels come from the equality matchers
// of the selector.
import { Labels, type Matcher } from '../../model/index.ts';
import type { PlanNode } from '../plan/plan-node.ts';
import { type OutputSeries, Row, type VectorOperator } from './operator.ts';
import { metadataLabels } from './label-subset.ts';

export class AbsentOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly #input: VectorOperator;

  /** `argument`: the expression of `input`. */
  constructor(input: VectorOperator, argument: PlanNode) {
    this.series = [{ labels: pinnedLabels(argument), dropsName: false }];
    this.hasEffects = input.hasEffects;
    this.#input = input;
  }

  read(_index: number, row: Row): void {
    const absent = new Uint8Array(row.stepsCount).fill(1);
    for (const index of this.#input.series.keys()) {
      this.#input.read(index, row);
      if (row.isFull && !this.hasEffects) {
        row.clear();
        return;
      }
      for (let step = 0; step < row.stepsCount; step++) if (row.has(step)) absent[step] = 0;
    }
    row.fill(1);
    row.presence.set(absent);
    row.presentCount = absent.reduce((count, present) => count + present, 0);
  }
}

const onlyExcludes = ({ operator, matchesEmpty }: Matcher): boolean => operator.startsWith('!') && matchesEmpty;

/**
 * The labels that have an equality matcher, and no later matcher. Prometheus looks at the matchers after its storage has moved those that
 * only exclude series to the end.
 */
function pinnedLabels(argument: PlanNode): Labels {
  if (argument.kind !== 'instant-selector' && argument.kind !== 'range-selector') return Labels.empty;
  const pinned = new Map<string, string>();
  const seen = new Set<string>();
  for (const { name, operator, value } of argument.matchers.toSorted(
    (a, b) => Number(onlyExcludes(a)) - Number(onlyExcludes(b)),
  )) {
    if (metadataLabels.includes(name)) continue;
    if (operator === '=' && !seen.has(name)) {
      pinned.set(name, value);
      seen.add(name);
    } else {
      pinned.delete(name);
    }
  }
  return Labels.of(pinned);
}
