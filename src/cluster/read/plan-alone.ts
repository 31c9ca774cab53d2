// The plan of aggregations at the owners, which must count no sample twice. It finds a stretch of time in which a single owner
// can serve each partition, and assigns each partition to one node. The dirty marks limit the stretch. The rest of the range needs
// an agreement (plan-agreed.ts), or is read as samples.
import { TimbalaError } from '../../base/index.ts';
import type { StepReach } from '../../promql/index.ts';
import { type NodeName, type ReadSelection, windowStartOf } from '../contracts.ts';
import {
  Assignments,
  assignmentsRemembered,
  type Markers,
  type PartitionAssignment,
  type SourceChoice,
} from './assignments.ts';
import type { PlanInput } from './plan-input.ts';
import { isAlone, type ReadPlan, segmentsOf } from './plan.ts';

/** A closed range, and the nodes that serve it alone. */
interface Stretch {
  readonly fromMs: number;
  readonly toMs: number;
  readonly windowStarts: readonly number[];
  readonly shares: PartitionAssignment['shares'];
}

export class AloneMemory extends Assignments {
  constructor() {
    super(chooseOwner);
  }
}

/** The first suitable owner in the order of the partition that is no suspect. This spreads the work over all nodes. */
function chooseOwner(input: PlanInput, owners: readonly NodeName[], markers: Markers): SourceChoice {
  const able = owners.filter((owner) => input.heard.has(owner) && isAlone(owner, markers, input));
  const chosen = able.find((owner) => !input.suspects.has(owner)) ?? able[0];
  return chosen === undefined ? { sources: [], isOwnerless: true } : { sources: [chosen], isOwnerless: false };
}

/**
 * Whether it is worthwhile to ask. The current window nearly always has marks, so at least the first step must not reach into
 * it.
 */
export function mayBeServedAlone({ startMs, afterMs }: StepReach, nowMs: number): boolean {
  return startMs + afterMs < windowStartOf(nowMs);
}

/** Of all steps, where the rest needs further rounds anyway. */
const stepsShareMin = 0.25;

/** Narrows the selection to the stretch with the most steps. Throws READ_NOT_ALONE if none has many. */
export function planAlone(
  input: PlanInput,
  selection: ReadSelection,
  reach: StepReach,
  memory = new AloneMemory(),
): ReadPlan {
  let best: Stretch | undefined;
  let bestStepsCount = 0;
  for (const stretch of stretchesOf(input, memory)) {
    const stepsCount = stepsIn(reach, stretch);
    if (stepsCount > bestStepsCount) {
      best = stretch;
      bestStepsCount = stepsCount;
    }
  }
  if (!best || bestStepsCount < stepsShareMin * reach.stepsCount) {
    throw new TimbalaError('READ_NOT_ALONE', 'few steps, if any, read only what single owners serve');
  }
  const { fromMs, toMs } = best;
  return { ...planOf(best), selection: { ...selection, fromMs, toMs } };
}

function planOf({ fromMs, toMs, shares }: Stretch): ReadPlan {
  const sources = new Map(Array.from(shares, ([name, partitions]) => [name, [{ fromMs, toMs, partitions }]]));
  return { sources, ownerlessCount: 0 };
}

/** Each partition from one node for the whole range. Undefined if the marks do not allow that. */
export function planWholeAlone(input: PlanInput, memory: AloneMemory): ReadPlan | undefined {
  const { fromMs, toMs } = input;
  const [first] = stretchesOf(input, memory);
  return first?.fromMs === fromMs && first.toMs === toMs ? planOf(first) : undefined;
}

/** Joins segments as long as every partition has an owner that serves all of them. */
function* stretchesOf(input: PlanInput, memory: AloneMemory): Generator<Stretch> {
  let current: Stretch | undefined;
  const segments = segmentsOf(input.fromMs, input.toMs, input.heard);
  // Each may need two assignments. More could not be remembered, and every query would work them out again.
  if (2 * segments.length > assignmentsRemembered) return;
  const stretchOf = (fromMs: number, toMs: number, windowStarts: readonly number[]): Stretch | undefined => {
    const { shares, ownerlessCount } = memory.of(input, windowStarts);
    return ownerlessCount === 0 ? { fromMs, toMs, windowStarts, shares } : undefined;
  };
  for (const [fromMs, toMs] of segments) {
    const alone = stretchOf(fromMs, toMs, [windowStartOf(fromMs)]);
    const joined =
      current && alone && stretchOf(current.fromMs, toMs, [...current.windowStarts, ...alone.windowStarts]);
    if (current && !joined) yield current;
    current = joined ?? alone;
  }
  if (current) yield current;
}

function stepsIn({ startMs, stepMs, stepsCount, beforeMs, afterMs }: StepReach, { fromMs, toMs }: Stretch): number {
  const first = Math.max(0, Math.ceil((fromMs + beforeMs - startMs) / stepMs));
  const end = Math.min(stepsCount, Math.floor((toMs - afterMs - startMs) / stepMs) + 1);
  return Math.max(0, end - first);
}
