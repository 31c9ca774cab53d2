// Metric families as Prometheus's text format 0.0.4 for /metrics, and as series for the node's own storage.
import { Labels, metricNameLabel } from '../../model/index.ts';
import { formatSampleValue } from '../../promql/numbers/index.ts';
import { seriesText } from '../../wire/index.ts';
import type { MetricFamily } from '../common/metric-registry.ts';

export const expositionContentType = 'text/plain; version=0.0.4; charset=utf-8';

/** Families are sorted by name. Those without series are left out. */
export function expositionText(families: readonly MetricFamily[]): string {
  let text = '';
  for (const { name, type, help, samples } of [...families].sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (samples.length === 0) continue;
    text += `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`;
    for (const { suffix, labels, value } of samples) {
      text += `${seriesText(name + suffix, labels)} ${formatSampleValue(value)}\n`;
    }
  }
  return text;
}

const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');

/** What a scrape would store a sample under: its name, its names and values of labels, and those of `target` (job, instance). */
export function scrapedLabels(
  name: string,
  pairs: readonly string[],
  target: Readonly<Record<string, string>>,
): Labels {
  const entries: [string, string][] = [[metricNameLabel, name], ...Object.entries(target)];
  for (let i = 0; i < pairs.length; i += 2) entries.push([pairs[i] ?? '', pairs[i + 1] ?? '']);
  return Labels.of(entries);
}
