// Checks the pending alerts that come back after slots without a result. They were kept because samples may have been missing. If the
// samples have come meanwhile, and the expression now gives the alert for those slots, `for` goes on. Otherwise it begins again.
import type { Alerts, Sighting } from './alerts.ts';
import type { EvaluationPorts } from './contracts.ts';
import type { AlertingRule, RuleGroup } from './definitions.ts';
import { sightedAt } from './stored-state.ts';

/** Each slot costs a query. Earlier ones count as without a result. */
const slotsMax = 120;

/** `before`, in which each such alert is active since the slot after its last one without a result. */
export async function confirmed(
  group: RuleGroup,
  rule: AlertingRule,
  before: Alerts,
  seen: readonly Sighting[],
  slotMs: number,
  ports: EvaluationPorts,
): Promise<Alerts> {
  let unsure = seen.flatMap(({ labels }) => {
    const alert = before.get(labels.key());
    return alert?.state === 'pending' && alert.absentSinceMs !== undefined ? alert : [];
  });
  if (unsure.length === 0) return before;
  const alerts = new Map(before);
  for (let count = 1; ; count++) {
    const pastMs = slotMs - count * group.intervalMs;
    unsure = unsure.filter(({ absentSinceMs = slotMs }) => absentSinceMs <= pastMs);
    if (unsure.length === 0) return alerts;
    const past =
      count > slotsMax ? new Map() : await sightedAt(group, { ...rule, annotationTemplates: [] }, pastMs, ports);
    // As in Prometheus, an expression that fails changes no alert.
    if (!past) continue;
    for (const alert of unsure)
      if (!past.has(alert.labels.key()))
        alerts.set(alert.labels.key(), { ...alert, activeAtMs: pastMs + group.intervalMs });
    unsure = unsure.filter(({ labels }) => past.has(labels.key()));
  }
}
