// P1 to P3: what scraping costs, storage included. Every target gives answers of a real node exporter, as text with gzip. The servers run
// side by side, because the speed of a shared machine changes within seconds, and none of them needs a whole core.
// P4: the same answers, sent to /api/v1/import/prometheus.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { secondMs } from '../src/base/index.ts';
import { startNodeExporter } from '../test/scrape/node-exporter.ts';
import { type Ending, serve, textType, withEnding } from '../test/scrape/support.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { PrometheusApi } from '../test/support/prometheus-api.ts';
import type { Peer } from './peer.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, turns, withServer } from './run.ts';

export const intervalMs = 10 * secondMs;
/** Prometheus waits five seconds for its discovery. On two processors, three servers then need 30 s for a million new series each. */
export const warmUpMs = 4.6 * intervalMs;
const measuredCount = 3;
const pushesCount = 1000;

const relabeling = [
  { source_labels: ['__name__'], regex: 'go_gc_.*', action: 'drop' },
  { source_labels: ['device'], regex: '/dev/(.+)', target_label: 'device' },
  { regex: 'goversion|revision', action: 'labeldrop' },
];
const scenarios = [
  { name: 'a million series', seriesCount: 1_000_000, steps: [] },
  { name: 'a tenth', seriesCount: 100_000, steps: [] },
  { name: 'a tenth, with relabeling', seriesCount: 100_000, steps: relabeling },
];

export const samplesIn = (answer: Buffer | undefined): number => String(answer).match(/^\w/gm)?.length ?? 0;

export async function startScraping(
  t: Ending,
  { workDirectory }: BenchOptions,
  peer: Peer,
  answers: readonly Buffer[],
  targetsCount: number,
  steps: object[],
  sections: object = {},
) {
  const packed = answers.map((answer) => gzipSync(answer));
  let requestsCount = 0;
  const address = await serve(t, (_, response) => {
    const answer = packed[Math.floor(requestsCount++ / targetsCount) % packed.length];
    response.writeHead(200, { ...textType, 'content-encoding': 'gzip' }).end(answer);
  });
  const groups = Array.from({ length: targetsCount }, (_, index) => ({
    targets: [address],
    labels: { instance: `host-${index}.example:9100` },
  }));
  const job = {
    job_name: 'node',
    scrape_interval: `${intervalMs / secondMs}s`,
    static_configs: groups,
    metric_relabel_configs: steps,
  };
  const directory = join(workDirectory, peer.name);
  const config = JSON.stringify({ ...sections, scrape_configs: [job] });
  removeDirectory(directory);
  writeFileSync(`${directory}.yml`, config);
  const extraArguments = peer.isOurs
    ? ['--scrape=on']
    : peer.name === 'victoriametrics'
      ? [`-promscrape.config=${directory}.yml`]
      : [];
  const server = await ServerProcess.start(await peer.launch({ directory, config, extraArguments }));
  t.after(() => server.kill());
  return { name: peer.name, server, read: () => ({ requestsCount, cpuSeconds: server.cpuSeconds() }) };
}

async function measure(
  t: Ending,
  options: BenchOptions,
  scenario: (typeof scenarios)[number],
  answers: readonly Buffer[],
  into: Measurements,
) {
  const samplesCount = samplesIn(answers[0]);
  const targetsCount = scaled(scenario.seriesCount / samplesCount, options.scale);
  const peers = options.peers.filter(({ name }) => name !== 'before');
  const running = await Promise.all(
    peers.map((peer) => startScraping(t, options, peer, answers, targetsCount, scenario.steps)),
  );
  await sleep(warmUpMs);
  const measuring = running.map(async ({ name, server, read }) => {
    const before = read();
    await sleep(measuredCount * intervalMs);
    const after = read();
    const scrapesCount = after.requestsCount - before.requestsCount;
    into.add(
      `P1 ${scenario.name}: CPU time for a sample`,
      'µs',
      name,
      (1e6 * (after.cpuSeconds - before.cpuSeconds)) / scrapesCount / samplesCount,
    );
    into.add(`P2 ${scenario.name}: highest memory`, 'MB', name, server.memory().peakBytes / 1e6);
    const { data } = await new PrometheusApi(server.url).query({
      query: 'count(go_goroutines{job="node"})',
      timeMs: Date.now(),
    });
    if (!JSON.stringify(data).includes(`"${targetsCount}"`) || scrapesCount < 0.95 * measuredCount * targetsCount)
      progress(
        `SCRAPES ARE MISSING: ${name} made ${scrapesCount} of ${measuredCount * targetsCount}, and has ${JSON.stringify(data)}`,
      );
  });
  await Promise.all(measuring);
}

async function measurePushes(server: ServerProcess, answers: readonly Buffer[]): Promise<number> {
  const push = async (count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      const body = String(answers[index % answers.length]);
      const response = await fetch(`${server.url}/api/v1/import/prometheus?extra_label=instance=host-${index % 50}`, {
        method: 'POST',
        body,
      });
      if (!response.ok) throw new Error(await response.text());
    }
    await server.quiet(10 * secondMs);
  };
  await push(100);
  const before = server.cpuSeconds();
  await push(pushesCount);
  return (1e6 * (server.cpuSeconds() - before)) / pushesCount / samplesIn(answers[0]);
}

export const exporterAnswers = (): Promise<Buffer[]> =>
  withEnding(async (t) => {
    const ask = await startNodeExporter(t);
    return Array.fromAsync({ length: 8 }, async () => (await ask('text/plain')).body);
  });

export async function benchScrape(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const answers = await exporterAnswers();
  const into = new Measurements();
  for (const scenario of scenarios.filter(({ name }) => names.test(name))) {
    for (let round = 1; round <= options.rounds; round++) {
      progress(`scrape, ${scenario.name}: round ${round}, ${samplesIn(answers[0])} series a target`);
      await withEnding((t) => measure(t, options, scenario, answers, into));
    }
  }
  const [many, few] = ['a million series', 'a tenth'].map((name) =>
    into.rows().find(({ what }) => what.startsWith(`P1 ${name}:`)),
  );
  for (const [name, value] of few?.figures ?? [])
    if (many) into.add('P3 a target among ten times as many', 'times', name, (many.figures.get(name) ?? NaN) / value);
  for (const peer of names.test('import')
    ? turns(
        'import of text',
        options.rounds,
        options.peers.filter(({ name }) => name !== 'prometheus'),
      )
    : [])
    into.add(
      'P4 import of text: CPU time for a sample',
      'µs',
      peer.name,
      await withServer(options, peer, (server) => measurePushes(server, answers)),
    );
  return into.rows();
}
