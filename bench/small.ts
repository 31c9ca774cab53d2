// Q9: the CPU time of small queries, lists and writes, with 5,000 series in the head. In a loop, the code stays in the processor's caches.
// At five requests a second it does not, as with variables, stat panels and rules. That figure includes what a server costs at rest.
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs } from '../src/base/index.ts';
import { atMs, attributesOf } from '../test/fixtures/wire/otlp-requests.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { type Asked, instant, list, type Read, written } from './breadth/read.ts';
import { Survey, withClients } from './breadth/survey.ts';
import { otlp } from './breadth/writes.ts';
import { KubernetesSite, rulesLayout, siteIntervalMs } from './load/kubernetes-site.ts';
import { send, writeHeaders, writePath } from './load/sender.ts';
import { encodeLabelFields, WriteRequestBuilder } from './load/write-request.ts';
import { geometricMean, progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, rotated, scaled } from './run.ts';
import { untilIdle, withArguments, withGroup } from './side-by-side.ts';

const scrapesCount = 120;
/** The warm-up of each kind of request. Only our nodes compile their code while they run. */
const warmUpsCount = 2500;
/** The servers take turns with short loops, because the speed of a shared machine changes within seconds. */
const looped = { turnsCount: 8, count: 100 };
const paced = { count: 20, pauseMs: secondMs / 5 };

const cpuOfNode = 'node_cpu_seconds_total{instance="10.8.0.1:9100",cpu="0",mode="idle"}';
const reads = [
  instant('a query that finds nothing', 'no_such_metric{job="none"}'),
  instant('one series', cpuOfNode),
  instant('rate of 20 series', 'rate(node_cpu_seconds_total{instance=~"10.8.0.[0-4]:9100",mode=~"idle|user"}[5m])'),
  list('label names', 'labels'),
  list('values of a label', 'label/namespace/values'),
];

const routes = Array.from({ length: 100 }, (_, index) => `/api/${index}`);
const routeFields = routes.map((route) => encodeLabelFields(Object.entries({ __name__: 'pushed_total', route })));
const builder = new WriteRequestBuilder();

function remoteWriteBody(timeMs: number): Uint8Array {
  for (const fields of routeFields) builder.addSeries(fields, [timeMs], Float64Array.of(timeMs % 1e6));
  return builder.finish();
}

function otlpBody(timeMs: number): Uint8Array {
  const dataPoints = routes.map((route) => ({
    attributes: attributesOf({ route }),
    ...atMs(timeMs),
    asDouble: timeMs % 1e6,
  }));
  const resource = { attributes: attributesOf({ 'service.name': 'shop' }) };
  const scopeMetrics = [{ metrics: [{ name: 'queued', gauge: { dataPoints } }] }];
  return otlp.bodiesOf(Buffer.from(JSON.stringify({ resourceMetrics: [{ resource, scopeMetrics }] })))[0] as Uint8Array;
}

const writes = [
  written('a write of 100 samples', () => writePath, writeHeaders, remoteWriteBody),
  written('a write of 100 samples, new connection', () => writePath, writeHeaders, remoteWriteBody, true),
  written('OTLP, 100 points', otlp.pathOf, otlp.headers, otlpBody),
];

async function repeat(read: Read, asked: Asked, count: number): Promise<void> {
  for (let done = 0; done < count; done++) await read.ask(asked);
}

/** Each figure is for one request, in µs. */
const paces: Readonly<Record<string, (read: Read, servers: readonly Asked[], scale: number) => Promise<number[]>>> = {
  async 'in a loop'(read, servers, scale) {
    const turnsCount = scaled(looped.turnsCount, scale);
    const meters = servers.map(({ server }) => cpuMeter(server.pid));
    for (let turn = 0; turn < turnsCount; turn++) for (const asked of servers) await repeat(read, asked, looped.count);
    return meters.map((usedMs) => (1000 * usedMs()) / (turnsCount * looped.count));
  },
  // The servers take turns within each pause, so that they share the machine's speed and never compete.
  async 'five a second'(read, servers, scale) {
    const count = scaled(paced.count, scale);
    const meters = servers.map(({ server }) => cpuMeter(server.pid));
    for (let done = 0; done < count; done++)
      for (const asked of servers) await Promise.all([read.ask(asked), sleep(paced.pauseMs / servers.length)]);
    return meters.map((usedMs) => (1000 * usedMs()) / count);
  },
};

async function measure(
  options: BenchOptions,
  chosen: readonly Read[],
  servers: readonly Asked[],
  into: Measurements,
): Promise<void> {
  progress('Q9: warming up');
  for (const read of chosen)
    for (const asked of servers) await repeat(read, asked, asked.peer.isOurs ? scaled(warmUpsCount, options.scale) : 1);
  await untilIdle(servers);
  for (const [pace, time] of Object.entries(paces)) {
    for (let round = 0; round < options.rounds; round++) {
      progress(`Q9 ${pace}: round ${round + 1} of ${options.rounds}`);
      const order = rotated(servers, round);
      const figures: number[][] = [];
      for (const read of chosen) figures.push(await time(read, order, options.scale));
      for (const [at, { peer }] of order.entries()) {
        const own = figures.map((each) => each[at] as number);
        if (chosen.every((read) => reads.includes(read)))
          into.add(`Q9 ${pace}: queries and lists, geometric mean`, 'µs', peer.name, geometricMean(own));
        for (const [row, { name }] of chosen.entries())
          into.add(`Q9 ${pace}: ${name}`, 'µs', peer.name, own[row] as number);
      }
    }
  }
}

export async function benchSmall(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const survey = new Survey(names, options.rounds);
  const into = new Measurements();
  const site = new KubernetesSite(options.seed, rulesLayout(0.2), Date.now() - (scrapesCount + 2) * siteIntervalMs);
  const bodies = site.advance(scrapesCount);
  await withGroup(
    options,
    withArguments(options.peers, { prometheus: ['--web.enable-otlp-receiver'] }),
    async (group) => {
      for (const { peer, server } of group) {
        await send(server.url, bodies);
        // VictoriaMetrics shows new series only after that.
        if (!peer.isOurs) await peer.flush?.(server.url);
      }
      for (const read of reads) await survey.compare(read.name, group, read, site.timeMs);
      for (const chosen of [reads, writes].map((all) => survey.chosen('small', all)))
        if (chosen.length > 0)
          await withClients(group, site.timeMs, (servers) => measure(options, chosen, servers, into));
    },
  );
  into.add('Q9 answers that differ', 'rows', 'timbala', survey.differingCount);
  return into.rows();
}
