// Runs many seeds, and planted bugs, for the command line and the tests.
import type { Mutant } from './mutants.ts';
import { type Outcome, runScenario } from './scenario.ts';

export { type Outcome, runScenario } from './scenario.ts';

// Nodes refuse thousands of requests a minute. The stack traces of these errors would take a quarter of the running time.
Error.stackTraceLimit = 0;

export type Totals = Record<string, number>;

/** Adds an outcome's counts to the totals. */
export function addUp(
  totals: Totals,
  { seed: _seed, violations: _violations, traceHash: _hash, counts, ...numbers }: Outcome,
): void {
  for (const [name, count] of Object.entries({ ...numbers, ...counts })) totals[name] = (totals[name] ?? 0) + count;
}

/** Searches for a seed that shows a planted bug. Returns the first violation as text, or undefined if no seed has one. */
export async function catchMutant(mutant: Mutant, seedsMax: number): Promise<string | undefined> {
  const { firstSeed = 1 } = mutant;
  for (let seed = firstSeed; seed < firstSeed + seedsMax; seed++) {
    const violations = mutant.case
      ? await mutant.case(seed, mutant)
      : (await runScenario(seed, { plant: mutant, changesEntries: mutant.changesEntries })).violations;
    const [first] = violations;
    if (first) return `seed ${seed}: ${first.promise}: ${first.what}`;
  }
  return undefined;
}
