// The settings of a site, and the files that say them, rightly or with a mistake.
import { hashSync } from 'bcryptjs';
import type { Series } from './series.ts';

/** Entries of retention by selector. */
export const entries = {
  everything: { match: '{env=~".+"}', days: 7, covers: () => true },
  tests: { match: '{env="test"}', days: 30, covers: ({ env }: Series) => env === 'test' },
} as const;

export interface FileSettings {
  readonly bucket: 'off' | 'on' | 'never';
  readonly hasSchedule: boolean;
  readonly hasRules: boolean;
  readonly entry: keyof typeof entries | undefined;
}

/** A file with one of these must change nothing. */
export const mistakes = ['empty', 'section', 'syntax', 'rule', 'url'] as const;
export type Mistake = (typeof mistakes)[number];

export const paths = { config: '/etc/timbala.yml', rules: '/etc/rules.yml', web: '/etc/web.yml' } as const;
export const logIn = 'operator:secret';

export const webFile = `
basic_auth_users: {operator: '${hashSync('secret', 4)}'}
timbala: {roles: {operator: [admin]}, tenants: {operator: ['*']}}
`;

export interface Named {
  /** Becomes a label of what the rules record. */
  readonly name: string;
  readonly bucketUrl: string;
  readonly backupsUrl: string;
}

const rulesFile = (site: string): string => `
groups:
  - name: often
    interval: 10s
    query_offset: 0s
    rules: [{record: 'ledger:sum', expr: 'sum(sum_over_time(ledger[20y]))', labels: {site: ${site}}}]
  - name: seldom
    interval: 1d
    rules: [{record: 'meter:count', expr: 'sum(count_over_time(meter{id="a"}[1d]))'}]
`;

/** The configuration file and the rule file. */
export function filesOf(site: Named, settings: FileSettings, mistake?: Mistake): [path: string, text: string][] {
  const { bucket, hasSchedule, hasRules } = settings;
  // A file that is refused for one line often brings other changes.
  const entry = mistake === 'rule' || mistake === 'syntax' ? 'everything' : settings.entry;
  const url = mistake === 'url' ? site.bucketUrl.replace('s3://', '') : site.bucketUrl;
  const after = bucket === 'never' ? 'never' : '1d';
  const hasBucket = mistake === 'url' || (bucket !== 'off' && mistake !== 'rule');
  const sections = [
    hasBucket ? `  bucket: {url: '${url}', endpoint: 'https://s3.example', after: ${after}}\n` : '',
    hasSchedule ? `  backup: {url: '${site.backupsUrl}'}\n` : '',
    entry ? `  limits: {retention: [{match: '${entries[entry].match}', keep: ${entries[entry].days}d}]}\n` : '',
  ].join('');
  const config = [
    `rule_files: [${hasRules || mistake === 'rule' ? 'rules.yml' : ''}]\n`,
    sections && `${mistake === 'section' ? 'timbla' : 'timbala'}:\n${sections}`,
    mistake === 'syntax' ? 'global: [\n' : '',
  ].join('');
  return [
    [paths.config, mistake === 'empty' ? '' : config],
    [paths.rules, mistake === 'rule' ? rulesFile(site.name).replace('sum(', 'sum((') : rulesFile(site.name)],
  ];
}
