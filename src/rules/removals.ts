// Ends the series of rules that have left their group. Another rule may go on writing them: the group was renamed, or the rule has moved,
// maybe in several requests. A stale marker would cut a hole into such a series, and resolve the alerts that read it.
//
// So a removal waits for two intervals, as in Prometheus, and until each group with a rule of that name has done a slot. Then the series
// that nobody has continued get a marker, dated at the removal. All of this is read from storage, so any owner can do it, and a
// completion of 0 tells the others. If none does, the series end with the look-back of queries. Each owner also ends the series that it
// has left open (open-series.ts).
import { errorMessage, minuteMs, reportIfBug, secondMs } from '../base/index.ts';
import { Labels, metricNameLabel, unionOf } from '../model/index.ts';
import { ruleIdLabel, storedIdsOf } from './alerts.ts';
import type { RulePorts } from './ports.ts';
import { readProgress } from './progress.ts';
import {
  alertsName,
  forStateName,
  partitionOf,
  type RecordingRule,
  type Rule,
  type RuleGroup,
  sinceName,
} from './definitions.ts';
import { endsOf } from './results.ts';
import { lookBackMs, completionOf, newestCompletions } from './stored-state.ts';

/** The look-back of queries. After it, a series has ended without a marker. */
const waitMsMax = 5 * minuteMs;
const retryMsMax = 10 * secondMs;
/** Bounds the memory of a tenant that removes rules all the time. */
const rulesMax = 20_000;

/** What is kept of a rule. Its series take the room of a recording rule's. */
interface RemovedRule extends RecordingRule {
  /** Each of its series has the labels of one of these. */
  readonly outputs: readonly Labels[];
  /** When this node has written series that it has left open. Known once its last evaluation has ended. */
  readonly openTimesMs: Promise<readonly number[]>;
}

interface Removal {
  /** Without its rules. */
  readonly group: RuleGroup;
  readonly atMs: number;
  /** Those that are still to be ended. */
  readonly rules: Set<RemovedRule>;
}

function removedRuleOf(rule: Rule, openTimesMs: RemovedRule['openTimesMs']): RemovedRule {
  const { id, name, labels } = rule;
  const outputs =
    rule.kind === 'recording'
      ? [Labels.of([...labels, [metricNameLabel, name]])]
      : [
          ...[alertsName, forStateName].map((each) => Labels.of({ [metricNameLabel]: each, alertname: name })),
          ...storedIdsOf(rule).map((each) => Labels.of({ [metricNameLabel]: sinceName, [ruleIdLabel]: each })),
        ];
  return { kind: 'recording', id, name, expression: '', labels: [], selectors: [], outputs, openTimesMs };
}

/** Of one tenant. */
export class Removals {
  readonly #ports: RulePorts;
  readonly #groups: () => readonly RuleGroup[];
  /** The oldest first, each with the function that calls off its next attempt. */
  readonly #waiting = new Map<Removal, () => void>();

  /** `groups`: those of the tenant that run now. */
  constructor(ports: RulePorts, groups: () => readonly RuleGroup[]) {
    this.#ports = ports;
    this.#groups = groups;
  }

