// What a rule makes of the result of its expression: recorded samples, or sightings of alerts. Errors have Prometheus's texts.
import { Labels, metricNameLabel } from '../model/index.ts';
import type { Sighting } from './alerts.ts';
import type { EvaluationPorts, RuleSample } from './contracts.ts';
import type { AlertingRule, RecordingRule, RuleGroup } from './definitions.ts';
import { Expansion } from './template/index.ts';

const hasEqualLabels = (all: readonly { readonly labels: Labels }[]): boolean =>
  new Set(all.map(({ labels }) => labels.key())).size < all.length;
const equalLabels = (kind: string): Error =>
  new Error(`vector contains metrics with the same labelset after applying ${kind} labels`);

export const overLimit = (limit: number, count: number, what: string): Error | undefined =>
  limit > 0 && count > limit ? new Error(`exceeded limit of ${limit} with ${count} ${what}`) : undefined;

/** `found`: of one time. */
export function recorded(rule: RecordingRule, limit: number, found: readonly RuleSample[]): RuleSample[] | Error {
  const samples = found.map((sample) => ({
    ...sample,
    labels: Labels.of([...sample.labels.entries(), [metricNameLabel, rule.name], ...rule.labels]),
  }));
  return hasEqualLabels(samples) ? equalLabels('rule') : (overLimit(limit, samples.length, 'series') ?? samples);
}

/** Rejects if a template needs a query that the node can't answer now. */
export async function sighted(
  rule: AlertingRule,
  { externalLabels, externalUrl }: RuleGroup,
  found: readonly RuleSample[],
  slotMs: number,
  { storage }: EvaluationPorts,
): Promise<Sighting[] | Error> {
  const query = async (text: string): Promise<readonly RuleSample[] | Error> => {
    const [result] = await storage.query([{ text, timeMs: slotMs }]);
    return result instanceof Error ? result : (result?.samples ?? []);
  };
  const expansion = new Expansion({ alertName: rule.name, nowMs: slotMs, externalLabels, externalUrl, query });
  const seen: Sighting[] = [];
  for (const sample of found) {
    const own = await expansion.expand(rule.labelTemplates, sample);
    const labels = Labels.of([...sample.labels.entries(), [metricNameLabel, ''], ...own, ['alertname', rule.name]]);
    seen.push({ labels, annotations: await expansion.expand(rule.annotationTemplates, sample), value: sample.value });
  }
  return hasEqualLabels(seen) ? equalLabels('alert') : seen;
}

/** Stale markers for the series of `before` that `samples` do not continue. */
export function endsOf(before: readonly Labels[], samples: readonly RuleSample[], timeMs: number): RuleSample[] {
  const keys = new Set(samples.map(({ labels }) => labels.key()));
  return before
    .filter((labels) => !keys.has(labels.key()))
    .map((labels) => ({ labels, timeMs, value: 0, isStale: true }));
}

export const notAVector = (): Error => new Error('rule result is not a vector or scalar');
