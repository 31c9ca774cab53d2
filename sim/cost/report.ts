// Runs the scenarios of cost, and judges their figures.
import { minuteMs } from '../../src/base/index.ts';
import { type CostScenario, costScenarios, type Figure } from './scenarios.ts';
import { WideCluster } from './wide-cluster.ts';

const judgedSizes = [8, 30];

export const isMissed = ({ value, min = value, max = value }: Figure): boolean => !(value >= min && value <= max);

/** At the end, a read must find all that was acknowledged. */
export async function figuresOf(scenario: CostScenario, membersCount: number): Promise<Figure[]> {
  const wide = await WideCluster.form(membersCount);
  const figures = await scenario(wide);
  await wide.pass(minuteMs / 4);
  await wide.read(1);
  for (const node of wide.cluster.nodes) node.stop();
  const violations = wide.cluster.checker.violations.slice(0, 3);
  return [...figures, ...violations.map(({ promise, what }) => ({ what: `${promise}: ${what}`, value: 1, max: 0 }))];
}

/** Prints the figures of the scenarios with `word` in their names. Returns whether all are within their limits. */
export async function judgeCosts(
  sizes: readonly number[],
  word: string,
  print: (line: string) => void,
): Promise<boolean> {
  let isWithin = true;
  for (const membersCount of sizes.length > 0 ? sizes : judgedSizes) {
    for (const [name, scenario] of Object.entries(costScenarios)) {
      if (!name.includes(word)) continue;
      print(`${membersCount} members, ${name}`);
      for (const figure of await figuresOf(scenario, membersCount)) {
        const { what, value, min = 0, max = Number.POSITIVE_INFINITY } = figure;
        print(
          `  ${what.padEnd(50)} ${Number(value.toFixed(2))}${isMissed(figure) ? `  NOT within ${min} to ${max}` : ''}`,
        );
        isWithin &&= !isMissed(figure);
      }
    }
  }
  return isWithin;
}
