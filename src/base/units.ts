// Named units, so that limits and intervals are easy to read, and sizes and times as messages show them.
export const kib = 1024;
export const mib = 1024 * kib;
export const gib = 1024 * mib;

export const secondMs = 1000;
export const minuteMs = 60 * secondMs;
export const hourMs = 60 * minuteMs;
export const dayMs = 24 * hourMs;
export const weekMs = 7 * dayMs;
export const yearMs = 365 * dayMs;

/** A retention for people, in days or hours. */
export function retentionText(durationMs: number): string {
  if (durationMs >= 2 * dayMs) return `${Math.round(durationMs / dayMs)} days`;
  return `${Math.round((durationMs / hourMs) * 10) / 10} hours`;
}

export function sizeText(sizeBytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, sizeBytes)) / 10));
  const number = sizeBytes / 1024 ** power;
  return `${power > 0 && number < 100 ? number.toFixed(1) : Math.round(number)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export function durationText(durationMs: number): string {
  if (durationMs < 1.5 * minuteMs) return `${Math.max(1, Math.round(durationMs / secondMs))} s`;
  if (durationMs < 1.5 * hourMs) return `${Math.round(durationMs / minuteMs)} min`;
  return `${Math.round(durationMs / hourMs)} h`;
}

/** In UTC, such as 2024-01-31T12:00:00Z. A time that a Date cannot hold is shown as a number. */
export const timeText = (timeMs: number): string => new Date(timeMs).toJSON()?.replace(/\.\d+/, '') ?? `${timeMs} ms`;
export const minuteText = (timeMs: number): string => timeText(timeMs).replace(/:\d\dZ/, 'Z');
export const dayText = (timeMs: number): string => timeText(timeMs).replace(/T.*/, '');

/** Such as "1,200 samples". */
export const count = (number: number, what: string): string =>
  `${number.toLocaleString('en')} ${what}${number === 1 ? '' : 's'}`;
