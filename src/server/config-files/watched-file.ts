// Reads a configuration file again while the node runs. Changes of the file, or of those that it names, apply within two
// seconds, much as in Prometheus. A file with a mistake is logged once, and the old configuration stays.
import { errorMessage, secondMs } from '../../base/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';

const lookMs = secondMs;

export interface WatchedFile<Config> {
  readonly config: Config;
  /** `onChange` may throw if the change can't be applied. */
  watch(onChange: (config: Config) => void): void;
  close(): void;
}

export interface FileWatch<Config> {
  readonly clock: Clock;
  /** Reads all files by `readText`, so that their changes are noticed. */
  readonly parse: (readText: (path: string) => string) => Config;
  readonly readText: (path: string) => string;
  readonly onMistake: (fields: { readonly reason: string; readonly consequence: string }) => void;
}

/** Throws the errors of `parse`. */
export function openWatchedFile<Config>({ clock, parse, readText, onMistake }: FileWatch<Config>): WatchedFile<Config> {
  const read = (): { config: Config; texts: string } => {
    const texts: string[] = [];
    const config = parse((path) => texts[texts.push(readText(path)) - 1] as string);
    return { config, texts: texts.join('\0') };
  };
  const { config, texts } = read();
  let known = texts;
  let seen = texts;
  let complaint = '';
  let timer: Timer | undefined;
  const look = (onChange: (config: Config) => void): void => {
    try {
      const now = read();
      // The content must be the same twice: a file that is still being written may lack its roles, which would make
      // every user admin.
      if (now.texts !== known && now.texts === seen) {
        onChange(now.config);
        known = now.texts;
      }
      seen = now.texts;
      complaint = '';
    } catch (error) {
      const reason = errorMessage(error);
      if (reason !== complaint) onMistake({ reason, consequence: 'the previous configuration stays in force' });
      complaint = reason;
    }
    timer = clock.setTimer(lookMs, () => look(onChange));
  };
  return {
    config,
    watch: (onChange) => {
      timer = clock.setTimer(lookMs, () => look(onChange));
    },
    close: () => timer?.cancel(),
  };
}

/** A path that the file at `path` names. */
export function beside(path: string, named: string): string {
  return /^(?:\/|[A-Za-z]:[\\/])/.test(named) ? named : path.replace(/[^\\/]*$/, '') + named;
}
