// The section `alerting` of a configuration file, with Prometheus's keys. It has addresses and secrets, so it stays on its node and never
// becomes a document. The result is plain data, which a worker can receive.
import type * as z from 'zod';
import { secondMs } from '../../base/index.ts';
import { type ConfigFile, durationOr, list, oneOf, optionalText, section } from '../../documents/yaml/index.ts';
import { type RelabelStep, relabelStep } from '../../relabel/index.ts';
import {
  clientKeys,
  type ClientSettings,
  clientSettingsOf,
  discoveryKeys,
  type DiscoverySettings,
} from '../../targets/index.ts';

const alertmanagerShape = section({
  ...discoveryKeys,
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
  extends DiscoverySettings, ClientSettings, Pick<Given, 'scheme' | 'relabel_configs' | 'alert_relabel_configs'> {
  readonly path: string;
  readonly timeoutMs: number;
}

export interface AlertingSettings {
  readonly relabeling: readonly RelabelStep[];
  readonly alertmanagers: readonly AlertmanagerSettings[];
}

/** `readNamed` reads a file that the section names. Throws the errors of both files. */
export function alertingAt(file: ConfigFile, readNamed: (path: string) => string): AlertingSettings {
  const { alert_relabel_configs: relabeling, alertmanagers } = file.parseLaxly(alertingSection, ['alerting']);
  const settingsOf = (given: Given, index: number): AlertmanagerSettings => {
    const refuse = (key: string, what: string): never => {
      throw file.mistake(['alerting', 'alertmanagers', String(index), key], what);
    };
    const { static_configs, dns_sd_configs, scheme, relabel_configs, alert_relabel_configs } = given;
    return {
      static_configs,
      dns_sd_configs,
      scheme,
      relabel_configs,
      alert_relabel_configs,
      path: `/${given.path_prefix}/api/v2/alerts`.replaceAll(/\/+/g, '/'),
      timeoutMs: given.timeout,
      ...clientSettingsOf(given, readNamed, refuse),
    };
  };
  return { relabeling, alertmanagers: alertmanagers.map(settingsOf) };
}
