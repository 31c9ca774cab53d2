// Planted bugs in the evaluation of rules. The simulator must catch each. That of old rule files is among sim/cluster/mutants.ts.
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { completionName, type RuleSample, type SampleSearch, sinceName, slotName } from '../../src/rules/index.ts';
import { named, offsetMs } from './incidents.ts';
import { runRuleScenario } from './scenario.ts';
import type { RulePlant } from './site.ts';

const isCompletion = ({ labels }: Pick<RuleSample, 'labels'>): boolean => labels.metricName === completionName;

export interface RuleMutant extends RulePlant {
  /** The violation that must show it. By default any. */
  readonly sign?: RegExp;
}

export const ruleMutants: Readonly<Record<string, RuleMutant>> = {
  'a completion before its results': {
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
        storage.read(
          searches.map((each) => (isCompletion(each) ? { ...each, fromMs: each.toMs + 1 - minuteMs / 6 } : each)),
        ),
    }),
  },
  'the memory of a rule used after a failure': {
    storage: (storage) => {
      const completed = new Set<string>();
      return {
        ...storage,
        append: (samples) => {
          for (const { labels } of samples.filter(isCompletion)) completed.add(labels.key());
          return storage.append(samples);
        },
        // Without a newer completion, a node goes on from what it remembers.
        read: async (searches) =>
          (await storage.read(searches)).map((found) => found.filter(({ labels }) => !completed.has(labels.key()))),
      };
    },
  },
  'a minority that evaluates rules': { sign: /alertname|has \[/, isMajority: () => true },
  'a pending alert that outlasts its condition': {
    sign: /"Down".* is invented/,
    storage: (storage) => {
      let newestMs = 0;
      return {
        ...storage,
        // The slots without a result can't be checked, so they count towards `for`.
        query: async (queries) =>
          (await storage.query(queries)).map((result, index) => {
            const { text, timeMs = 0 } = queries[index] ?? {};
            if (text !== 'Down') return result;
            newestMs = Math.max(newestMs, timeMs);
            return timeMs < newestMs ? new Error('not asked') : result;
          }),
      };
    },
  },
  'owners of a slow group that silence each other': {
    sign: /has expired/,
    storage: (storage) => {
      let isWorking = false;
      const isTold = ({ labels, value }: RuleSample): boolean => {
        if (labels.metricName !== slotName) return true;
        const wasWorking = isWorking;
        isWorking = value < 0 && Number.isInteger(value);
        return !(wasWorking && isWorking);
      };
      // Any later entry of the progress passes for a later completion.
      const ofProgress = (search: SampleSearch): SampleSearch =>
        isCompletion(search) && search.toMs - search.fromMs < hourMs / 2
          ? { labels: named(slotName), fromMs: search.fromMs + offsetMs, toMs: search.toMs + offsetMs }
          : search;
      return {
        ...storage,
        // Only the slot that is being evaluated is claimed.
        append: (samples) => storage.append(samples.filter(isTold)),
        read: (searches) => storage.read(searches.map(ofProgress)),
      };
    },
  },
  'a slow evaluation taken for an outage': {
    sign: /still fires/,
    ports: (ports) => {
      const { storage, clock } = ports;
      let busy: Promise<unknown> = Promise.resolve();
      // No timer runs during a query, so the node can't tell its own work from a pause.
      const setTimer: typeof clock.setTimer = (ms, act) =>
        clock.setTimer(ms, () => void busy.then(() => clock.setTimer(0, act)));
      const query: typeof storage.query = (queries) => {
        const results = storage.query(queries);
        busy = results.catch(() => undefined);
        return results;
      };
      return { ...ports, clock: { ...clock, setTimer }, storage: { ...storage, query } };
    },
  },
};

/** Returns the first violation as text, or undefined if no seed has one. */
export async function catchRuleMutant(mutant: RuleMutant, seedsMax: number): Promise<string | undefined> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const first = (await runRuleScenario(seed, mutant)).violations.find((what) => mutant.sign?.test(what) ?? true);
    if (first) return `seed ${seed}: ${first}`;
  }
  return undefined;
}
