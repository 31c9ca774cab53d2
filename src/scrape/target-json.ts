// An active target as `/api/v1/targets` shows it. Most of its text is the masked discovered labels, which no scrape changes and which cost
// most to make. Pages ask every few seconds, so that text is kept for some minutes; a node that nobody asks keeps nothing.
import type { ShownTarget } from '../api/index.ts';
import { mib, minuteMs, secondMs } from '../base/index.ts';
import { defaultTenant } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { maskedLabels } from '../targets/index.ts';
import type { LastScrape, RunContext, TargetRun } from './target-run.ts';
import { shownUrlOf } from './target-url.ts';
import { foundOf, type ScrapeTarget } from './target.ts';

type FixedField = 'discoveredLabels' | 'labels' | 'scrapePool' | 'scrapeUrl' | 'globalUrl';

const keptCharactersMax = 16 * mib;
const keptMs = 5 * minuteMs;

export const healthOf = (last: LastScrape | undefined): ShownTarget['health'] =>
  last ? (last.failure ? 'down' : 'up') : 'unknown';

export class TargetTexts {
  readonly #clock: Clock;
  #kept: { readonly texts: WeakMap<ScrapeTarget, string>; characters: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  jsonOf(run: TargetRun, context: RunContext): string {
    return `${this.#fixedText(run.target)},${JSON.stringify(stateOf(run, context)).slice(1)}`;
  }

  /** The result lacks its closing brace. */
  #fixedText(target: ScrapeTarget): string {
    if (!this.#kept) {
      this.#kept = { texts: new WeakMap(), characters: 0 };
      this.#clock.setTimer(keptMs, () => (this.#kept = undefined));
    }
    let text = this.#kept.texts.get(target);
    if (text === undefined) {
      text = JSON.stringify(fixedFieldsOf(target)).slice(0, -1);
      if ((this.#kept.characters += text.length) <= keptCharactersMax) this.#kept.texts.set(target, text);
    }
    return text;
  }
}

function fixedFieldsOf(target: ScrapeTarget): Pick<ShownTarget, FixedField> {
  const url = shownUrlOf(target);
  return {
    discoveredLabels: maskedLabels(target.job.discoveredLabels(foundOf(target))),
    labels: target.labels.toObject(),
    scrapePool: target.job.name,
    scrapeUrl: url,
    globalUrl: url,
  };
}

function stateOf({ target, last, slots }: TargetRun, { team }: RunContext): Omit<ShownTarget, FixedField> {
  const { tenant } = target;
  return {
    lastError: last?.failure ?? '',
    lastScrape: last ? new Date(slots.timeOf(last.slotMs)).toISOString() : '0001-01-01T00:00:00Z',
    lastScrapeDuration: (last?.durationMs ?? 0) / secondMs,
    health: healthOf(last),
    ...target.times,
    samplesCount: last?.samplesCount ?? 0,
    ...(tenant !== defaultTenant && { tenant }),
    ...(team.self !== '' && { owners: team.ownersOf(target), ...(last && { node: team.self }) }),
  };
}
