// Gets the fragments of one aggregation, so that each series is in exactly one of them. Usually that is one request. If series
// are scattered (census.ts), the coordinator first takes a census: a summary, and the list of all series only if that is not enough. The
// owners then aggregate the leads, and the coordinator makes one more fragment from the samples of the series that have none.
import { hasCode } from '../../base/index.ts';
import { type Labels, matchersFor, type Tenants } from '../../model/index.ts';
import type { Hints } from '../known-selectors.ts';
import type { ReplicaLabels } from '../pairs/replica-labels.ts';
import { neighbourMs } from '../pairs/shown-samples.ts';
import { CountedControl } from '../query-control.ts';
import type { FragmentAnswer, FragmentRequest, Queryable, QueryControl, StepReach } from '../queryable.ts';
import { decodeCensus } from './census.ts';
import { aggregateFragment, type SeriesSelector } from './evaluate-fragment.ts';
import { decodeNamingFragment } from './fragment-frame.ts';
import {
  type CensusTask,
  decodeFragmentRequest,
  encodeFragmentRequest,
  type EvaluationRequest,
} from './fragment-request.ts';
import { type Leads, leadsOfLists, leadsOfSummaries } from './leads.ts';
import { stepsWithin } from './pushable.ts';

/** The memory for choosing leads, for each byte of a census. A stored series has eight bytes there. */
const choosingBytes = 16;

export interface CoordinatorOptions {
  /** Asks the owners of the stored series. */
  readonly ask: NonNullable<Queryable['fragments']>;
  /** Selects united series from all nodes. */
  readonly select: Queryable['select'];
  readonly replicaLabels: ReplicaLabels;
  readonly tenants: Tenants;
  readonly censuses: Hints<CensusTask>;
}

type Asked = EvaluationRequest & Pick<FragmentRequest, 'matchers'>;

/** The leads, and the steps for which they hold. */
interface Choice {
  readonly leads: Leads;
  readonly reach: StepReach;
}

export class FragmentCoordinator {
  readonly #options: CoordinatorOptions;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
  }

  /** As Queryable.fragments. */
  async fragments(
    { encoded, matchers, reach }: FragmentRequest,
    control: QueryControl,
  ): Promise<FragmentAnswer | undefined> {
    const { replicaLabels, tenants, censuses } = this.#options;
    const request = { ...decodeFragmentRequest(encoded), replicaLabels: replicaLabels.furtherNames, tenants, matchers };
    const known = censuses.get(keyOf(request));
    const whole = known ? 'scattered' : await this.#aggregateAll(request, reach, control);
    if (whole !== 'scattered') return whole;
    const choice =
      (known === 'list' ? undefined : await this.#choose(request, 'summary', reach, control)) ??
      (await this.#choose(request, 'list', reach, control));
    return choice && this.#aggregateLeads(request, choice, control);
  }

  /** Enough if all series are plain floats, or all are histograms. */
  async #aggregateAll(
    request: Asked,
    reach: StepReach,
    control: QueryControl,
  ): Promise<FragmentAnswer | 'scattered' | undefined> {
    const counted = new CountedControl(control);
    try {
      const answer = await this.#ask({ ...request, task: 'alike' }, reach, counted);
      if (!answer) return undefined;
      const { frames, named: variants } = opened(answer);
      if (new Set(variants.map((variant) => variant.key())).size <= 1) return { ...answer, frames };
    } catch (error) {
      // Members of release 0.2.0 aggregate plain floats only.
      if (hasCode(error, 'READ_FORMAT_UNKNOWN')) return this.#ask(request, reach, control);
      if (!hasCode(error, 'READ_SCATTERED')) throw error;
    }
    counted.giveBack();
    return 'scattered';
  }

  #ask(request: Asked, reach: StepReach, control: QueryControl): Promise<FragmentAnswer | undefined> {
    const format = request.task === undefined ? undefined : 'census';
    return this.#options.ask(
      { encoded: encodeFragmentRequest(request), matchers: request.matchers, reach, format },
      control,
    );
  }

  async #choose(
    request: Asked,
    task: CensusTask,
    reach: StepReach,
    control: QueryControl,
  ): Promise<Choice | undefined> {
    const { replicaLabels, censuses } = this.#options;
    // Which samples of a pair count depends on their neighbours.
    const wider = { ...reach, beforeMs: reach.beforeMs + neighbourMs, afterMs: reach.afterMs + neighbourMs };
    const counted = new CountedControl(control);
    try {
      const answer = await this.#ask({ ...request, task }, wider, counted);
      if (!answer) return undefined;
      for (const { length } of answer.frames) counted.addBytes(choosingBytes * length);
      const check = (): void => control.check();
      const cohorts = answer.frames.flatMap((frame) => decodeCensus(frame, check));
      const forAll = leadsOfSummaries(cohorts, replicaLabels, check);
      const isPlain = cohorts.every(({ variant }) => variant.size === 0);
      censuses.set(keyOf(request), isPlain ? undefined : forAll ? 'summary' : 'list');
      const leads = forAll ?? (task === 'list' ? leadsOfLists(cohorts, replicaLabels, check) : undefined);
      const { first, end } = stepsWithin(wider, answer.fromMs, answer.toMs);
      const steps = { startMs: reach.startMs + first * reach.stepMs, stepsCount: end - first };
      return leads && first < end ? { leads, reach: { ...reach, ...steps } } : undefined;
    } finally {
      counted.giveBack();
    }
  }

  async #aggregateLeads(
    request: Asked,
    { leads, reach }: Choice,
    control: QueryControl,
  ): Promise<FragmentAnswer | undefined> {
    const answer = await this.#ask({ ...request, task: leads }, reach, control);
    if (!answer) return undefined;
    const { frames, named: leadless } = opened(answer);
    if (leadless.length > 0) {
      frames.push(await aggregateFragment(request, answer, this.#only(leadless), unreported(control)));
    }
    return { ...answer, frames };
  }

  /** Selects these series and no others. */
  #only(wanted: readonly Labels[]): SeriesSelector {
    const keys = new Set(wanted.map((labels) => labels.key()));
    const narrowing = matchersFor(wanted);
    return async (request, control) => {
      const narrowed = { ...request, matchers: [...request.matchers, ...narrowing] };
      const [selection] = await this.#options.select([narrowed], control);
      return selection?.series.filter(({ labels }) => keys.has(labels.key())) ?? [];
    };
  }
}

function opened({ frames }: FragmentAnswer): { readonly frames: Uint8Array[]; readonly named: readonly Labels[] } {
  const answers = frames.map(decodeNamingFragment);
  return { frames: answers.map(({ frame }) => frame), named: answers.flatMap(({ named }) => named) };
}

function keyOf({ query, positionStart, positionEnd }: EvaluationRequest): string {
  return query.text.slice(positionStart, positionEnd);
}

/** The samples that were read for a fragment are reported when the fragments are joined. */
function unreported(control: QueryControl): QueryControl {
  return Object.assign(new CountedControl(control), { countRead: () => {} });
}
