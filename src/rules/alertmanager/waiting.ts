// The order in which alerts leave a queue. Tenants take turns, and so do the rules of a tenant, so a flood of alerts delays another alert
// by one request at most. Each tenant has its own bound, at which it loses the oldest alerts of its largest rule.
import type { AlertNotice } from '../contracts.ts';

export interface WaitingAlert {
  readonly notice: AlertNotice;
  readonly sinceMs: number;
  readonly end: (isTaken: boolean) => void;
}

export const ruleOf = ({ notice }: WaitingAlert): string => notice.labels.get('alertname');

/** By the key of their labels, the oldest first. */
type OfRule = Map<string, WaitingAlert>;

export class WaitingAlerts {
  /** By tenant and then by rule. The one that was served last is last. No map is empty. */
  readonly #tenants = new Map<string, Map<string, OfRule>>();

  get length(): number {
    return this.#tenants.values().reduce((sum, rules) => sum + countOf(rules), 0);
  }

  /** Returns the earlier message about the same alert, which it replaces. */
  add(tenant: string, key: string, alert: WaitingAlert): WaitingAlert | undefined {
    const rules = this.#tenants.get(tenant) ?? new Map<string, OfRule>();
    const alerts: OfRule = rules.get(ruleOf(alert)) ?? new Map();
    this.#tenants.set(tenant, rules.set(ruleOf(alert), alerts));
    const earlier = alerts.get(key);
    alerts.delete(key);
    alerts.set(key, alert);
    return earlier;
  }

  /** Removes and returns what a tenant has above `countMax`. */
  takeSurplus(tenant: string, countMax: number): WaitingAlert[] {
    const rules = this.#tenants.get(tenant) ?? new Map<string, OfRule>();
    const surplusCount = countOf(rules) - countMax;
    if (surplusCount <= 0) return [];
    const taken: WaitingAlert[] = [];
    for (const alerts of [...rules.values()].sort((a, b) => b.size - a.size))
      takeWhile(alerts, taken, () => taken.length < surplusCount);
    this.#removeEmpty();
    return taken;
  }

  takeOlderThan(sinceMs: number): WaitingAlert[] {
    const taken: WaitingAlert[] = [];
    for (const rules of this.#tenants.values())
      for (const alerts of rules.values()) takeWhile(alerts, taken, (alert) => alert.sinceMs < sinceMs);
    this.#removeEmpty();
    return taken;
  }

  /** Alerts of the tenant whose turn it is, for as long as `isWanted` says, which must accept the first. Undefined if none waits. */
  takeTurn(isWanted: (alert: WaitingAlert) => boolean): { tenant: string; alerts: WaitingAlert[] } | undefined {
    const [first] = this.#tenants;
    if (!first) return undefined;
    const [tenant, rules] = first;
    const taken: WaitingAlert[] = [];
    const inTurn = [...rules];
    for (const [rule, alerts] of inTurn) {
      const countBefore = taken.length;
      takeWhile(alerts, taken, isWanted);
      if (taken.length > countBefore) moveToEnd(rules, rule, alerts);
    }
    moveToEnd(this.#tenants, tenant, rules);
    this.#removeEmpty();
    return { tenant, alerts: taken };
  }

  #removeEmpty(): void {
    for (const [tenant, rules] of this.#tenants) {
      for (const [rule, { size }] of rules) if (size === 0) rules.delete(rule);
      if (rules.size === 0) this.#tenants.delete(tenant);
    }
  }
}

const countOf = (rules: ReadonlyMap<string, OfRule>): number => rules.values().reduce((sum, { size }) => sum + size, 0);

function takeWhile(alerts: OfRule, taken: WaitingAlert[], isTaken: (alert: WaitingAlert) => boolean): void {
  for (const [key, alert] of alerts) {
    if (!isTaken(alert)) return;
    alerts.delete(key);
    taken.push(alert);
  }
}

function moveToEnd<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
}
