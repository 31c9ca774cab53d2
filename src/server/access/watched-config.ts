// The web configuration file while the node runs. A new content without any log-in is a mistake: the file may have been
// cut off, or have come from a template that failed.
import { hasLogIn, loadWebConfig, logInConflict, type Role, type WebConfig } from '../../access/index.ts';
import { beside, errorFields, TimbalaError } from '../../base/index.ts';
import { type Clock, type Log, type OperatorFiles, withFiles } from '../../ports/index.ts';
import { openWatchedFile, type WatchedFile } from '../common/watched-file.ts';

export interface WatchedWebConfig extends Pick<WatchedFile<WebConfig>, 'config' | 'reload' | 'close'> {
  watch(onChange: (config: WebConfig) => void): void;
  /** The file, and perhaps the line, for which the content is refused now. Undefined if it is in effect. */
  refusedPlace(): string | undefined;
}

/** What the options of the node rule out. */
export interface WebObstacles {
  /** Why browsers could not log in at a provider. */
  readonly login?: string | undefined;
  readonly anonymousRoles?: readonly Role[] | undefined;
}

/** Throws WEB_CONFIG. */
export async function openWebConfig(
  path: string,
  { clock, log, files }: { readonly clock: Clock; readonly log: Log; readonly files: OperatorFiles },
  { login: loginObstacle, anonymousRoles }: WebObstacles = {},
): Promise<WatchedWebConfig> {
  const { parseWebConfig } = await loadWebConfig();
  const file = await openWatchedFile({
    clock,
    files,
    parse: (watched) =>
      withFiles(watched, ({ readText }) => {
        const read = (named: string): string => readText(named, 'WEB_CONFIG');
        const config = parseWebConfig(read(path), path, (named) => read(beside(path, named)));
        if (!config.oidc?.login || loginObstacle === undefined) return config;
        const at = ['timbala', 'oidc', 'login'];
        throw new TimbalaError('WEB_CONFIG', { place: config.placeOf(at), what: `${at.join('.')}: ${loginObstacle}` });
      }),
    onMistake: (fields) => log.error('web-config-not-read', fields),
  });
  let isLogInOn = hasLogIn(file.config);
  const watch = (onChange: (config: WebConfig) => void): void =>
    file.watch((config) => {
      if (isLogInOn && !hasLogIn(config)) {
        const what =
          'the file no longer has any user or token, nor oidc; put them back, or restart the node to end that log-in';
        throw new TimbalaError('WEB_CONFIG', `${path}: ${what}`);
      }
      const conflict = logInConflict(config, anonymousRoles);
      if (conflict) throw new TimbalaError('WEB_CONFIG', `${path}: ${conflict}, and restart the node`);
      onChange(config);
      isLogInOn = hasLogIn(config);
      log.info('web-config-read', { path });
    });
  const refusedPlace = (): string | undefined => (file.mistake ? (errorFields(file.mistake).place ?? path) : undefined);
  return { config: file.config, watch, refusedPlace, reload: () => file.reload(), close: () => file.close() };
}
