// Decides which selectors may be read from hourly rollups (docs/promql.md, "Long ranges"). This only says what a selector needs. Whether
// an hour of a series can give it is decided when the series is read (rollups/).
import { hourMs } from '../../base/index.ts';
import { type RollupField, rollupsInRowMin, type RollupWindows } from '../../model/index.ts';
import { type Grid, referenceMs } from './grid.ts';
import type { InstantSelectorNode, PlanNode, RangeSelectorNode } from './plan-node.ts';

/** The field of rollups with which a function has the result that it has with samples. `last`: it needs only the last sample. */
const fieldOfFunction: ReadonlyMap<string, RollupField | 'last'> = new Map([
  ['rate', 'counter'],
  ['increase', 'counter'],
  ['resets', 'counter'],
  ['delta', 'first'],
  ['first_over_time', 'first'],
  ['ts_of_first_over_time', 'first'],
  ['count_over_time', 'first'],
  ['min_over_time', 'min'],
  ['max_over_time', 'max'],
  ['sum_over_time', 'sum'],
  ['avg_over_time', 'sum'],
  ['last_over_time', 'last'],
  ['ts_of_last_over_time', 'last'],
  ['present_over_time', 'last'],
  ['absent_over_time', 'last'],
]);

const usefulMs = rollupsInRowMin * hourMs;

/** Undefined if the selector needs samples, or if its steps would cut nearly every row of rollups. */
export function rollupWindowsOf(
  selector: InstantSelectorNode | RangeSelectorNode,
  parent: PlanNode | undefined,
  grid: Grid,
): RollupWindows | undefined {
  const needed = neededBy(selector, parent);
  if (needed === undefined) return undefined;
  const { stepMs } = grid;
  const firstEndMs = referenceMs(selector, grid.startMs);
  const lastEndMs = referenceMs(selector, grid.lastMs);
  const rangeMs = selector.kind === 'range-selector' ? selector.rangeMs : 0;
  const endsOnHours = firstEndMs % hourMs === 0 && stepMs % hourMs === 0;
  // Long windows over few steps have a middle that no step cuts.
  const uncutMs = endsOnHours ? lastEndMs - firstEndMs + rangeMs : Math.max(stepMs, rangeMs - (lastEndMs - firstEndMs));
  if (uncutMs < usefulMs) return undefined;
  const windows = { firstEndMs, lastEndMs, stepMs };
  return needed === 'last' ? { ...windows, field: 'first', rangeMs: 0 } : { ...windows, field: needed, rangeMs };
}

function neededBy(
  selector: InstantSelectorNode | RangeSelectorNode,
  parent: PlanNode | undefined,
): RollupField | 'last' | undefined {
  if (selector.kind === 'instant-selector') return selector.isSmoothed ? undefined : 'last';
  return parent?.kind === 'call' && !selector.extension ? fieldOfFunction.get(parent.function) : undefined;
}
