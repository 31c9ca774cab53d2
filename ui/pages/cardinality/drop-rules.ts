// The settings that drop some metrics, to be copied into a file. Names are text from strangers, so they are escaped for RE2, for PromQL's
// strings, and for YAML.
import type { LimitsInForce, YamlValue } from '../../../src/api/status-pages.ts';

export interface DroppedMetric {
  readonly tenant: string;
  readonly metric: string;
}

type Mapping = LimitsInForce['limits'];

/** In double quotes, as both PromQL and YAML read it. YAML takes some of the invisible characters for line breaks, or refuses them. */
const quoted = (text: string): string =>
  JSON.stringify(text).replace(
    /[\x7f-\xa0\u2028\u2029\ufeff\ufffe\uffff]/g,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

function scalarText(text: string): string {
  if (/^\w+$/.test(text) && !/^null$/i.test(text)) return text;
  // Single quotes keep a selector readable, but can't escape anything.
  return /^[ -~]*$/.test(text) ? `'${text.replaceAll("'", "''")}'` : quoted(text);
}

const isList = (value: YamlValue | undefined): value is readonly YamlValue[] => Array.isArray(value);
const mappingOf = (value: YamlValue | undefined): Mapping =>
  typeof value === 'object' && value !== null && !isList(value) ? value : {};
const entryOf = (mapping: Mapping, key: string): YamlValue | undefined =>
  Object.hasOwn(mapping, key) ? mapping[key] : undefined;

function linesOf(value: YamlValue): string[] {
  if (value === null) return ['null'];
  if (typeof value === 'string') return [scalarText(value)];
  if (Object.keys(value).length === 0) return [isList(value) ? '[]' : '{}'];
  if (isList(value)) return value.flatMap((item) => linesOf(item).map((line, at) => (at === 0 ? '- ' : '  ') + line));
  return Object.entries(value).flatMap(([key, each]) => {
    const isBlock = typeof each === 'object' && Object.keys(each ?? {}).length > 0;
    const lines = linesOf(each);
    return isBlock
      ? [`${scalarText(key)}:`, ...lines.map((line) => `  ${line}`)]
      : `${scalarText(key)}: ${lines.join()}`;
  });
}

export const yamlText = (value: Mapping, indent = ''): string =>
  linesOf(value)
    .map((line) => `${indent}${line}\n`)
    .join('');

const patternOf = (metrics: readonly DroppedMetric[]): string =>
  [...new Set(metrics.map(({ metric }) => metric.replace(/[\\.+*?()|[\]{}^$]/g, String.raw`\$&`)))].sort().join('|');

function byTenant(metrics: readonly DroppedMetric[]): [tenant: string, metrics: DroppedMetric[]][] {
  const tenants = [...new Set(metrics.map(({ tenant }) => tenant))].sort();
  return tenants.map((tenant) => [tenant, metrics.filter((each) => each.tenant === tenant)]);
}

function withDrop(scope: Mapping, metrics: readonly DroppedMetric[]): Mapping {
  const selector = `{__name__=~${quoted(patternOf(metrics))}}`;
  const others = isList(scope['drop']) ? scope['drop'].filter((each) => each !== selector) : [];
  return { ...scope, drop: [...others, selector] };
}

/** All of `limits`, and a rule that drops the metrics. Once tenants are on, a rule at the top would drop them for all tenants. */
export function limitsWithDrop(limits: Mapping, metrics: readonly DroppedMetric[], areTenantsOn: boolean): Mapping {
  if (!areTenantsOn) return withDrop(limits, metrics);
  const tenants = mappingOf(limits['tenants']);
  const changed = byTenant(metrics).map(
    ([name, own]) => [name, withDrop(mappingOf(entryOf(tenants, name)), own)] as const,
  );
  return { ...limits, tenants: { ...tenants, ...Object.fromEntries(changed) } };
}

export function relabelText(
  key: 'metric_relabel_configs' | 'write_relabel_configs',
  metrics: readonly DroppedMetric[],
  areTenantsOn: boolean,
): string {
  const stepOf = ([tenant, own]: [string, DroppedMetric[]]): string =>
    `${areTenantsOn ? `# For the tenant ${tenant}:\n` : ''}${key}:\n` +
    `  - source_labels: [__name__]\n    regex: ${quoted(patternOf(own))}\n    action: drop\n`;
  return byTenant(metrics).map(stepOf).join('');
}
