// Options of commands that are times.
import { errorMessage } from '../base/index.ts';
import { timeOf } from '../import/index.ts';
import type { CommandOptions } from './command-options.ts';

/** Milliseconds since 1970. A date without a time zone is in UTC. Throws COMMAND_INVALID. */
export function timeOption(options: CommandOptions, name: string): number | undefined {
  const text = options.one(name);
  try {
    return text === undefined ? undefined : timeOf(text);
  } catch (error) {
    throw options.refuse(`--${name}: ${errorMessage(error)}`);
  }
}
