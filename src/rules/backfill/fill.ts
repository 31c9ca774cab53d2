// Gives a recording rule its history: evaluates it at the slots of a past range, as it would have been evaluated then.
//
// A series gets no sample where it has one within the interval before. So a run can be repeated, and a history that a Prometheus has
// recorded at other seconds is not doubled.
import { TimbalaError } from '../base/index.ts';
import { Labels, metricNameLabel } from '../model/index.ts';
import type { RuleResult, RuleSample, RuleStorage } from './contracts.ts';
import { type RecordingRule, type RuleGroup, slotsOf } from './definitions.ts';
import { endsOf, recorded } from './results.ts';

/** One call makes about this many samples, from at most this many slots. */
const samplesUsual = 200_000;
const slotsMax = 5000;

export interface BackfillProgress {
  readonly samplesCount: number;
  /** Where the next call goes on. The range is done if this is after its end. */
  readonly nextMs: number;
}

/** Does a first part of the closed range. Throws RULE_FAILED, READ_INCOMPLETE, and the errors of the storage. */
export async function backfill(
  group: RuleGroup,
  rule: RecordingRule,
  startMs: number,
  endMs: number,
  storage: RuleStorage,
): Promise<BackfillProgress> {
  const { intervalMs, queryOffsetMs, limit } = group;
  const firstMs = slotsOf(group)(startMs + queryOffsetMs - 1) + intervalMs - queryOffsetMs;
  if (firstMs > endMs) return { samplesCount: 0, nextMs: firstMs };
  const failed = (reason: string): TimbalaError =>
    new TimbalaError('RULE_FAILED', `${rule.name}, from ${new Date(firstMs).toISOString()}: ${reason}`);
  const evaluate = async (text: string, timeMs: number, lastMs: number): Promise<Map<number, RuleSample[]>> => {
    const result = (await storage.query([{ text, timeMs, until: { endMs: lastMs, stepMs: intervalMs } }]))[0] as
      | RuleResult
      | Error;
    if (result instanceof Error) throw failed(result.message);
    // A result that is too low could not be corrected by writing it again.
    if (result.isDoubtful)
      throw new TimbalaError('READ_INCOMPLETE', 'samples may be missing; wait until all members are back');
    return Map.groupBy(result.samples, (sample) => sample.timeMs);
  };
  const lastOf = (slotsCount: number): number =>
    firstMs + Math.min(slotsCount - 1, Math.floor((endMs - firstMs) / intervalMs)) * intervalMs;
  // Some slots of the longest part show how many series there are.
  const probesMs = [1, slotsMax / 2, slotsMax].map(lastOf);
  const probes = await storage.query(probesMs.map((timeMs) => ({ text: rule.expression, timeMs })));
  const seriesCount = Math.max(1, ...probes.map((probe) => (probe instanceof Error ? 0 : probe.samples.length)));
  const lastMs = lastOf(Math.min(slotsMax, Math.ceil(samplesUsual / seriesCount)));
  const found = await evaluate(rule.expression, firstMs - intervalMs, lastMs);
  const selector = Labels.of([...rule.labels, [metricNameLabel, rule.name]]).toString();
  const stored = await evaluate(`present_over_time(${selector}[${intervalMs}ms])`, firstMs, lastMs);
  const samples: RuleSample[] = [];
  let before: readonly Labels[] = [];
  for (let timeMs = firstMs - intervalMs; timeMs <= lastMs; timeMs += intervalMs) {
    const results = recorded(rule, limit, found.get(timeMs) ?? []);
    if (results instanceof Error) throw failed(results.message);
    const present = new Set(stored.get(timeMs)?.map(({ labels }) => labels.with(metricNameLabel, rule.name).key()));
    for (const sample of timeMs < firstMs ? [] : [...results, ...endsOf(before, results, timeMs)]) {
      if (!present.has(sample.labels.key())) samples.push(sample);
    }
    before = results.map(({ labels }) => labels);
  }
  const refusal = samples.length > 0 ? await storage.append(samples) : undefined;
  if (refusal !== undefined) throw failed(refusal);
  return { samplesCount: samples.filter(({ isStale }) => !isStale).length, nextMs: lastMs + intervalMs };
}
