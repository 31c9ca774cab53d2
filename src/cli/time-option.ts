// Options of commands that are times.
import { errorMessage, timeText, yearMs } from '../base/index.ts';
import { timeOf } from '../import/index.ts';
import type { CommandOptions, OptionTable } from './command-options.ts';

const examples = '2024-01-31T13:00:00Z, 2024-01-31 (UTC) or 1706706000';

export const rangeOptions: OptionTable = {
  start: ['TIME', `start of the time range, such as ${examples}; by default the oldest sample`],
  end: ['TIME', 'end of the time range, in the same form'],
};

/** Since 2001, a Unix time in seconds has ten digits. */
const tenDigitsFromMs = 1e12;

/** Milliseconds since 1970. A date without a time zone is in UTC. Throws COMMAND_INVALID. */
export function timeOption(options: CommandOptions, name: string): number | undefined {
  const text = options.one(name);
  try {
    return text === undefined ? undefined : timeOf(text);
  } catch (error) {
    throw options.refuse(`--${name}: ${errorMessage(error)}`);
  }
}

/** Returns those of `--start` and `--end` that are given. Throws COMMAND_INVALID. */
export function givenRange(options: CommandOptions): { readonly startMs?: number; readonly endMs?: number } {
  const startMs = timeOption(options, 'start');
  const endMs = timeOption(options, 'end');
  if ((endMs ?? Infinity) < (startMs ?? -Infinity)) throw options.refuse('--end is before --start');
  return { ...(startMs !== undefined && { startMs }), ...(endMs !== undefined && { endMs }) };
}

/** An end that is not given is infinite. Throws COMMAND_INVALID. */
export const chosenRange = (options: CommandOptions): Required<ReturnType<typeof givenRange>> => ({
  startMs: -Infinity,
  endMs: Infinity,
  ...givenRange(options),
});

/**
 * For a command that deletes: throws COMMAND_INVALID if an end of its range is in doubt. The unit of a number follows from its size, so
 * a date such as 202401311300 would be read as milliseconds. Such numbers lie before 2001, or many years ahead.
 */
export function demandCertainRange(options: CommandOptions, nowMs: number): void {
  for (const name of Object.keys(rangeOptions)) {
    if (options.all(name).length > 1) throw options.refuse(`--${name} is given twice`);
    const text = options.one(name);
    const timeMs = timeOption(options, name);
    if (timeMs === undefined || Number.isNaN(Number(text))) continue;
    if (timeMs >= tenDigitsFromMs && timeMs <= nowMs + yearMs) continue;
    throw options.refuse(
      `--${name}=${text} would mean ${timeText(timeMs)}, so nothing was deleted. Write it as ${examples}`,
    );
  }
}
