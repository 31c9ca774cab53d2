// Reads a configuration file again while the node runs. Changes of the file, or of those that it names, apply within two
// seconds, much as in Prometheus. A file with a mistake is logged once, and the old configuration stays.
import { errorMessage, secondMs } from '../base/index.ts';
import type { Clock, Timer } from '../ports/index.ts';

const lookMs = secondMs;

export interface WatchedFile<Config> {
  readonly config: Config;
  /** Why the files as they are now are not in force. Empty if they are. */
  mistake(): string;
  /** `onChange` may throw if the change can't be applied. It is then tried again, unless it has rejected with a mistake of the files. */
  watch(onChange: (config: Config) => unknown): void;
  close(): void;
}

export interface FileWatch<Config> {
  readonly clock: Clock;
  /** Reads everything through `watched`, which calls its argument now and at every later look. So changes are noticed without parsing. */
  readonly parse: (watched: (read: () => string) => string) => Config;
  /** Whether an error of `onChange` would come again with the same files. */
  readonly isLasting?: (error: unknown) => boolean;
  readonly onMistake: (fields: { readonly reason: string; readonly consequence: string }) => void;
}

function outcomeOf(read: () => string): string {
  try {
    return read();
  } catch (error) {
    return `\0${errorMessage(error)}`;
  }
}

/** Throws the errors of `parse`. */
export function openWatchedFile<Config>({
  clock,
  parse,
  isLasting,
  onMistake,
}: FileWatch<Config>): WatchedFile<Config> {
  let inputs: { readonly read: () => string; text: string }[] = [];
  const parseNow = (): Config => {
    inputs = [];
    return parse((read) => {
      const input = { read, text: outcomeOf(read) };
      inputs.push(input);
      return input.text.startsWith('\0') ? read() : input.text;
    });
  };
  const hasChanged = (): boolean =>
    inputs.filter((input) => input.text !== (input.text = outcomeOf(input.read))).length > 0;
  const config = parseNow();
  let pending: { readonly config: Config } | undefined;
  let complaint = '';
  let timer: Timer | undefined;
  let isClosed = false;
  const look = async (onChange: (config: Config) => unknown): Promise<void> => {
    try {
      // The content must be the same twice: a file that is still being written may lack its roles, which would make
      // every user admin.
      if (hasChanged()) {
        pending = undefined;
        pending = { config: parseNow() };
      } else if (pending) {
        await onChange(pending.config);
        pending = undefined;
        complaint = '';
      }
    } catch (error) {
      const reason = errorMessage(error);
      if (reason !== complaint) onMistake({ reason, consequence: 'the previous configuration stays in force' });
      complaint = reason;
      if (isLasting?.(error)) pending = undefined;
    }
    if (!isClosed) timer = clock.setTimer(lookMs, () => void look(onChange));
  };
  return {
    config,
    mistake: () => complaint,
    watch: (onChange) => {
      timer = clock.setTimer(lookMs, () => void look(onChange));
    },
    close: () => {
      isClosed = true;
      timer?.cancel();
    },
  };
}

/** A path that the file at `path` names. */
export function beside(path: string, named: string): string {
  return /^(?:\/|[A-Za-z]:[\\/])/.test(named) ? named : path.replace(/[^\\/]*$/, '') + named;
}
