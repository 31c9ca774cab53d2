// Planted bugs in the evaluation of rules. The simulator must catch each. That of old rule files is among sim/cluster/mutants.ts.
import { minuteMs } from '../../src/base/index.ts';
import { markName, type RuleSample, sinceName, slotName } from '../../src/rules/index.ts';
import { runRuleScenario } from './scenario.ts';
import type { RulePlant } from './site.ts';

const isMark = ({ labels }: Pick<RuleSample, 'labels'>): boolean => labels.metricName === markName;

export const ruleMutants: Readonly<Record<string, RulePlant>> = {
  'a mark before its results': {
    storage: (storage) => {
      const withheld: RuleSample[] = [];
      return {
        ...storage,
        async append(samples) {
          const isState = ({ labels }: RuleSample): boolean => labels.metricName === sinceName;
          withheld.push(...samples.filter(isState));
          // They are written last, before the slot is called done.
          if (samples.some(({ labels, value }) => labels.metricName === slotName && value > 0))
            await storage.append(withheld.splice(0));
          return storage.append(samples.filter((sample) => !isState(sample)));
        },
      };
    },
  },
  'the state of a rule read at the slot before': {
    storage: (storage) => ({
      ...storage,
      read: (searches) =>
        storage.read(searches.map((each) => (isMark(each) ? { ...each, fromMs: each.toMs + 1 - minuteMs / 6 } : each))),
    }),
  },
  'the memory of a rule used after a failure': {
    storage: (storage) => {
      const marked = new Set<string>();
      return {
        ...storage,
        append: (samples) => {
          for (const { labels } of samples.filter(isMark)) marked.add(labels.key());
          return storage.append(samples);
        },
        // Without a newer mark, a node goes on from what it remembers.
        read: async (searches) =>
          (await storage.read(searches)).map((found) => found.filter(({ labels }) => !marked.has(labels.key()))),
      };
    },
  },
  'a minority that evaluates rules': { isMajority: () => true },
};

/** Returns the first violation as text, or undefined if no seed has one. */
export async function catchRuleMutant(plant: RulePlant, seedsMax: number): Promise<string | undefined> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const [first] = (await runRuleScenario(seed, plant)).violations;
    if (first) return `seed ${seed}: ${first}`;
  }
  return undefined;
}
