// The *progress* of a group says which owner has done which slot. It is the series `timbala_rule_group_slot`, with one sample at each
// slot. Of two values for one timestamp the larger stays, so later stages have larger values.
import { fallBackTo, secondMs } from '../base/index.ts';
import type { RuleSample, RuleStorage } from './contracts.ts';
import { type RuleGroup, slotName } from './definitions.ts';
import { labelsOfGroup } from './stored-state.ts';

/**
 * Added to the rank minus 1,000. `begun` also stands at the slots that pass while an owner works on an earlier one. `left`: a claim was
 * given up; unlike `failed`, it had been acknowledged, so there was no outage. In the last two stages the slot needs nothing more for
 * now. `early`: samples may still have been on their way, so the slot will be evaluated again. `unsent`: no Alertmanager has taken the
 * alerts.
 */
const stages = { begun: 0, left: 0.25, failed: 0.5, early: 0.625, unsent: 0.75 } as const;
const base = -1000;
/** Of a claim that makes nobody wait. It only shows that an owner could work, and any other entry replaces it. */
export const noRank = -1;

export type SlotProgress =
  | { readonly stage: keyof typeof stages; readonly rank: number }
  | { readonly stage: 'done'; readonly durationMs: number };

/** By slot, in time order. */
export type GroupProgress = ReadonlyMap<number, SlotProgress>;

/** Whether an owner has come to the end of the slot. */
export const isStored = (entry: SlotProgress): boolean => entry.stage === 'done' || stages[entry.stage] >= stages.early;

export const newestStoredIn = (progress: GroupProgress): number | undefined =>
  [...progress].findLast(([, entry]) => isStored(entry))?.[0];

/** `beside`: samples that share the write. */
export async function writeProgress(
  storage: RuleStorage,
  group: RuleGroup,
  timeMs: number,
  entry: SlotProgress,
  beside: readonly RuleSample[] = [],
): Promise<void> {
  const value =
    entry.stage === 'done'
      ? Math.max(1, Math.round(entry.durationMs)) / secondMs
      : base + entry.rank + stages[entry.stage];
  await storage.append([...beside, { labels: labelsOfGroup(slotName, group), timeMs, value }]);
}

/** What an owner tells the others during one evaluation. If such a write fails, the next owner evaluates too, which does no harm. */
export class Claims {
  readonly #tell: (slotMs: number, stage: keyof typeof stages) => Promise<boolean>;
  #newestMs: number;
  #told: Promise<boolean> | undefined;
  #mayExtend = true;

  constructor(storage: RuleStorage, group: RuleGroup, rank: number, slotMs: number) {
    this.#tell = (timeMs, stage) =>
      writeProgress(storage, group, timeMs, { stage, rank }).then(() => true, fallBackTo(false));
    this.#newestMs = slotMs;
  }

  /** Claims the slot, unless it or a later one is claimed. */
  begin(): void {
    this.#told ??= this.#tell(this.#newestMs, 'begun');
  }

  /** Claims a later slot. A claim also shows that there was no outage, so it needs the one before to be acknowledged. Never rejects. */
  async extendTo(slotMs: number): Promise<void> {
    if (slotMs <= this.#newestMs || !this.#mayExtend) return;
    this.#newestMs = slotMs;
    this.#mayExtend = false;
    this.#mayExtend = await (this.#told = this.#tell(slotMs, 'begun'));
  }

  giveUp(): void {
    void this.#told?.then((isAcknowledged) => this.#tell(this.#newestMs, isAcknowledged ? 'left' : 'failed'));
  }
}

export async function readProgress(
  storage: RuleStorage,
  group: RuleGroup,
  fromMs: number,
  toMs: number,
  isOfOneCopy = false,
): Promise<GroupProgress> {
  const [samples = []] = await storage.read([{ labels: labelsOfGroup(slotName, group), fromMs, toMs, isOfOneCopy }]);
  return new Map(samples.map(({ timeMs, value }) => [timeMs, entryOf(value)]));
}

function entryOf(value: number): SlotProgress {
  if (value > 0) return { stage: 'done', durationMs: value * secondMs };
  const rank = Math.floor(value - base);
  const names = Object.keys(stages) as (keyof typeof stages)[];
  return { stage: names.find((name) => stages[name] === value - base - rank) ?? 'failed', rank };
}
