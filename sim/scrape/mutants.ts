// Planted bugs in scraping. The simulator must catch each, by the promise that it breaks.
import { onBug } from '../../src/base/index.ts';
import { runScrapeScenario } from './scenario.ts';
import type { ScrapePlant } from './site.ts';

export interface ScrapeMutant extends ScrapePlant {
  readonly sign: RegExp;
  /** Where the search begins: a seed that has shown the bug. */
  readonly firstSeed?: number;
}

export const scrapeMutants: Readonly<Record<string, ScrapeMutant>> = {
  'the real time as the time of a scrape': {
    sign: /between slots/,
    stored: (samples, timeMs) => samples.map((sample) => ({ ...sample, timeMs })),
  },
  'a late answer that is kept': {
    sign: /counter falls/,
    firstSeed: 136,
    meddle({ runs }) {
      for (const { slots } of runs.values()) slots.endOf = () => Infinity;
    },
  },
  'stale markers at a handover': {
    sign: /handover writes a marker/,
    meddle({ runs, context: { team, outbox, stored } }) {
      for (const { target, layout, slots } of runs
        .values()
        .filter((run) => run.last && team.rankOf(run.target) !== 0)) {
        const timeMs = slots.timeOf(slots.from(team.clock.nowMs()));
        void stored.markers(target, { layout }, {}, timeMs).then((markers) => outbox.send(target.tenant, markers));
      }
    },
  },
  'a takeover that does not ask storage': {
    sign: /has no marker/,
    meddle: ({ context }) => void (context.stored.markersFor = async () => undefined),
  },
  'a time with a fraction': {
    sign: /storage is asked for the times/,
    meddle({ context: { team } }) {
      const nowMs = team.clock.nowMs.bind(team.clock);
      if (!Object.hasOwn(team.clock, 'nowMs')) team.clock.nowMs = () => nowMs() + 0.5;
    },
  },
  'slots by the own clock of a member': {
    sign: /counter falls|a slot has/,
    meddle: ({ context }) => context.team.clock.set(0),
  },
};

/** Returns the first violation as text, or undefined if no seed has one. */
export async function catchScrapeMutant(mutant: ScrapeMutant, seedsMax: number): Promise<string | undefined> {
  // A planted bug may also show as an error of programming.
  using _ = onBug(() => {});
  const { firstSeed = 1 } = mutant;
  for (let seed = firstSeed; seed < firstSeed + seedsMax; seed++) {
    const first = (await runScrapeScenario(seed, mutant)).violations.find((what) => mutant.sign.test(what));
    if (first) return `seed ${seed}: ${first}`;
  }
  return undefined;
}
