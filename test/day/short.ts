// The short form: ten scripted targets of 50 series and twenty rules, every two seconds.
import { secondMs } from '../../src/base/index.ts';
import { Day, type Setting } from './day.ts';
import type { LoadSize } from './load.ts';

const size: LoadSize = {
  scrapeIntervalMs: 2 * secondMs,
  ruleIntervalMs: 2 * secondMs,
  podsCount: 5,
  hostsCount: 5,
  queuesCount: 19,
  moreText: () => '',
  moreRules: {},
};
const patienceMs = 30 * secondMs;
/** Enough for every event of the world. */
const roundsCount = 4;
/** A round with a finding takes all its patience. A later one would not end within the two minutes. */
const lastBeginMs = 65 * secondMs;

export async function runShortDay(setting: Setting): Promise<void> {
  const { findings } = setting;
  const day = await Day.begin(setting, { size, patienceMs });
  const isOutOfTime = (): boolean => findings.count > 0 && findings.elapsedMs > lastBeginMs;
  for (let round = 0; round < roundsCount; round++) {
    // Every other round leaves the members alone. Each day has a round of both kinds.
    await day.round(round % 2 === 1);
    if (round > 0 && isOutOfTime()) return;
  }
  await day.end();
}
