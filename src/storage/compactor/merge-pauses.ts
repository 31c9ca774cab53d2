// Lets flushes and other work run during a merge. A merge can take hours, and the node refuses writes if its head fills meanwhile.
import type { Steps } from '../../base/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';

const mergeTurnMs = 250;

/**
 * Pauses regularly, so that the thread answers calls. After a long pause the merge runs for just as long. So it keeps half of the thread
 * even if one flush follows another.
 */
export async function runWithPauses<Result>(clock: Clock, steps: Steps<Result>): Promise<Result> {
  let turnEndMs = clock.monotonicMs() + mergeTurnMs;
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    const pausedMs = clock.monotonicMs();
    if (pausedMs < turnEndMs) continue;
    await sleep(clock, 0);
    const resumedMs = clock.monotonicMs();
    turnEndMs = resumedMs + Math.max(mergeTurnMs, resumedMs - pausedMs);
  }
}
