// The plan of aggregations at the owners, which must count no sample twice. It finds a stretch of time in which a single owner
// can serve each partition, and assigns each partition to one node. The dirty marks limit the stretch. The rest of the range is
// read as samples.
import { addPartition, TimbalaError } from '../../base/index.ts';
import type { StepReach } from '../../promql/index.ts';
import { type NodeName, type ReadSelection, windowStartOf } from '../contracts.ts';
import {
  forEachPartition,
  ownersAlone,
  plansRemembered,
  type PlanInput,
  type ReadPlan,
  SegmentMemory,
  segmentsOf,
  type Teller,
  tellersOf,
} from './plan.ts';

/** For each partition the owners that can serve it alone, a bit each; undefined if some partition has none. */
type Alone = Uint8Array | undefined;

/** A closed range, and the nodes that serve it alone. */
interface Stretch {
  readonly fromMs: number;
  readonly toMs: number;
  readonly alone: Uint8Array;
}

export class AloneMemory extends SegmentMemory<Alone> {
  /** The results of `sharesOf`. If the suspects change, so do the keys. */
  readonly shares = new WeakMap<Uint8Array, ReadonlyMap<NodeName, Uint8Array>>();

  constructor() {
    super(aloneIn);
  }
}

function aloneIn(input: PlanInput, tellers: readonly Teller[]): Alone {
  const alone = new Uint8Array(input.partitionsCount);
  forEachPartition(
    input,
    tellers,
    (partition) => ownersAlone(input, partition, tellers),
    (partition, bits) => (alone[partition] = bits),
  );
  return alone.includes(0) ? undefined : alone;
}

/**
 * Whether it is worthwhile to ask. The current window nearly always has marks, so at least the first step must not reach into
 * it.
 */
export function mayBeServedAlone({ startMs, afterMs }: StepReach, nowMs: number): boolean {
  return startMs + afterMs < windowStartOf(nowMs);
}

/** Of all steps, where samples have to be read for the rest anyway. */
const stepsShareMin = 0.25;

/** Narrows the selection to the stretch with the most steps. Throws READ_NOT_SHARED if none has many. */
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
    throw new TimbalaError('READ_NOT_SHARED', 'few steps, if any, read only what single owners serve');
  }
  const { fromMs, toMs } = best;
  return { ...planOf(input, best, memory), selection: { ...selection, fromMs, toMs } };
}

function planOf(input: PlanInput, { fromMs, toMs, alone }: Stretch, memory: AloneMemory): ReadPlan {
  const shares = memory.shares.get(alone) ?? sharesOf(input, alone);
  memory.shares.set(alone, shares);
  const sources = new Map(Array.from(shares, ([name, partitions]) => [name, [{ fromMs, toMs, partitions }]]));
  return { sources, ownerlessCount: 0 };
}

/** Each partition from one node for the whole range. Undefined if the marks do not allow that. */
export function planWholeAlone(input: PlanInput, memory: AloneMemory): ReadPlan | undefined {
  const { fromMs, toMs } = input;
  const [first] = stretchesOf(input, memory);
  return first?.fromMs === fromMs && first.toMs === toMs ? planOf(input, first, memory) : undefined;
}

/** Joins segments as long as every partition has an owner that serves all of them. */
function* stretchesOf(input: PlanInput, memory: AloneMemory): Generator<Stretch> {
  let current: Stretch | undefined;
  const segments = segmentsOf(input.fromMs, input.toMs, input.heard);
  // More plans could not be remembered, and every query would compute them again.
  if (segments.length > plansRemembered) return;
  for (const [fromMs, toMs] of segments) {
    const alone = memory.of(input, tellersOf(input.heard, fromMs));
    const joined = current && alone && inBoth(current.alone, alone);
    if (current && !joined) yield current;
    current = alone && { fromMs: joined && current ? current.fromMs : fromMs, toMs, alone: joined ?? alone };
  }
  if (current) yield current;
}

function inBoth(a: Uint8Array, b: Uint8Array): Alone {
  if (a === b) return a;
  const both = new Uint8Array(a.length);
  for (let partition = 0; partition < a.length; partition++) {
    const bits = (a[partition] as number) & (b[partition] as number);
    if (bits === 0) return undefined;
    both[partition] = bits;
  }
  return both;
}

function stepsIn({ startMs, stepMs, stepsCount, beforeMs, afterMs }: StepReach, { fromMs, toMs }: Stretch): number {
  const first = Math.max(0, Math.ceil((fromMs + beforeMs - startMs) / stepMs));
  const end = Math.min(stepsCount, Math.floor((toMs - afterMs - startMs) / stepMs) + 1);
  return Math.max(0, end - first);
}

/** The first suitable owner in the order of the partition that has not failed recently. This spreads the work over all nodes. */
function sharesOf({ owners, partitionsCount, suspects }: PlanInput, alone: Uint8Array): Map<NodeName, Uint8Array> {
  const bitmaps = new Map<NodeName, Uint8Array>();
  for (let partition = 0; partition < partitionsCount; partition++) {
    const bits = alone[partition] as number;
    let name = owners(partition)[31 - Math.clz32(bits & -bits)] as NodeName;
    if (suspects.has(name)) {
      name = owners(partition).find((other, at) => (bits & (1 << at)) !== 0 && !suspects.has(other)) ?? name;
    }
    let partitions = bitmaps.get(name);
    if (!partitions) {
      partitions = new Uint8Array((partitionsCount + 7) >> 3);
      bitmaps.set(name, partitions);
    }
    addPartition(partitions, partition);
  }
  return bitmaps;
}
