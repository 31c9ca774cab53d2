// The section `alerting` of a configuration file, with Prometheus's keys. It has addresses and secrets, so it stays on its node and never
// becomes a document. The result is plain data, which a worker can receive.
import type * as z from 'zod';
import { beside, secondMs } from '../../base/index.ts';
import {
  anyText,
  type ConfigFile,
  durationOr,
  list,
  oneOf,
  optionalText,
  section,
  textMap,
} from '../../documents/yaml/index.ts';
import { type RelabelStep, relabelStep } from '../../relabel/index.ts';
import {
  checkLogIns,
  clientKeys,
  type ClientSettings,
  clientSettingsOf,
  discoveries,
  type DiscoveriesSettings,
  type FilesAndChecks,
  type MaybeGenerated,
  type RefuseKeys,
} from '../../targets/index.ts';

const address = anyText.refine(
  (given) => /^[^/@?#\s]+$/.test(given) && URL.canParse(`http://${given}`),
  'expected HOST:PORT, without http://',
);

const alertmanagerShape = section({
  ...discoveries,
  static_configs: list(section({ targets: list(address), labels: textMap })),
  scheme: oneOf('http', 'https').default('http'),
  path_prefix: optionalText,
  timeout: durationOr(10 * secondMs),
  api_version: oneOf('v2').optional(),
  ...clientKeys,
  relabel_configs: list(relabelStep),
  alert_relabel_configs: list(relabelStep),
});
export const alertingSection = section({
  alert_relabel_configs: list(relabelStep),
  alertmanagers: list(alertmanagerShape),
});

type Given = z.output<typeof alertmanagerShape>;

export interface AlertmanagerSettings
  extends
    DiscoveriesSettings,
    MaybeGenerated,
    ClientSettings,
    Pick<Given, 'scheme' | 'relabel_configs' | 'alert_relabel_configs'> {
  readonly path: string;
  readonly timeoutMs: number;
}

export interface AlertingSettings {
  /** Of the file. */
  readonly path: string;
  readonly relabeling: readonly RelabelStep[];
  readonly alertmanagers: readonly AlertmanagerSettings[];
}

/** `path`: of `file`. Throws its errors, and those of the files that an Alertmanager names. Those of a discovery are read when it runs. */
export function alertingAt(file: ConfigFile, path: string, around: FilesAndChecks): AlertingSettings {
  const { alert_relabel_configs: relabeling, alertmanagers } = file.parseLaxly(alertingSection, ['alerting']);
  const settingsOf = (given: Given, index: number): AlertmanagerSettings => {
    const refuse: RefuseKeys = (keys, what) => {
      throw file.mistake(['alerting', 'alertmanagers', String(index), ...keys], what);
    };
    const { scheme, relabel_configs, alert_relabel_configs } = given;
    const sources = Object.fromEntries(
      Object.entries(given).filter(([key]) => key in discoveries),
    ) as DiscoveriesSettings;
    checkLogIns(sources, path, around, refuse, () => undefined);
    return {
      ...sources,
      scheme,
      relabel_configs,
      alert_relabel_configs,
      path: `/${given.path_prefix}/api/v2/alerts`.replaceAll(/\/+/g, '/'),
      timeoutMs: given.timeout,
      ...clientSettingsOf(
        given,
        (named) => around.readText(beside(path, named)),
        (key, what) => refuse([key], what),
      ),
    };
  };
  return { path, relabeling, alertmanagers: alertmanagers.map(settingsOf) };
}
