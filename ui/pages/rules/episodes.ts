// When an alert would have fired, from the times at which its expression had a result.

export interface Episode {
  readonly fromS: number;
  readonly toS: number;
}

interface Timing {
  readonly stepS: number;
  readonly forS: number;
  readonly keepFiringForS: number;
}

/** `timesS`: ascending steps. An episode ends at the first step at which the alert would not fire. */
export function episodesOf(timesS: readonly number[], { stepS, forS, keepFiringForS }: Timing): Episode[] {
  const keptS = Math.ceil(keepFiringForS / stepS) * stepS;
  const episodes: Episode[] = [];
  let [activeS, lastS] = [0, Number.NEGATIVE_INFINITY];
  for (const timeS of timesS) {
    const last = episodes.at(-1);
    const isFiring = last !== undefined && timeS <= last.toS;
    if (!isFiring && timeS > lastS + stepS) activeS = timeS;
    if (isFiring) episodes.pop();
    if (isFiring || timeS - activeS >= forS)
      episodes.push({ fromS: isFiring ? last.fromS : timeS, toS: timeS + stepS + keptS });
    lastS = timeS;
  }
  return episodes;
}
