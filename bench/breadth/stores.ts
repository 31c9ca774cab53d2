// Fills the servers for each group of reads: a Kubernetes site, the same from an HA pair, a few long series, and targets.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs } from '../../src/base/index.ts';
import { postWrite, writeBody } from '../../test/fixtures/server/node.ts';
import { serve, textType, withEnding } from '../../test/scrape/support.ts';
import { dashboardsLayout, KubernetesSite, siteIntervalMs } from '../load/kubernetes-site.ts';
import { load, loadedMs, scrape, secondServerLagMs } from '../panels.ts';
import type { Peer } from '../peer.ts';
import { type BenchOptions, scaled } from '../run.ts';
import { type Started, withArguments, withGroup } from '../side-by-side.ts';
import { activeTargetsCount, exported, fetchedExport, type Read, status } from './read.ts';
import { pairReads, siteReads } from './site-reads.ts';
import type { Survey } from './survey.ts';

/** Scales of the site, for 70,000 and 10,000 series. */
const siteScale = 1 / 3;
const pairScale = 1 / 21;

/** A Prometheus server that sends to some of the group. */
interface Sender {
  readonly site: KubernetesSite;
  readonly isTo: (peer: Peer) => boolean;
}

/** Prometheus cannot be told to write a block, so it takes no part in reads from the disk. */
async function measureHeadAndDisk(
  options: BenchOptions,
  size: string,
  survey: Survey,
  reads: readonly Read[],
  sendersFrom: (startMs: number) => readonly [Sender, ...Sender[]],
): Promise<void> {
  const head = `${size}, head`;
  const disk = `${size}, disk`;
  const isChosen = (stage: string): boolean => survey.chosen(stage, reads).length > 0;
  if (!isChosen(head) && !isChosen(disk)) return;
  const peers = withArguments(options.peers, {
    prometheus: ['--enable-feature=promql-experimental-functions'],
    victoriametrics: ['-search.maxSeries=10000000'],
  });
  await withGroup(options, peers, async (group) => {
    const senders = sendersFrom(Date.now() - loadedMs);
    const [{ site: first }] = senders;
    const receivers = ({ isTo }: Sender): Started[] => group.filter(({ peer }) => isTo(peer));
    const flush = (some: readonly Started[]) =>
      Promise.all(some.map(async ({ peer, server }) => peer.flush?.(server.url)));
    for (const sender of senders) await load(receivers(sender), sender.site);
    // VictoriaMetrics shows new samples only after a while, unless it is told to flush.
    await flush(group.filter(({ peer }) => !peer.isOurs));
    if (isChosen(head)) await survey.measure(head, group, reads, first.timeMs);
    if (!isChosen(disk)) return;
    const dueCount = Math.floor((Date.now() - first.timeMs) / siteIntervalMs);
    if (dueCount > 0) for (const sender of senders) await scrape(receivers(sender), sender.site, dueCount);
    const flushing = group.filter(({ peer }) => peer.flush);
    await flush(flushing);
    await survey.measure(disk, flushing, reads, first.timeMs);
  });
}

export const measureSite = (options: BenchOptions, size: string, survey: Survey): Promise<void> =>
  measureHeadAndDisk(options, size, survey, siteReads, (startMs) => [
    { site: new KubernetesSite(options.seed, dashboardsLayout(siteScale * options.scale), startMs), isTo: () => true },
  ]);

/** The peers get the samples of only one server, as if a proxy had dropped the others at no cost. */
export const measurePairs = (options: BenchOptions, size: string, survey: Survey): Promise<void> =>
  measureHeadAndDisk(options, size, survey, pairReads, (startMs) => {
    const site = (lagMs: number, labels = {}): KubernetesSite =>
      new KubernetesSite(options.seed, dashboardsLayout(pairScale * options.scale), startMs + lagMs, labels);
    const isOurs = (peer: Peer): boolean => peer.isOurs === true;
    return [
      { site: site(0, { __replica__: 'a' }), isTo: isOurs },
      { site: site(secondServerLagMs, { __replica__: 'b' }), isTo: isOurs },
      { site: site(0), isTo: (peer) => !isOurs(peer) },
    ];
  });

const longReads = [exported('jsonl', 'long'), fetchedExport('long')];
const longSeriesCount = 120;
const stepsPerRequest = 250;

