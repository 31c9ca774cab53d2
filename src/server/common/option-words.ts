// The spelling of durations, switches and variables. Commands need it too, and must not load the table of options for it.
import { dayMs, hourMs, minuteMs, secondMs, weekMs, yearMs } from '../../base/index.ts';

const durationUnitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: secondMs,
  m: minuteMs,
  h: hourMs,
  d: dayMs,
  w: weekMs,
  y: yearMs,
};

/**
 * Accepts capital letters and spaces, because people type them. But M could mean months or megabytes, so only m means
 * minutes.
 */
export function parseDurationMs(text: string): number | undefined {
  const compact = text.replace(/\s/g, '');
  if (!/^(?:\d+(?:ms|MS|m|[shdwySHDWY]))+$/.test(compact)) return undefined;
  let totalMs = 0;
  for (const [, count, unit = ''] of compact.matchAll(/(\d+)([a-z]+)/gi)) {
    totalMs += Number(count) * (durationUnitsMs[unit.toLowerCase()] ?? Number.NaN);
  }
  return totalMs;
}

/** Also accepts the words of other programs, and those that a YAML tool makes of `on` and `off`. */
export function parseSwitch(text: string): boolean | undefined {
  if (/^(?:on|true|yes|1)$/i.test(text)) return true;
  return /^(?:off|false|no|0)$/i.test(text) ? false : undefined;
}

/** The variable of `--data-directory` is TIMBALA_DATA_DIRECTORY. */
export function environmentName(name: string): string {
  return `TIMBALA_${name.toUpperCase().replaceAll('-', '_')}`;
}
