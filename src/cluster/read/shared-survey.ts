// One survey of the dirty marks for the reads of all stretches of a long query. A survey stays true for the samples that were
// acknowledged before it, as long as the topology is the same and no source has dropped a partition; each read checks both. Data must be
// read after the survey, so the reader needs a new snapshot of its own storage only when there is a new survey.
import type { StateHash } from '../contracts.ts';
import type { Excluded, Survey } from './survey.ts';

export interface NumberedSurvey extends Survey {
  /** Differs between the surveys of one query. */
  readonly surveyNumber: number;
}

/** The attempt of a read that needs a survey. */
export interface SurveyAttempt {
  readonly isFirst: boolean;
  readonly excluded: Excluded;
  readonly topologyHash: StateHash;
}

/** A shared survey covers all time. That costs little more: a member has marks in at most a few windows. */
export const surveyedMsMax = Number.MAX_SAFE_INTEGER;

export class SharedSurvey {
  #kept: { readonly topologyHash: StateHash; readonly survey: Promise<NumberedSurvey> } | undefined;
  #surveysCount = 0;

  /** The survey for an attempt of a read. Only a first attempt reuses one: later ones follow a change that the survey does not show. */
  async get(attempt: SurveyAttempt, make: () => Promise<Survey>): Promise<NumberedSurvey> {
    const { isFirst, excluded, topologyHash } = attempt;
    if (isFirst && this.#kept?.topologyHash === topologyHash) return this.#kept.survey;
    const surveyNumber = ++this.#surveysCount;
    const survey = make().then((made) => ({ ...made, surveyNumber }));
    const kept = { topologyHash, survey };
    const isOfAll = excluded.size === 0;
    this.#kept = isOfAll ? kept : undefined;
    // Further reads avoid the excluded members too, unless samples would be missing without them.
    if (!isOfAll && (await survey).warnings.length === 0) this.#kept = kept;
    return survey;
  }
}
