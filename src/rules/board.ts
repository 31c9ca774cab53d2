// The *board* of a group says who has done which slot. It is the series `timbala_rule_group_slot`, with one sample at each slot. Of two
// values for one timestamp the larger stays, so the values are chosen such that later stages replace earlier ones.
import { secondMs } from '../base/index.ts';
import type { RuleStorage } from './contracts.ts';
import { type RuleGroup, slotName } from './definitions.ts';
import { labelsOfGroup } from './stored-state.ts';

/**
 * Added to the rank minus 1,000. In the last two stages the results are stored. `early`: samples may still have been on their way, so the
 * slot will be evaluated again. `unsent`: no Alertmanager has taken the alerts.
 */
const stages = { begun: 0, failed: 0.5, early: 0.625, unsent: 0.75 } as const;
const base = -1000;

export type BoardEntry =
  | { readonly stage: keyof typeof stages; readonly rank: number }
  | { readonly stage: 'done'; readonly durationMs: number };

/** Whether the results of the slot are stored. */
export const isStored = (entry: BoardEntry | undefined): boolean =>
  entry !== undefined && entry.stage !== 'begun' && entry.stage !== 'failed';

export async function writeBoard(
  storage: RuleStorage,
  group: RuleGroup,
  timeMs: number,
  entry: BoardEntry,
): Promise<void> {
  const value =
    entry.stage === 'done'
      ? Math.max(1, Math.round(entry.durationMs)) / secondMs
      : base + entry.rank + stages[entry.stage];
  await storage.append([{ labels: labelsOfGroup(slotName, group), timeMs, value }]);
}

/** By slot, in time order. */
export async function readBoard(
  storage: RuleStorage,
  group: RuleGroup,
  fromMs: number,
  toMs: number,
): Promise<Map<number, BoardEntry>> {
  const [samples = []] = await storage.read([{ labels: labelsOfGroup(slotName, group), fromMs, toMs }]);
  return new Map(samples.map(({ timeMs, value }) => [timeMs, entryOf(value)]));
}

function entryOf(value: number): BoardEntry {
  if (value > 0) return { stage: 'done', durationMs: value * secondMs };
  const rank = Math.floor(value - base);
  const names = Object.keys(stages) as (keyof typeof stages)[];
  return { stage: names.find((name) => stages[name] === value - base - rank) ?? 'failed', rank };
}
