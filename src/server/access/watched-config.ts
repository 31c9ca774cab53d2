// Reads the web configuration file again while the node runs. Changes of the file, or of its certificates, apply within
// two seconds, much as in Prometheus. A file with a mistake is logged once, and the old configuration stays.
// So does a file without any log-in: it may have been cut off, or have come from a template that failed.
import { errorMessage, secondMs, TimbalaError } from '../../base/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import { hasLogIn, parseWebConfig, type WebConfig } from './web-config.ts';

const lookMs = secondMs;

export interface WatchedWebConfig {
  readonly config: WebConfig;
  /** `onChange` may throw if the change can't be applied. */
  watch(onChange: (config: WebConfig) => void): void;
  close(): void;
}

/**
 * `readText` reads a file; its path is relative to the folder of `path`. Throws WEB_CONFIG, and the errors of
 * `readText`.
 */
export function openWebConfig(
  path: string,
  readText: (path: string) => string,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): WatchedWebConfig {
  /** `texts` includes the named files, so that a renewed certificate is noticed, too. */
  const read = (): { config: WebConfig; texts: string } => {
    const texts: string[] = [];
    const readNamed = (named: string): string => {
      const text = readText(named);
      texts.push(text);
      return text;
    };
    const config = parseWebConfig(readNamed(path), path, (named) => readNamed(beside(path, named)));
    return { config, texts: texts.join('\0') };
  };
  const { config, texts } = read();
  let known = texts;
  let seen = texts;
  let isLogInOn = hasLogIn(config);
  let complaint = '';
  let timer: Timer | undefined;
  const look = (onChange: (config: WebConfig) => void): void => {
    try {
      const now = read();
      // The content must be the same twice: a file that is still being written may lack its roles, which would make
      // every user admin.
      if (now.texts !== known && now.texts === seen) {
        if (isLogInOn && !hasLogIn(now.config)) {
          const what = 'the file has no user and no token any more; to turn the log-in off, restart the node';
          throw new TimbalaError('WEB_CONFIG', `${path}: ${what}`);
        }
        onChange(now.config);
        isLogInOn = hasLogIn(now.config);
        known = now.texts;
        log.info('web-config-read', { path });
      }
      seen = now.texts;
      complaint = '';
    } catch (error) {
      const reason = errorMessage(error);
      if (reason !== complaint)
        log.error('web-config-not-read', { reason, consequence: 'the previous configuration stays in force' });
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

function beside(path: string, named: string): string {
  return /^(?:\/|[A-Za-z]:[\\/])/.test(named) ? named : path.replace(/[^\\/]*$/, '') + named;
}
