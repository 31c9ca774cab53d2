// Checks the pending alerts that come back after slots without a result: samples may have been missing, or no node could work. If the
// samples have come meanwhile, and the expression now gives the alert for those slots, `for` goes on. Otherwise it begins again.
import { secondMs } from '../base/index.ts';
import type { Alerts, Sighting } from './alerts.ts';
import type { AlertingRule, RuleGroup } from './definitions.ts';
import type { EvaluationPorts } from './ports.ts';
import { sightedAt } from './stored-state.ts';

/** Each slot costs a query. Beyond these bounds, a slot that had no result ends an alert, and one that nobody has evaluated does not. */
const slotsMax = 120;
const checkMsMax = 30 * secondMs;

/**
 * `before`, in which each such alert is active since its first result after the last slot without one. `isRecovering`: the slots that
 * were skipped are checked too. Those of a slow group are not, as in Prometheus.
 */
export async function confirmed(
  group: RuleGroup,
  rule: AlertingRule,
  before: Alerts,
  seen: readonly Sighting[],
  { slotMs, isRecovering }: { readonly slotMs: number; readonly isRecovering: boolean },
  ports: EvaluationPorts,
): Promise<Alerts> {
  let unsure = seen.flatMap(({ labels }) => {
    const alert = before.get(labels.key());
    return alert?.state === 'pending' && (isRecovering || alert.absentSinceMs !== undefined) ? alert : [];
  });
  if (unsure.length === 0) return before;
  const alerts = new Map(before);
  const untilMs = ports.clock.monotonicMs() + checkMsMax;
  let activeAtMs = slotMs;
  for (let count = 1; ; count++) {
    const pastMs = slotMs - count * group.intervalMs;
    const isBeyond = count > slotsMax || ports.clock.monotonicMs() > untilMs;
    unsure = unsure.filter(({ seenAtMs, absentSinceMs = slotMs }) =>
      isBeyond ? absentSinceMs <= pastMs : seenAtMs < pastMs,
    );
    if (unsure.length === 0) return alerts;
    const past = isBeyond ? new Map() : await sightedAt(group, { ...rule, annotationTemplates: [] }, pastMs, ports);
    // As in Prometheus, an expression that fails changes no alert.
    if (!past) continue;
    for (const alert of unsure)
      if (!past.has(alert.labels.key())) alerts.set(alert.labels.key(), { ...alert, activeAtMs });
    unsure = unsure.filter(({ labels }) => past.has(labels.key()));
    activeAtMs = pastMs;
  }
}
