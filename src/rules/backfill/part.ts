// The results of a recording rule at the slots of a past range, as they would have been then. A long range is done in *parts*, so that
// each fits into memory and into one request.
import { TimbalaError } from '../../base/index.ts';
import type { RuleQuery, RuleResult, RuleSample, RuleStorage } from '../contracts.ts';
import { type RecordingRule, type RuleGroup, slotsOf } from '../definitions.ts';
import { recorded } from '../results.ts';

/** A part has about this many samples, from at most this many slots. */
const samplesUsual = 200_000;
const slotsMax = 5000;
/** The slots of a part that are evaluated one by one. */
const singleSlotsMax = 64;
/** In a rule these mean its slot, and in a query over many slots something else. */
const timesOfQuery = /\b(?:start|end|step|range)\(\)/;

export interface GroupedRule {
  readonly group: RuleGroup;
  readonly rule: RecordingRule;
}

export interface BackfillTask extends GroupedRule {
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
  readonly storage: RuleStorage;
}

const byTime = (samples: readonly RuleSample[]): Map<number, RuleSample[]> =>
  Map.groupBy(samples, ({ timeMs }) => timeMs);

/** A part's methods throw RULE_FAILED, READ_INCOMPLETE, and the errors of the storage. */
export class EvaluatedPart {
  readonly task: BackfillTask;
  readonly #firstMs: number;
  #slotsCount: number;
  #found = new Map<number, readonly RuleSample[] | Error>();

  /** Has all slots of the range, and no results yet. */
  constructor(task: BackfillTask) {
    const { group, startMs, endMs } = task;
    const { intervalMs, queryOffsetMs } = group;
    this.task = task;
    this.#firstMs = slotsOf(group)(startMs + queryOffsetMs - 1) + intervalMs - queryOffsetMs;
    this.#slotsCount = Math.max(0, Math.floor((endMs - this.#firstMs) / intervalMs) + 1);
  }

  /** The first part of the range, with its results. */
  static async of(task: BackfillTask): Promise<EvaluatedPart> {
    const part = new EvaluatedPart(task);
    if (part.#slotsCount > 0) await part.#evaluateFirstSlots();
    return part;
  }

  /** The times of the results. */
  get slotsMs(): number[] {
    return Array.from({ length: this.#slotsCount }, (_, slot) => this.#timeOf(slot));
  }

  /** Where the next part begins. The range is done if this is after its end. */
  get nextMs(): number {
    return this.#timeOf(this.#slotsCount);
  }

  #timeOf(slot: number): number {
    return this.#firstMs + slot * this.task.group.intervalMs;
  }

  async #evaluateFirstSlots(): Promise<void> {
    const { expression: text } = this.task.rule;
    const mostCount = Math.min(slotsMax, this.#slotsCount);
    // Some slots of the longest part show how many series there are.
    const probes = await this.#ask(
      [0, mostCount >> 1, mostCount - 1].map((slot) => ({ text, timeMs: this.#timeOf(slot), isRecorded: true })),
    );
    const seriesCount = Math.max(1, ...probes.map((probe) => (probe instanceof Error ? 0 : probe.samples.length)));
    this.#slotsCount = Math.min(mostCount, Math.ceil(samplesUsual / seriesCount));
    // One slot that fails makes a query over many fail. So the part shrinks until it ends before that slot, or is short.
    while (!timesOfQuery.test(text)) {
      const result = await this.#askAll(text, true);
      if (!(result instanceof Error)) return void (this.#found = byTime(result.samples));
      if (this.#slotsCount <= singleSlotsMax) break;
      this.#slotsCount = Math.ceil(this.#slotsCount / 2);
    }
    this.#slotsCount = Math.min(this.#slotsCount, singleSlotsMax);
    await this.evaluateAt([this.#timeOf(-1), ...this.slotsMs]);
  }

  /** Evaluates the rule at each of these times by itself. */
  async evaluateAt(timesMs: readonly number[]): Promise<void> {
    const results = await this.#ask(
      timesMs.map((timeMs) => ({ text: this.task.rule.expression, timeMs, isRecorded: true })),
    );
    for (const [index, result] of results.entries())
      this.#found.set(timesMs[index] as number, result instanceof Error ? result : result.samples);
  }

  /** What the rule records at a slot, or at the one before the first. An error is that which the running rule would have had. */
  resultsAt(timeMs: number): RuleSample[] | Error {
    const found = this.#found.get(timeMs) ?? [];
    return found instanceof Error ? found : recorded(this.task.rule, this.task.group.limit, found);
  }

  /** By time: the results of another expression at the slots. */
  async evaluate(text: string): Promise<Map<number, RuleSample[]>> {
    const result = this.#slotsCount > 0 ? await this.#askAll(text) : { samples: [] };
    if (result instanceof Error) throw this.failed(result.message);
    return byTime(result.samples);
  }

  async #askAll(text: string, isRecorded = false): Promise<RuleResult | Error> {
    const until = { endMs: this.#timeOf(this.#slotsCount - 1), stepMs: this.task.group.intervalMs };
    return (await this.#ask([{ text, timeMs: this.#timeOf(-1), until, isRecorded }]))[0] as RuleResult | Error;
  }

  async #ask(queries: readonly RuleQuery[]): Promise<(RuleResult | Error)[]> {
    const results = await this.task.storage.query(queries);
    // A result that is too low could not be corrected by writing it again.
    if (results.some((result) => !(result instanceof Error) && result.mayLackSamples))
      throw new TimbalaError('READ_INCOMPLETE', 'samples may be missing; wait until all members are back');
    return results;
  }

  /** Throws RULE_FAILED if the node refuses a sample. */
  async store(samples: readonly RuleSample[]): Promise<void> {
    const refusal = samples.length > 0 ? await this.task.storage.append(samples) : undefined;
    if (refusal !== undefined) throw this.failed(refusal);
  }

  failed(reason: string): TimbalaError {
    return new TimbalaError(
      'RULE_FAILED',
      `${this.task.rule.name}, from ${new Date(this.#firstMs).toISOString()}: ${reason}`,
    );
  }
}
