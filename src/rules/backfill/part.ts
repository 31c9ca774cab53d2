// The results of a recording rule at the slots of a past range, as they would have been then. A long range is done in *parts*, so that
// each fits into memory and into one request.
import { TimbalaError } from '../../base/index.ts';
import type { RuleResult, RuleSample, RuleStorage } from '../contracts.ts';
import { type RecordingRule, type RuleGroup, slotsOf } from '../definitions.ts';
import { recorded } from '../results.ts';

/** A part has about this many samples, from at most this many slots. */
const samplesUsual = 200_000;
const slotsMax = 5000;

export interface BackfillTask {
  readonly group: RuleGroup;
  readonly rule: RecordingRule;
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
  readonly storage: RuleStorage;
}

export class EvaluatedPart {
  /** The times of the results. Empty if the range has no slot. */
  readonly slotsMs: readonly number[];
  /** Where the next part begins. The range is done if this is after its end. */
  readonly nextMs: number;
  readonly #task: BackfillTask;
  readonly #firstMs: number;
  #found = new Map<number, RuleSample[]>();

  private constructor(task: BackfillTask, firstMs: number, slotsCount: number) {
    const { intervalMs } = task.group;
    this.#task = task;
    this.#firstMs = firstMs;
    this.slotsMs = Array.from({ length: slotsCount }, (_, slot) => firstMs + slot * intervalMs);
    this.nextMs = firstMs + slotsCount * intervalMs;
  }

  /** The first part of the range. Throws RULE_FAILED, READ_INCOMPLETE, and the errors of the storage; so do the methods. */
  static async of(task: BackfillTask): Promise<EvaluatedPart> {
    const { group, rule, startMs, endMs, storage } = task;
    const { intervalMs, queryOffsetMs } = group;
    const firstMs = slotsOf(group)(startMs + queryOffsetMs - 1) + intervalMs - queryOffsetMs;
    if (firstMs > endMs) return new EvaluatedPart(task, firstMs, 0);
    const mostCount = Math.min(slotsMax, Math.floor((endMs - firstMs) / intervalMs) + 1);
    // Some slots of the longest part show how many series there are.
    const probesMs = [0, mostCount >> 1, mostCount - 1].map((slot) => firstMs + slot * intervalMs);
    const probes = await storage.query(probesMs.map((timeMs) => ({ text: rule.expression, timeMs })));
    const seriesCount = Math.max(1, ...probes.map((probe) => (probe instanceof Error ? 0 : probe.samples.length)));
    const part = new EvaluatedPart(task, firstMs, Math.min(mostCount, Math.ceil(samplesUsual / seriesCount)));
    part.#found = await part.evaluate(rule.expression);
    return part;
  }

  /** By time: the results of any expression at the slots, and at the one before them. */
  async evaluate(text: string): Promise<Map<number, RuleSample[]>> {
    const { group, storage } = this.#task;
    if (this.slotsMs.length === 0) return new Map();
    const until = { endMs: this.nextMs - group.intervalMs, stepMs: group.intervalMs };
    const results = await storage.query([{ text, timeMs: this.#firstMs - group.intervalMs, until }]);
    const result = results[0] as RuleResult | Error;
    if (result instanceof Error) throw this.#failed(result.message);
    // A result that is too low could not be corrected by writing it again.
    if (result.isDoubtful)
      throw new TimbalaError('READ_INCOMPLETE', 'samples may be missing; wait until all members are back');
    return Map.groupBy(result.samples, (sample) => sample.timeMs);
  }

  /** What the rule records at a slot, or at the one before the first. */
  resultsAt(timeMs: number): RuleSample[] {
    const { group, rule } = this.#task;
    const results = recorded(rule, group.limit, this.#found.get(timeMs) ?? []);
    if (results instanceof Error) throw this.#failed(results.message);
    return results;
  }

  /** Throws RULE_FAILED if the node refuses a sample. */
  async store(samples: readonly RuleSample[]): Promise<void> {
    const refusal = samples.length > 0 ? await this.#task.storage.append(samples) : undefined;
    if (refusal !== undefined) throw this.#failed(refusal);
  }

  #failed(reason: string): TimbalaError {
    const from = new Date(this.#firstMs).toISOString();
    return new TimbalaError('RULE_FAILED', `${this.#task.rule.name}, from ${from}: ${reason}`);
  }
}
