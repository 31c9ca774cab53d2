// One survey for all rounds of an agreement (docs/cluster.md). Digests vouch for the aggregators that this survey and these suspects
// give, and only while those keep their samples. So a later round never makes a new plan: it fails, and the reader compares again.
import { TimbalaError } from '../../base/index.ts';
import type { NodeName, StateHash } from '../contracts.ts';
import type { Decisions } from '../decisions.ts';
import type { SurveyAttempt } from './shared-survey.ts';
import type { Survey } from './survey.ts';

/** In this order. The last two may be left out or repeated. */
export type AgreementRound = 'compare' | 'compare again' | 'aggregate';

export interface AgreedSurvey extends Survey {
  readonly suspects: ReadonlySet<NodeName>;
}

export class AgreedSurveys {
  readonly #decisions: Decisions;
  readonly #kept = new WeakMap<object, { readonly topologyHash: StateHash; readonly survey: AgreedSurvey }>();

  constructor(decisions: Decisions) {
    this.#decisions = decisions;
  }

  /** The survey for an attempt of a round of `agreement`. Throws READ_AGREEMENT_LOST. */
  async get(
    agreement: object,
    round: AgreementRound,
    attempt: SurveyAttempt,
    make: () => Promise<AgreedSurvey>,
  ): Promise<AgreedSurvey> {
    const { isFirst, topologyHash } = attempt;
    const kept = this.#kept.get(agreement);
    if (round !== 'compare' && isFirst && kept && this.#decisions.isAgreedUnder(kept.topologyHash, topologyHash))
      return kept.survey;
    if (!this.#decisions.maySurveyAgain(round === 'compare'))
      throw new TimbalaError('READ_AGREEMENT_LOST', 'the cluster has changed since its members compared their samples');
    const survey = await make();
    // The first round ends only when the members have confirmed what a recalled survey assumes.
    const { heard, warnings, maySpare, suspects } = survey;
    this.#kept.set(agreement, { topologyHash, survey: { heard, warnings, maySpare, suspects } });
    return survey;
  }
}
