// One alert in an ideal Prometheus, which is never away. Written from Prometheus's specification for alert generators, not
// from src/rules.

export const never = Number.POSITIVE_INFINITY;

/** From pending to inactive. */
export interface Episode {
  readonly activeAtMs: number;
  firedMs: number;
  resolvedMs: number;
}

/**
 * `missing`: the condition is true, but samples had not arrived or were out of reach. Prometheus would end the alert. A node keeps it,
 * and asks again when it is back. Only if the result is `still missing` then, `for` of a pending alert begins again.
 */
export type Truth = 'true' | 'false' | 'missing' | 'still missing';

export interface IdealTerms {
  readonly forMs: number;
  readonly keepMs: number;
  /** Those that are evaluated, in time order. */
  readonly slotsMs: readonly number[];
  truthAt(slotMs: number): Truth;
  /** Whether an alert that fires stays at this slot without a result. */
  isKept(slotMs: number): boolean;
}

export function idealEpisodes({ forMs, keepMs, slotsMs, truthAt, isKept }: IdealTerms): Episode[] {
  const episodes: Episode[] = [];
  let open: Episode | undefined;
  let falseSinceMs = never;
  for (const slotMs of slotsMs) {
    const truth = truthAt(slotMs);
    if (truth === 'true') {
      if (!open) episodes.push((open = { activeAtMs: slotMs, firedMs: never, resolvedMs: never }));
      if (slotMs >= open.activeAtMs + forMs) open.firedMs = Math.min(open.firedMs, slotMs);
      falseSinceMs = never;
    } else if (open) {
      falseSinceMs = Math.min(falseSinceMs, slotMs);
      const isHeld = truth !== 'false' || slotMs < falseSinceMs + keepMs || isKept(slotMs);
      if (open.firedMs < never ? isHeld : truth === 'missing') continue;
      open.resolvedMs = slotMs;
      open = undefined;
    }
  }
  return episodes;
}
