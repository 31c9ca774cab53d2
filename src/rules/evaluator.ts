// Evaluates the rules of one group for one slot, in their order. A rule whose expression fails writes nothing, sends nothing, and keeps
// its state. If the node can't query or write, the whole evaluation rejects. It may be repeated, here or elsewhere, and then writes the
// same timestamps.
//
// A rule also fails if samples that it reads are known to be missing, because a stored result has no warning. Its firing alerts are
// still sent, or Alertmanager would resolve them.
import { type Alert, isActive, isDue, nextAlerts, noticeOf, samplesOf } from './alerts.ts';
import type { AlertNotice, Delivery, EvaluationPorts, RuleResult, RuleSample } from './contracts.ts';
import { batchesOf, type Rule, type RuleGroup } from './definitions.ts';
import { endsOf, overLimit, recorded, sighted } from './results.ts';
import { lookBackMs, markOf, noState, type RuleState, statesBefore } from './stored-state.ts';

export interface SlotTerms {
  readonly slotMs: number;
  /** True while senders may still be catching up. */
  readonly isCareful: boolean;
  notify(notices: readonly AlertNotice[]): Promise<Delivery>;
}

export interface RuleOutcome {
  readonly slotMs: number;
  /** The rules of a batch share its time equally. */
  readonly durationMs: number;
  /** Empty after a success. */
  readonly error: string;
}

/** What a rule is about to store. Without a state it has failed. */
interface Step {
  readonly rule: Rule;
  readonly samples: readonly RuleSample[];
  readonly state?: RuleState;
  /** Of a rule that lacks samples: the state that it had, whose alerts are sent again. */
  readonly kept?: RuleState;
  readonly resultsCount: number;
  error: string;
}

export class GroupEvaluator {
  /** Since the start of the node. */
  readonly counts = { evaluations: 0, failures: 0, samples: 0 };
  readonly #ports: EvaluationPorts;
  readonly #states = new Map<string, RuleState>();
  readonly #outcomes = new Map<string, RuleOutcome>();
  /** By rule, while it lacks samples: its last state, and the last slot that has kept it. The state does not age meanwhile. */
  readonly #kept = new Map<string, { readonly state: RuleState; readonly timeMs: number }>();
  #batches: { readonly of: readonly Rule[]; readonly rules: readonly (readonly Rule[])[] } | undefined;

  constructor(ports: EvaluationPorts) {
    this.#ports = ports;
  }

  outcomeOf(rule: Rule): RuleOutcome | undefined {
    return this.#outcomes.get(rule.id);
  }

