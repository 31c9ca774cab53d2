// Stretches of time as people say them: "3 hours", "8 months".

const unitsS: readonly (readonly [seconds: number, one: string, many: string])[] = [
  [365 * 86_400, 'year', 'years'],
  [30.44 * 86_400, 'month', 'months'],
  [86_400, 'day', 'days'],
  [3_600, 'hour', 'hours'],
  [60, 'minute', 'minutes'],
  [1, 'second', 'seconds'],
];

const spanText = (count: number, one: string, many: string): string =>
  `${count.toLocaleString('en')} ${count === 1 ? one : many}`;

/** Of each unit, from two on: 100 minutes say more than 2 hours. */
export function roughSpan(ms: number): string {
  const seconds = Math.max(0, ms / 1000);
  const [unitS, one, many] = unitsS.find(([size]) => seconds >= 1.95 * size) ?? [1, 'second', 'seconds'];
  return spanText(Math.round(seconds / unitS), one, many);
}

/** For a period that somebody has configured: 930 days are not 3 years. A year has 365 days, as in Prometheus's durations. */
export function exactSpan(ms: number): string {
  const seconds = ms / 1000;
  const fits = ([size, one]: (typeof unitsS)[number]): boolean =>
    one !== 'month' && seconds >= 2 * size && seconds % size === 0;
  const [unitS, one, many] = unitsS.find(fits) ?? [1, 'second', 'seconds'];
  return spanText(seconds / unitS, one, many);
}
