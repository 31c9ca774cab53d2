// Options of commands that are times.
import { errorMessage } from '../base/index.ts';
import { timeOf } from '../import/index.ts';
import type { CommandOptions, OptionTable } from './command-options.ts';

const examples = '2024-01-31T13:00:00Z, 2024-01-31 (UTC) or 1706706000';

export const rangeOptions: OptionTable = {
  start: ['TIME', `start of the time range, such as ${examples}; by default the oldest sample`],
  end: ['TIME', 'end of the time range, in the same form'],
};

/** Milliseconds since 1970. A date without a time zone is in UTC. Throws COMMAND_INVALID. */
export function timeOption(options: CommandOptions, name: string): number | undefined {
  const text = options.one(name);
  try {
    return text === undefined ? undefined : timeOf(text);
  } catch (error) {
    throw options.refuse(`--${name}: ${errorMessage(error)}`);
  }
}
