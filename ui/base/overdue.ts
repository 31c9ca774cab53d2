// Whether periodic work, such as the evaluation of rules or a scrape, is so late that its last outcome says little about the present.

/** The work itself takes time, and so does a failover. */
const lateMaxS = 60;

/** The age of the last outcome, if the next one is overdue. `last`: as the API writes a time, with the year 1 for never. */
export function overdueAgeMs(last: string, intervalS: number, nowMs: number): number | undefined {
  const lastMs = Date.parse(last);
  return lastMs > 0 && nowMs - lastMs > (intervalS + lateMaxS) * 1000 ? nowMs - lastMs : undefined;
}
