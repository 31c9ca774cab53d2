// How far apart the samples of a metric are, if that calls for a longer range of its rate.
import { useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { selectionsOf } from '../../parts/editor/selectors.ts';
import { askSparseIntervalS } from '../../parts/steps/sample-interval.ts';
import { hasRate, type MetricFacts, rateRangeS } from './suited-queries.ts';

/** The graph does not wait for it. Until the node has answered, and if it fails to, the usual range holds. */
export function useSparseInterval(selector: string, rangeS: number, facts: MetricFacts) {
  const [selection] = hasRate(facts) && facts.seriesCount > 0 ? selectionsOf(selector) : [];
  const question = JSON.stringify([selection?.selector, rangeS]);
  const { value, error } = useLoaded(question, async (signal) => {
    const range = { endS: nodeNowMs() / 1000, rangeS };
    return {
      question,
      intervalS: selection && (await askSparseIntervalS(selection, rateRangeS(facts), range, signal)),
    };
  });
  const isKnown = value?.question === question;
  return { intervalS: isKnown ? value.intervalS : undefined, isPending: !isKnown && !error };
}
