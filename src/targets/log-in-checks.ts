// Checks the authentication and the certificates of a job, an Alertmanager or a receiver, and of its discoveries, when the file is read.
import { beside, errorText, reportIfBug } from '../base/index.ts';
import type { FilesAtHand, SettingChecks } from '../ports/index.ts';
import { clientSettingsOf } from './client-settings.ts';
import { discoveries, type DiscoveriesSettings } from './discovery-keys.ts';
import type { LogInSettings } from './log-in.ts';

export type FilesAndChecks = FilesAtHand & Pick<SettingChecks, 'checkTls'>;
export type RefuseKeys = (keys: readonly string[], what: string) => never;

/**
 * `path`: of the file that has the settings. `tolerate` gets the errors of the files that they name, which may be mended without a
 * reload.
 */
export function checkLogIns(
  given: Partial<DiscoveriesSettings & LogInSettings>,
  path: string,
  around: FilesAndChecks,
  refuse: RefuseKeys,
  tolerate: (error: unknown) => void,
): void {
  const check = (logIn: object, refuseKey: RefuseKeys): void => {
    if (!('http_headers' in logIn)) return;
    try {
      checkLogIn(logIn as LogInSettings, path, around, refuseKey);
    } catch (error) {
      reportIfBug(error);
      // An error that comes with any files is a mistake of the configuration.
      checkLogIn(logIn as LogInSettings, path, withAnyFiles(around), refuseKey);
      tolerate(error);
    }
  };
  check(given, refuse);
  for (const kind of Object.keys(discoveries) as (keyof DiscoveriesSettings)[])
    for (const [index, each] of given[kind]?.entries() ?? [])
      check(each, (keys, what) => refuse([kind, `${index}`, ...keys], what));
}

/** Every file is there, and fits. */
function withAnyFiles(around: FilesAndChecks): FilesAndChecks {
  const content = 'any';
  return {
    ...around,
    readText: () => content,
    checkTls: (tls) => ([tls.ca, tls.cert, tls.key].includes(content) ? undefined : around.checkTls(tls)),
  };
}

function checkLogIn(given: LogInSettings, path: string, around: FilesAndChecks, refuse: RefuseKeys): void {
  const attempt = <Result>(keys: readonly string[], work: () => Result): Result => {
    try {
      return work();
    } catch (error) {
      reportIfBug(error);
      return refuse(keys, errorText(error));
    }
  };
  const read = (named: string): string => attempt([], () => around.readText(beside(path, named)));
  const { tls, headers } = clientSettingsOf(given, read, (key, what) => refuse([key], what));
  if (tls) attempt(['tls_config'], () => around.checkTls(tls));
  const { oauth2 } = given;
  if (!oauth2) return;
  if (headers['authorization']) refuse(['oauth2'], 'only one of basic_auth, authorization and oauth2 can be set');
  if (oauth2.client_secret_file) read(oauth2.client_secret_file);
  checkLogIn(oauth2, path, around, (keys, what) => refuse(['oauth2', ...keys], what));
}
