// One survey for several reads: the stretches of a long query, or the rounds of an agreement. A survey stays true for the samples that were
// acknowledged before it, as long as the topology is the same and no source has restarted or dropped a partition. Each read checks that.
import { present } from '../../base/index.ts';
import type { StateHash } from '../contracts.ts';
import type { Survey } from './survey.ts';

export class PinnedSurvey {
  #pinned: { readonly topologyHash: StateHash; readonly survey: Promise<Survey> } | undefined;
  #surveysCount = 0;

  /** Undefined if no survey is pinned. */
  get topologyHash(): StateHash | undefined {
    return this.#pinned?.topologyHash;
  }

  /** The read that has made the survey has also had it confirmed, and has counted its straggler. */
  async reuse(): Promise<Survey> {
    return { ...(await present(this.#pinned, 'a pinned survey').survey), assumed: undefined, hedged: undefined };
  }

  /** Pins a new survey, and gives it the next number. `hasExcluded`: it leaves out members that have failed in this read. */
  async replace(made: Promise<Survey>, topologyHash: StateHash, hasExcluded: boolean): Promise<Survey> {
    const number = ++this.#surveysCount;
    const pinned = { topologyHash, survey: made.then((survey) => ({ ...survey, number })) };
    this.#pinned = hasExcluded ? undefined : pinned;
    // Further reads do without the excluded members too, unless samples would then be missing.
    if (hasExcluded && (await pinned.survey).warnings.length === 0) this.#pinned = pinned;
    return pinned.survey;
  }
}
