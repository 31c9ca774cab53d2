// The load of a small team, which the long trial and the benchmark of a day share.
import { readdirSync, readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { hourMs, secondMs } from '../../src/base/index.ts';
import { startNodeExporter } from '../scrape/node-exporter.ts';
import type { Ending } from '../scrape/support.ts';
import { externalData } from '../support/external-data.ts';
import { PrometheusApi, type QueryData } from '../support/prometheus-api.ts';
import type { LoadSize, RuleGroup } from './load.ts';
import type { Server } from './servers.ts';

export const panels = [
  'sum by (mode) (rate(node_cpu_seconds_total[5m]))',
  'node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes',
  'sum by (job) (up)',
];

/** One real response. Its gauges stay, and its counters rise as fast as they have since this machine started. */
export async function nodeExporterText(t: Ending): Promise<LoadSize['moreText']> {
  const lines = String((await (await startNodeExporter(t))('text/plain')).body).split('\n');
  const upSeconds = uptime();
  const writers = lines.map((line): LoadSize['moreText'] => {
    const [, series, value] = /^(\w+_(?:total|sum|count)(?:\{.*\})?) (\S+)$/.exec(line) ?? [];
    return series ? (seconds) => `${series} ${(Number(value) * seconds) / upSeconds}` : () => line;
  });
  return (seconds) => writers.map((write) => write(seconds)).join('\n');
}

export const kubePrometheusRules = externalData('rules/kube-prometheus');

/** By the name of a file. */
export function kubePrometheusGroups(): Record<string, RuleGroup[]> {
  const folder = kubePrometheusRules.path();
  const groupsOf = (name: string) =>
    (parse(readFileSync(join(folder, name), 'utf8')) as { spec: { groups: RuleGroup[] } }).spec.groups;
  return Object.fromEntries(readdirSync(folder).map((name) => [name.replace(/\.yaml$/, '.yml'), groupsOf(name)]));
}

export async function ordinarySize(t: Ending): Promise<LoadSize> {
  return {
    scrapeIntervalMs: 15 * secondMs,
    ruleIntervalMs: 30 * secondMs,
    podsCount: 10,
    hostsCount: 20,
    queuesCount: 3,
    moreText: await nodeExporterText(t),
    moreRules: kubePrometheusGroups(),
  };
}

/** The hour before `endMs`, by the server's clock. Throws if the answer may be incomplete. */
export async function drawPanel({ url }: Server, query: string, endMs: number): Promise<QueryData> {
  const { data, error, warnings } = await new PrometheusApi(url).queryRange({
    query,
    startMs: endMs - hourMs,
    endMs,
    stepMs: 15 * secondMs,
  });
  if (!data || warnings) throw new Error(error ?? warnings?.join('; '));
  return data;
}
