// Finds the time at which samples begin, with few questions.
import { hourMs } from '../base/index.ts';

const precisionMs = 2 * hourMs;

/**
 * A time at most two hours before the first one for which `holds` is true. It must be true for `to`. The search goes outwards from a guess
 * in growing strides, and then bisects, so that a near time takes few requests.
 */
export async function searchTime(
  from: number,
  to: number,
  guessMs: number,
  holds: (timeMs: number) => Promise<boolean>,
): Promise<number> {
  let before = from;
  let after = to;
  let triedMs = Math.min(Math.max(guessMs, from + precisionMs), to - precisionMs);
  for (let strideMs = precisionMs; after - before > precisionMs; strideMs *= 4) {
    const isEarlier = await holds(triedMs);
    if (isEarlier) after = triedMs;
    else before = triedMs;
    const middleMs = Math.floor((before + after) / 2);
    triedMs = isEarlier ? Math.max(middleMs, after - strideMs) : Math.min(middleMs, before + strideMs);
  }
  return before;
}
