// Durations and times as this interface reads and writes them: durations as Prometheus (1h30m), times by the 24-hour clock.

export type TimeZone = 'local' | 'utc';

const unitsS: readonly (readonly [unit: string, seconds: number])[] = [
  ['y', 365 * 86_400],
  ['w', 7 * 86_400],
  ['d', 86_400],
  ['h', 3_600],
  ['m', 60],
  ['s', 1],
  ['ms', 0.001],
];

/** Seconds of `1h30m`, or of a plain number. Undefined where the text is neither, or not above zero. */
export function parseDuration(text: string): number | undefined {
  const compact = text.replace(/\s/g, '');
  if (/^\d+(?:\.\d+)?$/.test(compact)) return Number(compact) || undefined;
  if (!/^(?:\d+(?:ms|[ywdhms]))+$/.test(compact)) return undefined;
  let total = 0;
  for (const [, count, unit] of compact.matchAll(/(\d+)(ms|[ywdhms])/g)) {
    total += Number(count) * (unitsS.find(([name]) => name === unit)?.[1] ?? 0);
  }
  return total || undefined;
}

export function formatDuration(seconds: number): string {
  let rest = Math.round(seconds * 1000);
  let text = '';
  for (const [unit, unitS] of unitsS) {
    // 14 days are 2w, but 10 days are 10d.
    if (unit === 'w' && rest % (unitS * 1000) !== 0) continue;
    const count = Math.floor(rest / (unitS * 1000));
    if (count > 0) text += `${count}${unit}`;
    rest -= count * unitS * 1000;
  }
  return text || '0s';
}

const two = (value: number): string => String(value).padStart(2, '0');

/** `2026-12-19 18:30:05`, with `.123` where `withMs`. */
export function formatTime(timeMs: number, zone: TimeZone, withMs = false): string {
  const shiftMs = zone === 'utc' ? 0 : new Date(timeMs).getTimezoneOffset() * 60_000;
  const time = new Date(timeMs - shiftMs);
  if (Number.isNaN(time.getTime())) return 'invalid time';
  const iso = time.toISOString();
  return iso
    .slice(0, -1)
    .slice(0, withMs ? undefined : -4)
    .replace('T', ' ');
}

/**
 * Reads what `formatTime` writes, and what people copy from logs: `2026-12-19T18:30:05Z`, or seconds since 1970. Undefined where the
 * text is no time.
 */
export function parseTime(text: string, zone: TimeZone): number | undefined {
  const trimmed = text.trim();
  if (/^\d{9,10}(?:\.\d+)?$/.test(trimmed)) return Math.round(Number(trimmed) * 1000);
  const match = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?))? ?(Z|UTC|[+-]\d\d:?\d\d)?$/.exec(trimmed);
  if (!match) return undefined;
  const [, date, clock = '00:00', offset = zone === 'utc' ? 'Z' : ''] = match;
  const timeMs = Date.parse(
    `${date}T${clock.replace(',', '.')}${offset.replace('UTC', 'Z').replace(/(\d\d)(\d\d)$/, '$1:$2')}`,
  );
  // `Date` takes 31 February for a day in March.
  return Number.isNaN(timeMs) || !new Date(`${date}T00:00Z`).toISOString().startsWith(`${date}`) ? undefined : timeMs;
}

/** `2026-12-19 18:30:05 UTC+01:00`. */
export const zonedTime = (timeMs: number, zone: TimeZone): string =>
  `${formatTime(timeMs, zone)} ${zoneName(zone, timeMs)}`;

/** `UTC+01:00`, or the name `UTC`. */
export function zoneName(zone: TimeZone, timeMs: number): string {
  const minutes = zone === 'utc' ? 0 : -new Date(timeMs).getTimezoneOffset();
  if (minutes === 0) return 'UTC';
  const size = Math.abs(minutes);
  return `UTC${minutes < 0 ? '−' : '+'}${two(Math.floor(size / 60))}:${two(size % 60)}`;
}
