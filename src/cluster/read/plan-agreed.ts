// The plans of an aggregation over cells that have dirty marks. Each partition has one *aggregator*, an owner. Its *witnesses* are the
// other nodes that a read of samples would ask beside it. If their digests equal its own, it has all that they would add.
import type { NodeName } from '../contracts.ts';
import { Assignments, type Markers, type SourceChoice } from './assignments.ts';
import type { PlanInput } from './plan-input.ts';
import { isAlone, planRead, type ReadPlan, rankedOwners, sourcesBeside } from './plan.ts';

/** Valid for one reading node, as long as the owners are the same. */
export class AgreedPlans {
  readonly #compared = new Assignments(chooseCompared);
  readonly #aggregators = new Assignments(chooseAggregator);

  /** Aggregators and witnesses, for the cells whose marks do not show that the aggregator has everything. */
  comparison(input: PlanInput): ReadPlan {
    return planRead(input, this.#compared);
  }

  /** Each partition from its aggregator. */
  aggregation(input: PlanInput): ReadPlan {
    const { fromMs, toMs } = input;
    const { shares, ownerlessCount } = this.#aggregators.of(input, []);
    const sources = new Map(Array.from(shares, ([name, partitions]) => [name, [{ fromMs, toMs, partitions }]]));
    return { sources, ownerlessCount };
  }
}

/** The reading node is not preferred, so that all members do equal shares. */
const ownersOf = (input: PlanInput, all: readonly NodeName[]): NodeName[] => rankedOwners(input, all, () => 0);

function chooseAggregator(input: PlanInput, all: readonly NodeName[]): SourceChoice {
  const sources = ownersOf(input, all).slice(0, 1);
  return { sources, isOwnerless: sources.length === 0 };
}

function chooseCompared(input: PlanInput, all: readonly NodeName[], markers: Markers): SourceChoice {
  const owners = ownersOf(input, all);
  const [aggregator] = owners;
  if (aggregator === undefined) return { sources: [], isOwnerless: true };
  const witnesses = isAlone(aggregator, markers, input) ? [] : sourcesBeside(input, owners, markers);
  return { sources: witnesses.length > 0 ? [aggregator, ...witnesses] : [], isOwnerless: false };
}
