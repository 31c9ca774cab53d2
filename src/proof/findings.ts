// What a proof has found so far. Whatever it could not compare is a finding too, so a proof without findings is complete.
import { errorText } from '../base/index.ts';
import type { Difference } from './metric-proof.ts';
import { Unanswered } from './side.ts';

export interface ProofFinding extends Difference {
  /** Such as the name of a metric. */
  readonly subject: string;
  readonly isDifference: boolean;
}

/** Further requests would only add to the trouble of a server that has failed so often in a row. */
const failuresMax = 3;

export class Findings {
  /** The metrics of which the foreign side has samples. */
  readonly metrics = new Set<string>();
  /** The oldest difference of each subject. */
  readonly differences = new Map<string, ProofFinding>();
  /** The subjects that were not compared in some time. */
  readonly failures = new Set<string>();
  /** Why the proof has not reached its end. */
  earlyEnd: string | undefined;
  readonly #signal: AbortSignal;
  readonly #report: (finding: ProofFinding) => void;
  #failuresCount = 0;

  /** `report` is called at once with the first difference, and the first failure, of each subject. */
  constructor(signal: AbortSignal, report: (finding: ProofFinding) => void) {
    this.#signal = signal;
    this.#report = report;
  }

  get isEqual(): boolean {
    return this.differences.size + this.failures.size === 0 && this.earlyEnd === undefined && this.metrics.size > 0;
  }

  add(subject: string, difference: Difference): void {
    const finding = { ...difference, subject, isDifference: true };
    if (!this.differences.has(subject)) this.#report(finding);
    this.differences.set(subject, finding);
  }

  /** Undefined if a side has not answered. The caller must stop if that has set `earlyEnd`. */
  async attempt<Result>(
    subject: string,
    timeMs: number | undefined,
    ask: () => Promise<Result>,
  ): Promise<Result | undefined> {
    try {
      const result = await ask();
      this.#failuresCount = 0;
      return result;
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error;
      if (this.#signal.aborted) return void (this.earlyEnd = 'it was interrupted');
      if (!this.failures.has(subject)) this.#report({ subject, timeMs, what: errorText(error), isDifference: false });
      this.failures.add(subject);
      this.#failuresCount = error.isRefusal ? 0 : this.#failuresCount + 1;
      if (this.#failuresCount >= failuresMax) this.earlyEnd = 'three requests in a row have failed';
      return undefined;
    }
  }
}
