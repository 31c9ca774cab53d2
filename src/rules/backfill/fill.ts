// Gives a recording rule its history.
//
// A series gets no sample where it has one within the interval before. So a run can be repeated, and a history that a Prometheus has
// recorded at other seconds is not doubled.
import { Labels, metricNameLabel } from '../../model/index.ts';
import type { RuleSample } from '../contracts.ts';
import { endsOf } from '../results.ts';
import { type BackfillTask, EvaluatedPart } from './part.ts';

export interface BackfillProgress {
  readonly samplesCount: number;
  /** Where the next call goes on. The range is done if this is after its end. */
  readonly nextMs: number;
}

/** Does a first part of the range. Throws the errors of an EvaluatedPart. */
export async function backfill(task: BackfillTask): Promise<BackfillProgress> {
  const { group, rule } = task;
  const part = await EvaluatedPart.of(task);
  const selector = Labels.of([...rule.labels, [metricNameLabel, rule.name]]).toString();
  const stored = await part.evaluate(`present_over_time(${selector}[${group.intervalMs}ms])`);
  const samples: RuleSample[] = [];
  let before: readonly RuleSample[] | undefined;
  for (const timeMs of part.slotsMs) {
    const results = part.resultsAt(timeMs);
    const earlier = (before ?? part.resultsAt(timeMs - group.intervalMs)).map(({ labels }) => labels);
    const present = new Set(stored.get(timeMs)?.map(({ labels }) => labels.with(metricNameLabel, rule.name).key()));
    for (const sample of [...results, ...endsOf(earlier, results, timeMs)]) {
      if (!present.has(sample.labels.key())) samples.push(sample);
    }
    before = results;
  }
  await part.store(samples);
  return { samplesCount: samples.filter(({ isStale }) => !isStale).length, nextMs: part.nextMs };
}