/** At full size, 4.2 million samples on the disk. Half of the series have integers. */
export async function measureLongSeries(options: BenchOptions, size: string, survey: Survey): Promise<void> {
  const stage = `${size}, long series`;
  if (survey.chosen(stage, longReads).length === 0) return;
  const stepsCount = scaled(35_000, options.scale);
  const endMs = Date.now();
  const flushing = options.peers.filter(({ flush }) => flush);
  await withGroup(options, flushing, async (group) => {
    for (let first = 0; first < stepsCount; first += stepsPerRequest) {
      const steps = Array.from({ length: Math.min(stepsPerRequest, stepsCount - first) }, (_, at) => first + at);
      const seriesOf = (_: unknown, host: number) => ({
        labels: ['__name__', 'long', 'host', `host-${host}`],
        timestampsMs: steps.map((step) => endMs - (stepsCount - step) * siteIntervalMs),
        values: Float64Array.from(
          steps,
          (step) => Math.round(1e6 * (2 + Math.sin(step / 50 + host))) / (host % 2 ? 1 : 1000),
        ),
      });
      const body = writeBody(Array.from({ length: longSeriesCount }, seriesOf));
      for (const { server } of group) {
        const response = await postWrite(server.url, body);
        if (!response.ok)
          throw new Error(`${server.name} answered a write with ${response.status}: ${await response.text()}`);
      }
    }
    for (const { peer, server } of group) await peer.flush?.(server.url);
    await survey.measure(stage, group, longReads, endMs);
  });
}

const targetsRead: Read = {
  ...status('targets', 'targets'),
  summaryOf: (answer) => `${activeTargetsCount(answer)} targets`,
};

/** The labels that Kubernetes discovery gives a pod. */
function discoveredLabels(index: number): Record<string, string> {
  const app = `service-${index % 400}`;
  const podLabels = { app, release: 'shop', pod_template_hash: '5c8b7f9d64', app_kubernetes_io_version: '1.2.3' };
  const ofPod = {
    name: `${app}-5c8b7f9d64-${index.toString(36).padStart(5, '0')}`,
    uid: String(index).padStart(36, '0f'),
    ip: `10.8.${index >> 8}.${index & 255}`,
    node_name: `node-${Math.floor(index / 40)}`,
    phase: 'Running',
    ready: 'true',
    controller_kind: 'ReplicaSet',
    controller_name: `${app}-5c8b7f9d64`,
    container_name: 'server',
    container_image: `registry.example/${app}:1.2.3`,
    container_port_name: 'metrics',
    container_port_number: '8000',
    annotation_checksum_config: app.padEnd(64, 'f'),
  };
  const entries = Object.entries(podLabels).flatMap(([name, value]): [string, string][] => [
    [`label_${name}`, value],
    [`labelpresent_${name}`, 'true'],
  ]);
  return Object.fromEntries(
    [...Object.entries(ofPod), ...entries].map(([name, value]) => [`__meta_kubernetes_pod_${name}`, value]),
  );
}

async function untilDiscovered({ server }: Started, count: number): Promise<void> {
  for (let attempt = 0; attempt < 60; attempt++) {
    if (activeTargetsCount(await (await fetch(`${server.url}/api/v1/targets`)).bytes()) === count) return;
    await sleep(secondMs / 2);
  }
  throw new Error(`${server.name} has not discovered ${count} targets`);
}

/** All targets lead to one exporter, and are scraped once a day. */
export async function measureTargets(options: BenchOptions, size: string, survey: Survey): Promise<void> {
  if (survey.chosen(size, [targetsRead]).length === 0) return;
  await withEnding(async (ending) => {
    const exporter = await serve(ending, (_, response) => response.writeHead(200, textType).end('some_gauge 1\n'));
    const count = scaled(3000, options.scale);
    const targetsFile = join(options.workDirectory, 'targets.json');
    const configFile = join(options.workDirectory, 'targets.yml');
    const groups = Array.from({ length: count }, (_, index) => ({
      targets: [exporter],
      labels: discoveredLabels(index),
    }));
    const copied = Object.entries({ instance: 'ip', pod: 'name', container: 'container_name', node: 'node_name' });
    const job = {
      job_name: 'pods',
      scrape_interval: '1d',
      file_sd_configs: [{ files: [targetsFile] }],
      relabel_configs: copied.map(([target_label, name]) => ({
        source_labels: [`__meta_kubernetes_pod_${name}`],
        target_label,
      })),
    };
    const config = JSON.stringify({ scrape_configs: [job] });
    writeFileSync(targetsFile, JSON.stringify(groups));
    writeFileSync(configFile, config);
    const peers = withArguments(
      options.peers,
      { ours: ['--scrape=on'], victoriametrics: [`-promscrape.config=${configFile}`] },
      config,
    );
    await withGroup(options, peers, async (group) => {
      for (const each of group) await untilDiscovered(each, count);
      await survey.measure(size, group, [targetsRead], Date.now());
    });
  });
}
