// What the failures of one request have shown so far. RequestFacts in decision.ts explains the counts. Times are monotonic.
import type { Blame } from './decision.ts';

export class RequestEvidence {
  triesCount = 0;
  proofsCount = 0;
  failingSinceMs = Infinity;
  provenSinceMs = Infinity;
  #blame: Blame = 'nothing';

  /** A part of the request need not wait again, but it needs proofs of its own. */
  forPart(): RequestEvidence {
    const part = new RequestEvidence();
    part.triesCount = this.triesCount;
    part.failingSinceMs = this.failingSinceMs;
    part.provenSinceMs = this.provenSinceMs;
    part.#blame = this.#blame;
    return part;
  }

  /** Proofs hold only for one blame. Otherwise, the minutes in which a shard was down would count against its first 500. */
  noteFailure(blame: Blame, nowMs: number): void {
    this.triesCount++;
    if (blame === this.#blame) return;
    this.#blame = blame;
    this.failingSinceMs = nowMs;
    this.#forgetProofs();
  }

  noteProof(nowMs: number): void {
    this.proofsCount++;
    this.provenSinceMs = Math.min(this.provenSinceMs, nowMs);
  }

  noteRefusedProbe(): void {
    this.triesCount = 0;
    this.#forgetProofs();
  }

  #forgetProofs(): void {
    this.proofsCount = 0;
    this.provenSinceMs = Infinity;
  }
}
