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
  let activeS = 0;
  let lastS = Number.NEGATIVE_INFINITY;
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

/**
 * `query` without the series that are never there for as long as `forS` in the range. Undefined if that would leave out none. The steps
 * of a subquery are round times, unlike those of the range, so a series may be there at one step less.
 */
export function lastingSeriesOf(
  query: string,
  { start, end }: { readonly start: number; readonly end: number },
  { stepS, forS }: Timing,
): string | undefined {
  const stepsCount = Math.ceil(forS / stepS);
  if (stepsCount < 2) return undefined;
  // The query may end with a comment.
  const whole = `(${query}\n)`;
  const recentCount = `count_over_time(${whole}[${stepsCount * stepS}s:${stepS}s])`;
  return `${whole} and max_over_time(${recentCount}[${end - start}s:${stepS}s] @ ${end}) >= ${stepsCount}`;
}

/** Adds an episode that is known to go on now. The steps may have missed it, or have found only a part of it. */
export function withCurrent(episodes: readonly Episode[], current: Episode): Episode[] {
  const earlier = episodes.filter(({ toS }) => toS < current.fromS);
  const same = [current, ...episodes.slice(earlier.length)];
  const fromS = Math.min(...same.map((each) => each.fromS));
  return [...earlier, { fromS, toS: Math.max(...same.map(({ toS }) => toS)) }];
}
