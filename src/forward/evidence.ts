// What the failures of one request have shown so far. RequestFacts in decision.ts explains the counts. Times are monotonic.
import type { Blame } from './decision.ts';

export class RequestEvidence {
  triesCount = 0;
  proofsCount = 0;
  failingSinceMs = Infinity;
  #blame: Blame = 'nothing';

  /** A part of the request need not wait again, but it needs proofs of its own. */
  forPart(): RequestEvidence {
    const part = new RequestEvidence();
    part.triesCount = this.triesCount;
    part.failingSinceMs = this.failingSinceMs;
    part.#blame = this.#blame;
    return part;
  }

  /** Proofs hold only for one blame. Otherwise, those of an outage would count against the first 400 after it. */
  noteFailure(blame: Blame, nowMs: number): void {
    this.triesCount++;
    if (blame === this.#blame) return;
    this.#blame = blame;
    this.failingSinceMs = nowMs;
    this.proofsCount = 0;
  }

  noteProbe(isAccepted: boolean): void {
    if (isAccepted) this.proofsCount++;
    else this.triesCount = this.proofsCount = 0;
  }
}
