// `rule_files`, `alerting`, and the keys of `global` that rules have. The rule files are read, but not parsed.
import * as z from 'zod';
import { beside } from '../../base/index.ts';
import { filledText, list } from '../../documents/yaml/index.ts';
import type { RuleFileText } from '../../rules/index.ts';
import {
  alertingAt,
  alertingSection,
  type AlertingSettings,
  globalAt,
  globalKeys,
} from '../../rules/settings/index.ts';
import type { FileSection } from '../common/feature.ts';

/** The first three are undefined if the file lacks them. */
export interface RuleSettings {
  /** The document `global`; empty if nothing is set. */
  readonly global: string | undefined;
  readonly ruleFiles: readonly RuleFileText[] | undefined;
  readonly alerting: AlertingSettings | undefined;
  readonly rulePatterns: readonly string[];
}

const ruleFileKeys = { rule_files: list(filledText) };

export const rulesSection: FileSection<RuleSettings> = {
  keys: { top: { ...ruleFileKeys, alerting: alertingSection.optional() }, global: globalKeys, timbala: {} },
  read({ file, path, files }) {
    const has = (name: string): boolean => file.valueAt([name]) !== undefined;
    const rulePatterns = file.parseLaxly(z.looseObject(ruleFileKeys)).rule_files;
    const namespaces = new Set(rulePatterns.flatMap((pattern) => files.findFiles(pattern, beside(path, '.'))));
    const ruleFiles = [...namespaces].map((namespace) => {
      const found = beside(path, namespace);
      return { namespace, path: found, text: files.readText(found) };
    });
    return {
      global: has('global') || has('rule_files') ? globalAt(file, files.variable) : undefined,
      ruleFiles: has('rule_files') ? ruleFiles : undefined,
      alerting: has('alerting') ? alertingAt(file, path, files) : undefined,
      rulePatterns,
    };
  },
  async check({ alerting }, { settingChecks, attempt }) {
    for (const [index, { tls }] of alerting?.alertmanagers.entries() ?? [])
      if (tls)
        await attempt(['alerting', 'alertmanagers', `${index}`, 'tls_config'], () => settingChecks.checkTls(tls));
  },
  guards: (settings) => [
    {
      entry: 'alerting',
      isGiven: Boolean(settings?.alerting?.alertmanagers.length),
      whenGone: 'this node sends no alerts',
      problem: { lost: 'an Alertmanager in alerting', besides: '' },
    },
    // Rules are documents, so what remains of them shows in those.
    {
      entry: 'rule_files',
      isGiven: !!settings?.ruleFiles,
      whenGone: 'the rules that came from files are still evaluated',
      problem: undefined,
    },
  ],
};
