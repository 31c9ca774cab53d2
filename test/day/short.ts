// The short form: ten scripted targets of 50 series and twenty rules, every two seconds, for two minutes at most.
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
/** A round that begins now ends within the two minutes, also if it restarts all members and then needs all its patience. */
const lastBeginMs = 65 * secondMs;

export async function runShortDay(setting: Setting): Promise<void> {
  const day = await Day.begin(setting, { size, patienceMs });
  // Every other round leaves the members alone. Even a machine that is slow to start the servers gets a round of each kind.
  for (let round = 0; round < 2 || setting.findings.elapsedMs < lastBeginMs; round++) await day.round(round % 2 === 1);
}