  /** Of the rules whose series are not yet ended. */
  get names(): string[] {
    return [...this.#waiting.keys()].flatMap(({ rules }) => [...rules].map(({ name }) => name));
  }

  /** Resolves when nothing more will be done for these rules. Never rejects. `openTimesMs`: for each rule. */
  async add(group: RuleGroup, rules: readonly Rule[], openTimesMs: Promise<readonly number[][]>): Promise<void> {
    const { clock } = this.#ports;
    const removal = {
      group: { ...group, rules: [], text: '' },
      atMs: clock.nowMs(),
      rules: new Set(
        rules.map((rule, index) =>
          removedRuleOf(
            rule,
            openTimesMs.then((all) => all[index] ?? []),
          ),
        ),
      ),
    };
    let excess = this.#waiting.keys().reduce((sum, each) => sum + each.rules.size, rules.length - rulesMax);
    for (const [oldest, callOff] of this.#waiting) {
      if (excess <= 0) break;
      excess -= oldest.rules.size;
      callOff();
    }
    return this.#keepTrying(removal);
  }

  stop(): void {
    for (const callOff of this.#waiting.values()) callOff();
  }

  #keepTrying(removal: Removal): Promise<void> {
    const { clock, log } = this.#ports;
    const { intervalMs } = removal.group;
    const retryMs = Math.min(intervalMs, retryMsMax);
    const sinceMs = clock.monotonicMs();
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => resolve(void this.#waiting.delete(removal));
    const tryIn = (delayMs: number, turn: number): void => {
      const timer = clock.setTimer(delayMs, async () => {
        await this.#attempt(removal, turn).catch((error: unknown) => {
          reportIfBug(error);
          log.debug('removed-rule-not-ended', { group: removal.group.group, reason: errorMessage(error) });
        });
        const isOver = removal.rules.size === 0 || clock.monotonicMs() - sinceMs > waitMsMax;
        if (isOver || !this.#waiting.has(removal)) end();
        else tryIn(retryMs, turn + 1);
      });
      this.#waiting.set(removal, () => (timer.cancel(), end()));
    };
    tryIn(Math.min(2 * intervalMs, waitMsMax), 0);
    return promise;
  }

  /** The owner of rank 0 has the first turn. */
  async #attempt({ group, atMs, rules }: Removal, turn: number): Promise<void> {
    const duty = await this.#ports.duty(partitionOf(group));
    if (!duty || turn < duty.rank) return;
    const endMs = atMs - group.queryOffsetMs;
    const names = new Set([...rules].map(({ name }) => name));
    const awaited = new Set<string>();
    for (const other of this.#groups())
      if (other.rules.some(({ name }) => names.has(name)) && !(await this.#hasPassed(other, endMs)))
        for (const { name } of other.rules) awaited.add(name);
    for (const rule of rules) {
      if (awaited.has(rule.name)) continue;
      await this.#end(group, rule, endMs);
      rules.delete(rule);
    }
  }

  /** Whether the group has stored its results for a later time. */
  async #hasPassed(group: RuleGroup, timeMs: number): Promise<boolean> {
    const { storage, clock } = this.#ports;
    const progress = await readProgress(storage, group, timeMs + group.queryOffsetMs + 1, clock.nowMs());
    return progress.values().some(({ stage }) => stage === 'done');
  }

  async #end(group: RuleGroup, rule: RemovedRule, removedMs: number): Promise<void> {
    const { storage, clock, room } = this.#ports;
    const { id } = rule;
    const openTimesMs = await rule.openTimesMs;
    const toMs = clock.nowMs();
    const [completion] = await newestCompletions(
      group,
      [{ id, fromMs: removedMs - lookBackMs(group) }],
      toMs,
      this.#ports,
    );
    const own = this.#groups().find((other) => other.namespace === group.namespace && other.group === group.group);
    // A rule that was put back ends its series itself.
    if (own?.rules.some((other) => other.id === id)) return;
    const lastMs = completion?.value ? completion.timeMs : undefined;
    const timesMs = lastMs === undefined ? openTimesMs : [...openTimesMs, lastMs];
    if (timesMs.length === 0) return;
    // Another owner may have heard of the change later, or have ended the other series already.
    const endMs = Math.max(removedMs, completion?.timeMs ?? 0, Math.max(...timesMs) + 1);
    const admit = room?.admission(group, rule, 'state');
    try {
      for (const labels of rule.outputs) {
        const [samples = []] = await storage.read([{ labels, fromMs: Math.min(...timesMs), toMs, admit }]);
        const written = samples.filter(({ timeMs }) => timesMs.includes(timeMs)).map((sample) => sample.labels);
        const later = samples.filter(({ timeMs }) => timeMs > (lastMs === undefined ? removedMs : endMs));
        await storage.append(endsOf(unionOf([], written), later, endMs));
      }
    } finally {
      room?.settle(group, rule, undefined);
    }
    if (lastMs !== undefined) await storage.append([completionOf(group, id, endMs, 0)]);
  }
}
