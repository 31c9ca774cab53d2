// Runs a file of unit tests for rules, as `promtool test rules` does, with the evaluator that a node uses.
import { errorText, minuteMs } from '../../base/index.ts';
import { ConfigFile } from '../../documents/yaml/index.ts';
import { compareUtf8, Labels } from '../../model/index.ts';
import type { Clock, Log } from '../../ports/index.ts';
import { areEqualHistograms, histogramLabel, withoutEmptyBuckets } from '../../promql/histograms/index.ts';
import { parseStarts, parseValues, type ScriptValue } from '../../promql/notation/index.ts';
import { formatDuration, formatSampleValue } from '../../promql/numbers/index.ts';
import type { RuleSample, TextPairs } from '../contracts.ts';
import { type GroupDefinition, type RuleGroup, withGlobal } from '../definitions.ts';
import { GroupEvaluator } from '../evaluator.ts';
import { groupsOfFile } from '../rule-file.ts';
import { unitFileShape, type UnitTest } from './file-shape.ts';
import { MemoryStorage } from './memory-storage.ts';

export interface UnitTestFiles {
  readText(path: string): string;
  /** The paths of the rule files that a pattern in the test's file names. */
  findFiles(pattern: string): string[];
}

/** Errors of rules are reported as failures. */
const silent: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silent };

/** Returns what has failed, each with its line. `isChosen` gets the name of each test. Throws RULES_INVALID. */
export async function runUnitTests(
  path: string,
  files: UnitTestFiles,
  clock: Clock,
  isChosen: (name: string) => boolean,
  usesStartTimestamps = false,
): Promise<string[]> {
  // Like promtool, this reads only the first document.
  const [file] = ConfigFile.each(files.readText(path), path, 'RULES_INVALID');
  const given = file.parseLaxly(unitFileShape);
  const order = given.group_eval_order;
  if (new Set(order).size < order.length) throw file.mistake(['group_eval_order'], 'a group is named twice');
  const rank = ({ group }: GroupDefinition): number => Math.max(0, order.indexOf(group));
  const definitions = [...new Set(given.rule_files.flatMap((pattern) => files.findFiles(pattern)))]
    .flatMap((found) => groupsOfFile({ text: files.readText(found), path: found, namespace: found }))
    .sort((a, b) => rank(a) - rank(b));
  const failures: string[] = [];
  for (const [index, test] of given.tests.entries()) {
    if (!isChosen(test.name)) continue;
    const fail = (at: readonly (string | number)[], what: string): void => {
      const subject = test.name === '' ? '' : `test ${JSON.stringify(test.name)}`;
      failures.push(errorText(file.mistake(['tests', index, ...at].map(String), what, subject)));
    };
    await new UnitRun(test, definitions, given.evaluation_interval || minuteMs, {
      clock,
      fail,
      isFuzzy: given.fuzzy_compare,
      usesStartTimestamps,
    }).run();
  }
  return failures;
}

interface RunTerms {
  readonly clock: Clock;
  readonly isFuzzy: boolean;
  readonly usesStartTimestamps: boolean;
  fail(at: readonly (string | number)[], what: string): void;
}

function pairsText(pairs: TextPairs): string {
  const sorted = [...new Map(pairs)].sort(([a], [b]) => compareUtf8(a, b));
  return `{${sorted.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(', ')}}`;
}

const alertText = (labels: TextPairs, annotations: TextPairs): string =>
  `labels ${pairsText(labels)}, annotations ${pairsText(annotations)}`;

type ComparedSample = Omit<RuleSample, 'timeMs'>;

const sampleText = ({ labels, value, histogram }: ComparedSample): string =>
  `${labels.toString()} ${histogram ? histogramLabel(histogram) : formatSampleValue(value)}`;

function difference(expected: readonly string[], found: readonly string[]): string {
  const listed = (lines: readonly string[]): string => lines.map((line) => `\n    ${line}`).join('') || ' nothing';
  return `\n  expected${listed(expected)}\n  found${listed(found)}`;
}

/** Whether no other number lies between them. */
function areNeighbours(a: number, b: number): boolean {
  const [bitsA = 0n, bitsB = 0n] = new BigInt64Array(Float64Array.of(a, b).buffer);
  return bitsA - bitsB === 1n || bitsB - bitsA === 1n;
}

class UnitRun {
  readonly #test: UnitTest;
  readonly #stepMs: number;
  readonly #terms: RunTerms;
  readonly #storage: MemoryStorage;
  readonly #groups: readonly { readonly group: RuleGroup; readonly evaluator: GroupEvaluator }[];

