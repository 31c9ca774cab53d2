// The alerts that Alertmanager may still take as firing, when another owner has gone on with their rule.
//
// That owner can't be relied on to resolve them. It may never have seen them, or this node's last message may have arrived after its own.
// So, as with series (open-series.ts), the node that had an alert looks once whether it has ended.
import { type Alert, noticeOf, validMsOf } from './alerts.ts';
import type { AlertNotice } from './contracts.ts';
import type { AlertingRule, RuleGroup } from './definitions.ts';
import type { EvaluationPorts } from './ports.ts';
import { activeAlertsAt, newestCompletions, type RuleState } from './stored-state.ts';

const isOpen = ({ state, sentAtMs }: Alert): boolean =>
  state === 'firing' || (state === 'resolved' && sentAtMs === undefined);

export class OpenAlerts {
  readonly #handedOver = new WeakSet<RuleState>();

  /** The messages that resolve the alerts of this node's `state` which the newest result of the rule lacks. */
  async handOver(
    group: RuleGroup,
    rule: AlertingRule,
    state: RuleState,
    ports: EvaluationPorts,
  ): Promise<AlertNotice[]> {
    const { clock, room } = ports;
    const ageMsOf = (timeMs: number): number => clock.nowMs() - group.queryOffsetMs - timeMs;
    if (this.#handedOver.has(state) || ageMsOf(state.timeMs) > validMsOf(group)) return [];
    const open = [...state.alerts.values()].filter(isOpen);
    if (open.length === 0) return [];
    const [newest] = await newestCompletions(group, [{ id: rule.id, fromMs: state.timeMs + 1 }], clock.nowMs(), ports);
    if (!newest) return [];
    const active = await activeAlertsAt(group, rule, newest, ports).finally(() => room?.settle(group, rule, undefined));
    // A slot that has begun since may have fired them again.
    if (!active || ageMsOf(newest.timeMs) >= group.intervalMs) return [];
    this.#handedOver.add(state);
    const slotMs = newest.timeMs + group.queryOffsetMs;
    return open
      .filter(({ labels }) => !active.has(labels.key()))
      .map((alert) => noticeOf(group, rule, { ...alert, resolvedAtMs: alert.resolvedAtMs ?? slotMs }, slotMs));
  }
}
