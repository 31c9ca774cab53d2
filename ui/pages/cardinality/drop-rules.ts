// The settings that drop some metrics, to be copied into a configuration file. Names are text from strangers, so they are escaped for RE2,
// for PromQL's strings, and for YAML.

export interface DroppedMetric {
  readonly tenant: string;
  readonly metric: string;
}

/** In double quotes, as both PromQL and YAML read it. YAML takes some of the invisible characters for line breaks, or refuses them. */
const quoted = (text: string): string =>
  JSON.stringify(text).replace(
    /[\x7f-\xa0\u2028\u2029\ufeff\ufffe\uffff]/g,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

const patternOf = (metrics: readonly DroppedMetric[]): string =>
  quoted(
    [...new Set(metrics.map(({ metric }) => metric.replace(/[\\.+*?()|[\]{}^$]/g, String.raw`\$&`)))].sort().join('|'),
  );

function byTenant(metrics: readonly DroppedMetric[]): [tenant: string, metrics: DroppedMetric[]][] {
  const tenants = [...new Set(metrics.map(({ tenant }) => tenant))].sort();
  return tenants.map((tenant) => [tenant, metrics.filter((each) => each.tenant === tenant)]);
}

const dropLines = (metrics: readonly DroppedMetric[], indent: string): string =>
  `${indent}drop:\n${indent}  - '{__name__=~${patternOf(metrics).replaceAll("'", "''")}}'\n`;

/** Once tenants are on, an entry at the top would drop the metric for all of them. */
export function limitsText(metrics: readonly DroppedMetric[], areTenantsOn: boolean): string {
  if (!areTenantsOn) return `timbala:\n  limits:\n${dropLines(metrics, '    ')}`;
  const sections = byTenant(metrics).map(([tenant, own]) => `      ${quoted(tenant)}:\n${dropLines(own, '        ')}`);
  return `timbala:\n  limits:\n    tenants:\n${sections.join('')}`;
}

export function relabelText(metrics: readonly DroppedMetric[], areTenantsOn: boolean): string {
  const stepOf = ([tenant, own]: [string, DroppedMetric[]]): string =>
    `${areTenantsOn ? `# In the jobs of the tenant ${tenant}:\n` : ''}metric_relabel_configs:\n` +
    `  - source_labels: [__name__]\n    regex: ${patternOf(own)}\n    action: drop\n`;
  return byTenant(metrics).map(stepOf).join('');
}