  activeAlertsOf(rule: Rule): Alert[] {
    return [...(this.#states.get(rule.id) ?? noState).alerts.values()].filter(isActive);
  }

  /** Returns false if there were alerts that no Alertmanager has taken. */
  async evaluate(group: RuleGroup, terms: SlotTerms): Promise<boolean> {
    if (this.#batches?.of !== group.rules) {
      await this.retire(group, terms.slotMs - group.queryOffsetMs, group.rules);
      this.#batches = { of: group.rules, rules: batchesOf(group.rules) };
    }
    // The next batch needs only the results of this one, not its marks and notifications.
    const endings: Promise<boolean>[] = [];
    try {
      for (const rules of this.#batches.rules) {
        const ending = this.#markAndSend(group, await this.#storeResults(group, rules, terms), terms);
        ending.catch(() => undefined);
        endings.push(ending);
      }
    } finally {
      await Promise.allSettled(endings);
    }
    return (await Promise.all(endings)).every(Boolean);
  }

  /** Ends the series of the rules that this node has evaluated last, except those of `kept`. */
  async retire(group: RuleGroup, timeMs: number, kept: readonly Rule[] = []): Promise<void> {
    const ids = new Set(kept.map(({ id }) => id));
    const removed = [...this.#states].filter(([id]) => !ids.has(id));
    const samples = removed
      .filter(([, state]) => state.timeMs < timeMs && state.timeMs >= timeMs - 2 * group.intervalMs)
      .flatMap(([id, { outputs }]) => [...endsOf(outputs, [], timeMs), markOf(group, id, timeMs, 0)]);
    if (samples.length > 0) await this.#ports.storage.append(samples);
    for (const [id] of removed) this.#states.delete(id);
    for (const map of [this.#outcomes, this.#kept]) for (const id of map.keys()) if (!ids.has(id)) map.delete(id);
  }

  async #storeResults(group: RuleGroup, rules: readonly Rule[], terms: SlotTerms): Promise<Step[]> {
    const { storage, clock } = this.#ports;
    const startedMs = clock.monotonicMs();
    const timeMs = terms.slotMs - group.queryOffsetMs;
    const results = await storage.query(rules.map(({ expression }) => ({ text: expression, timeMs })));
    const working = rules.filter((_, index) => !(results[index] instanceof Error));
    const states = await statesBefore(group, working, timeMs, this.#states, this.#ports);
    const steps: Step[] = [];
    for (const [index, rule] of rules.entries()) {
      const result = results[index] as RuleResult | Error;
      const before = this.#stateBefore(group, rule, states.get(rule.id) ?? noState, timeMs);
      const step = result instanceof Error ? result : await this.#step(group, rule, result, before, terms);
      steps.push(step instanceof Error ? { rule, samples: [], resultsCount: 0, error: step.message } : step);
    }
    await this.#append(steps.filter(({ samples }) => samples.length > 0));
    const durationMs = (clock.monotonicMs() - startedMs) / rules.length;
    for (const step of steps) this.#note(group, step, { slotMs: terms.slotMs, durationMs, error: step.error });
    return steps;
  }

  #stateBefore(group: RuleGroup, rule: Rule, stored: RuleState, timeMs: number): RuleState {
    const kept = this.#kept.get(rule.id);
    const isUsable = kept && kept.timeMs >= timeMs - lookBackMs(group) && kept.state.timeMs < timeMs;
    return isUsable && kept.state.timeMs >= stored.timeMs ? kept.state : stored;
  }

  async #step(
    group: RuleGroup,
    rule: Rule,
    result: RuleResult,
    before: RuleState,
    terms: SlotTerms,
  ): Promise<Step | Error> {
    const { slotMs, isCareful } = terms;
    const timeMs = slotMs - group.queryOffsetMs;
    if (result.lack !== undefined) {
      this.#kept.set(rule.id, { state: before, timeMs });
      this.#states.set(rule.id, before);
      return { rule, samples: [], kept: before, resultsCount: 0, error: `RULE_FAILED: ${result.lack}` };
    }
    const stepOf = (
      samples: readonly RuleSample[],
      resultsCount: number,
      alerts = noState.alerts,
      error = '',
    ): Step => ({
      rule,
      samples: [...samples, ...endsOf(before.outputs, samples, timeMs)],
      state: { timeMs, alerts, outputs: samples.map(({ labels }) => labels) },
      resultsCount,
      error,
    });
    if (rule.kind === 'recording') {
      const samples = recorded(rule, group.limit, result.samples);
      return samples instanceof Error ? samples : stepOf(samples, samples.length);
    }
    const seen = await sighted(rule, group, result.samples, slotMs, this.#ports);
    if (seen instanceof Error) return seen;
    const alerts = nextAlerts(rule, before.alerts, seen, slotMs, isCareful || result.isDoubtful);
    const activeCount = [...alerts.values()].filter(isActive).length;
    // As in Prometheus, a rule above its limit forgets its alerts. The mark of 0 tells other nodes.
    const excess = overLimit(group.limit, activeCount, 'alerts');
    return excess
      ? stepOf([], 0, noState.alerts, excess.message)
      : stepOf(samplesOf(rule, alerts, timeMs), activeCount, alerts);
  }

  /** If samples are refused, each rule writes its own once more, to learn whose they were. */
  async #append(steps: readonly Step[]): Promise<void> {
    const [first, second] = steps;
    const refusal = first && (await this.#ports.storage.append(steps.flatMap(({ samples }) => samples)));
    if (!first || refusal === undefined) return;
    if (!second) first.error = refusal;
    else for (const step of steps) await this.#append([step]);
  }

  #note({ namespace, group }: RuleGroup, { rule, state, resultsCount }: Step, outcome: RuleOutcome): void {
    const { error: reason } = outcome;
    // Once, and not at every slot.
    if (reason !== '' && !this.outcomeOf(rule)?.error)
      this.#ports.log.warn('rule-failed', { namespace, group, rule: rule.name, reason });
    this.#outcomes.set(rule.id, outcome);
    if (state) {
      this.#states.set(rule.id, state);
      this.#kept.delete(rule.id);
    }
    this.counts.evaluations++;
    this.counts.failures += Number(reason !== '');
    this.counts.samples += resultsCount;
  }

  async #markAndSend(group: RuleGroup, steps: readonly Step[], { slotMs, notify }: SlotTerms): Promise<boolean> {
    const { storage } = this.#ports;
    const marks = steps.flatMap(({ rule, state, resultsCount }) =>
      state ? markOf(group, rule.id, state.timeMs, resultsCount) : [],
    );
    const due = steps.flatMap(({ rule, kept = noState, state = kept }) => {
      if (rule.kind === 'recording') return [];
      const alerts = [...state.alerts.values()].filter((alert) => isDue(alert, slotMs));
      return alerts.map((alert) => ({ alert, notice: noticeOf(group, rule, alert, slotMs) }));
    });
    const [delivery] = await Promise.all([
      due.length > 0 ? notify(due.map(({ notice }) => notice)) : 'taken',
      marks.length > 0 && storage.append(marks),
    ]);
    if (delivery !== 'failed') for (const { alert } of due) alert.sentAtMs = slotMs;
    return delivery === 'taken';
  }
}