  constructor(test: UnitTest, definitions: readonly GroupDefinition[], stepMs: number, terms: RunTerms) {
    const storage = new MemoryStorage(stepMs, terms.usesStartTimestamps);
    const global = {
      intervalMs: stepMs,
      queryOffsetMs: 0,
      generatedOffsetMs: 0,
      externalLabels: Labels.of(test.external_labels),
    };
    this.#test = test;
    this.#stepMs = stepMs;
    this.#terms = terms;
    this.#storage = storage;
    // Every group is evaluated at every step, whatever its own interval is.
    this.#groups = definitions.map((definition) => ({
      group: withGlobal({ ...definition, intervalMs: undefined }, global, test.external_url),
      evaluator: new GroupEvaluator({ storage, clock: terms.clock, log: silent }),
    }));
  }

  async run(): Promise<void> {
    const { start_timestamp: startMs, alert_rule_test: alertTests, promql_expr_test: queryTests } = this.#test;
    const lastMs = [...alertTests, ...queryTests].reduce((latest, each) => Math.max(latest, each.eval_time), 0);
    if (!(await this.#load(lastMs))) return;
    for (let passedMs = 0; passedMs <= lastMs; passedMs += this.#stepMs) {
      this.#storage.showUntil(startMs + passedMs);
      if (!(await this.#evaluate(passedMs))) return;
      for (const [index, { eval_time: atMs }] of alertTests.entries()) {
        if (atMs >= passedMs && atMs < passedMs + this.#stepMs) this.#checkAlerts(index);
      }
    }
    for (const index of queryTests.keys()) await this.#checkQuery(index);
  }

  /** Loads the input up to `lastMs`, because no query sees later samples. Returns false if a series is too long. */
  async #load(lastMs: number): Promise<boolean> {
    const { start_timestamp: startMs, interval, input_series: inputs } = this.#test;
    const intervalMs = interval || this.#stepMs;
    // Of two entries for one series, the last one counts.
    for (const input of new Map(inputs.map((each) => [each.series.key(), each])).values()) {
      let values: ScriptValue[];
      try {
        values = parseValues(input.values, Math.floor(lastMs / intervalMs) + 1);
      } catch (error) {
        this.#terms.fail(
          ['input_series', inputs.indexOf(input), 'values'],
          `${errorText(error)} until the last eval_time`,
        );
        return false;
      }
      const samples = values.flatMap((value, index): RuleSample[] => {
        const sample = {
          labels: input.series,
          timeMs: startMs + index * intervalMs,
          value: typeof value === 'number' ? value : 0,
        };
        if (value === 'omitted') return [];
        return [
          typeof value === 'object'
            ? { ...sample, histogram: value.histogram }
            : { ...sample, isStale: value === 'stale' },
        ];
      });
      await this.#storage.append(samples);
      const starts = parseStarts(input.start_timestamps, values.length).flatMap(
        (afterMs, index): [number, number][] => {
          const timeMs = startMs + index * intervalMs;
          return afterMs === undefined ? [] : [[timeMs, timeMs + afterMs]];
        },
      );
      if (starts.length > 0) this.#storage.addStarts(input.series, new Map(starts));
    }
    return true;
  }

  /** Returns false if a rule has failed. */
  async #evaluate(passedMs: number): Promise<boolean> {
    let isWell = true;
    for (const { group, evaluator } of this.#groups) {
      await evaluator.evaluate(group, {
        slotMs: this.#test.start_timestamp + passedMs,
        isRecovering: false,
        notify: async () => 'taken',
      });
      for (const rule of group.rules) {
        const { error } = evaluator.outcomeOf(rule) ?? {};
        if (error) this.#terms.fail([], `the rule ${rule.name} fails at ${formatDuration(passedMs)}: ${error}`);
        isWell &&= !error;
      }
    }
    return isWell;
  }

  #checkAlerts(index: number): void {
    const {
      alertname,
      eval_time: atMs,
      exp_alerts: wanted,
    } = this.#test.alert_rule_test[index] as UnitTest['alert_rule_test'][number];
    const found = this.#groups
      .flatMap(({ group, evaluator }) =>
        group.rules.flatMap((rule) => (rule.name === alertname ? evaluator.activeAlertsOf(rule) : [])),
      )
      .filter(({ state }) => state === 'firing')
      .map(({ labels, annotations }) => alertText(labels.entries(), annotations))
      .sort();
    const expected = wanted
      .map((each) => alertText([...each.exp_labels, ['alertname', alertname]], each.exp_annotations))
      .sort();
    if (found.join('\n') === expected.join('\n')) return;
    this.#terms.fail(
      ['alert_rule_test', index],
      `${alertname} at ${formatDuration(atMs)}${difference(expected, found)}`,
    );
  }

  async #checkQuery(index: number): Promise<void> {
    const {
      expr,
      eval_time: atMs,
      exp_samples: wanted,
    } = this.#test.promql_expr_test[index] as UnitTest['promql_expr_test'][number];
    const fail = (what: string): void =>
      this.#terms.fail(['promql_expr_test', index], `${expr.trim()} at ${formatDuration(atMs)}${what}`);
    const [result] = await this.#storage.query([{ text: expr, timeMs: this.#test.start_timestamp + atMs }]);
    if (!result || result instanceof Error) return fail(`: ${result?.message}`);
    const inOrder = (samples: readonly ComparedSample[]): ComparedSample[] =>
      samples.toSorted((a, b) => Labels.compare(a.labels, b.labels));
    const expected = inOrder(wanted);
    const found = inOrder(result.samples);
    const areEqual =
      expected.length === found.length &&
      expected.every((sample, i) => this.#isEqual(sample, found[i] as ComparedSample));
    if (!areEqual) fail(difference(expected.map(sampleText), found.map(sampleText)));
  }

  #isEqual(a: ComparedSample, b: ComparedSample): boolean {
    if (!a.labels.equals(b.labels) || !a.histogram !== !b.histogram) return false;
    if (a.histogram && b.histogram)
      return areEqualHistograms(withoutEmptyBuckets(a.histogram), withoutEmptyBuckets(b.histogram));
    return a.value === b.value || (this.#terms.isFuzzy && areNeighbours(a.value, b.value));
  }
}
