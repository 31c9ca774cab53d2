// `npm run trial -- neighbour`: on three real nodes of 1 GiB, the tenant `shop` floods a metric under an alerting and a recording rule,
// and keeps the query workers busy. The tenant `search` must miss no evaluation and no notification of a real Alertmanager, and its new
// target must be accepted. It takes about three minutes. The exit status is 1 if a promise is broken.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShownGroup } from '../../src/api/index.ts';
import { gib, mib, secondMs } from '../../src/base/index.ts';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { startAlertmanager, type TestAlertmanager, withoutAlertmanager } from '../rules/alertmanager.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { type CallerName, Client, textOf, webConfig } from './support.ts';

const limit = 150_000;
const stepSeriesCount = 10_000;
const stepsCount = 16;
const stepMs = 8 * secondMs;
const intervalSeconds = 5;
/** The alert of `search` gets another label, and so a new notification, after this time. */
const alertSeconds = 10;
/** Later than this, a notification counts as missed. */
const lateMsMax = 30 * secondMs;
const heavyQuery = 'count(count_over_time(http_errors{id=~".*0"}[30m:1s]))';

const groups = {
  search: [
    { record: 'index_age:count', expr: 'count(index_age)' },
    { alert: 'Tick', expr: `count_values("tick", floor(vector(time()) / ${alertSeconds})) and on () index_age` },
  ],
  shop: [
    { record: 'http_errors:copy', expr: 'http_errors' },
    { alert: 'Errors', expr: 'http_errors > 0', annotations: { summary: '{{ $labels.id }} has {{ $value }} errors' } },
  ],
};

class Scene {
  readonly #nodes: readonly LocalNode[];
  readonly #alertmanager: TestAlertmanager;
  /** By the label `tick`: when the receiver has got it. */
  readonly #arrivedMs = new Map<number, number>();
  #isOver = false;

  constructor(nodes: readonly LocalNode[], alertmanager: TestAlertmanager) {
    this.#nodes = nodes;
    this.#alertmanager = alertmanager;
  }

  #client(name: CallerName, turn = 0): Client {
    return new Client(this.#nodes[turn % this.#nodes.length]?.url ?? '', name);
  }

  /** Like a real sender, it repeats a request after 503. */
  async #send(name: CallerName, metric: string, first: number, length: number, turn = 0): Promise<void> {
    const labels = { __name__: metric, job: 'web', instance: 'web-1:80', pod: 'web-12345-abcde', code: '500' };
    const series = Array.from({ length }, (_, i) => oneSample({ ...labels, id: `${first + i}` }, Date.now(), 1));
    const request = { method: 'POST', headers: writeHeaders, body: writeBody(series) };
    await until(
      async () => (await this.#client(name, turn).send('/api/v1/write', request)).status !== 503,
      `${metric} is written`,
    );
  }

  async #rulesOf(name: CallerName): Promise<ShownGroup['rules']> {
    return (
      (await this.#client(name).data<{ groups: ShownGroup[] }>('rules', { exclude_alerts: 'true' })).groups[0]?.rules ??
      []
    );
  }

  async #prepare(): Promise<void> {
    await this.#client('root').setDocument('limits', { series: 1000, tenants: { shop: { series: limit } } });
    await this.#send('search', 'index_age', 0, 10);
    for (const name of ['search', 'shop'] as const) {
      const group = {
        name: 'g',
        interval: name === 'shop' ? '15s' : `${intervalSeconds}s`,
        query_offset: '0s',
        rules: groups[name],
      };
      const { status, text } = await this.#client(name).setDocument(`rules/${name}/n/g`, group);
      assert.equal(status, 200, text);
    }
    await until(() => this.#alertmanager.notified.length > 0, 'the first alert arrives');
  }

  async #keepBusy(turn: number): Promise<void> {
    while (!this.#isOver) {
      const init = { signal: AbortSignal.timeout(30 * secondMs), headers: {} };
      await this.#client('shop', turn)
        .send(`/api/v1/query?${textOf({ query: heavyQuery })}`, init)
        .catch(() => undefined);
      await sleep(100);
    }
  }

  async #flood(): Promise<void> {
    for (let step = 0; step < stepsCount; step++) {
      await Promise.all([
        this.#send('shop', 'http_errors', step * stepSeriesCount, stepSeriesCount, step),
        this.#send('search', 'index_age', 0, 10, step),
        sleep(stepMs),
      ]);
      const states = await this.#rulesOf('shop').then(
        (rules) =>
          rules.map(({ name, health, lastError }) => `${name}: ${lastError?.split(':')[0] ?? health}`).join(', '),
        () => 'no report',
      );
      console.log(`${(step + 1) * stepSeriesCount} series sent; ${states}`);
    }
  }

  /** Resolves with the broken promises. */
  async play(): Promise<string[]> {
    await this.#prepare();
    const watch = setInterval(() => {
      for (const { labels } of this.#alertmanager.notified)
        if (!this.#arrivedMs.has(Number(labels['tick']))) this.#arrivedMs.set(Number(labels['tick']), Date.now());
    }, 100).unref();
    const fromMs = Date.now();
    const busy = Array.from({ length: 2 * this.#nodes.length }, (_, turn) => this.#keepBusy(turn));
    await this.#flood().finally(() => (this.#isOver = true));
    await this.#send('search', 'new_target', 0, 100);
    const toMs = Date.now();
    await Promise.all([...busy, sleep(lateMsMax)]);
    clearInterval(watch);
    const [acceptedCount = '0'] = await this.#client('search').values('count(new_target)');
    console.log(`search: ${acceptedCount} of 100 series of a new target accepted`);
    return [
      ...(await this.#checkEvaluations(fromMs, toMs)),
      ...this.#checkNotifications(fromMs, toMs),
      ...(acceptedCount === '100' ? [] : ['the new target is refused']),
    ];
  }

  async #checkEvaluations(fromMs: number, toMs: number): Promise<string[]> {
    const dueCount = Math.floor((toMs - fromMs) / secondMs / intervalSeconds);
    const query = `count_over_time(index_age:count[${dueCount * intervalSeconds}s] @ ${toMs / secondMs})`;
    const [count = '0'] = await this.#client('search').values(query);
    console.log(`search: ${count} of ${dueCount} slots recorded`);
    return Number(count) === dueCount ? [] : ['evaluations are missing'];
  }

  #checkNotifications(fromMs: number, toMs: number): string[] {
    const tickMs = alertSeconds * secondMs;
    const delaysMs: number[] = [];
    for (let tick = Math.ceil(fromMs / tickMs); tick < Math.floor(toMs / tickMs); tick++)
      delaysMs.push((this.#arrivedMs.get(tick) ?? Number.POSITIVE_INFINITY) - tick * tickMs);
    const timely = delaysMs.filter((delayMs) => delayMs <= lateMsMax);
    const slowest = `the slowest ${(Math.max(...timely) / secondMs).toFixed(1)} s after its condition began`;
    console.log(`search: ${timely.length} of ${delaysMs.length} alerts notified, ${slowest}`);
    return timely.length === delaysMs.length ? [] : ['notifications are missing'];
  }
}

function checkNode({ label, process: server }: LocalNode): string[] {
  const { peakBytes } = server.memory();
  const deathsCount = readFileSync(server.logFile, 'utf8').match(/rules-worker-died/g)?.length ?? 0;
  console.log(
    `node ${label}: at most ${Math.round(peakBytes / mib)} MiB; the rules worker has died ${deathsCount} times`,
  );
  return peakBytes < gib && deathsCount === 0 ? [] : [`node ${label} has run out of memory`];
}

assert(!withoutAlertmanager, 'this needs prometheus-alertmanager and openssl');
const directory = temporaryDirectory('neighbour');
function write(name: string, content: unknown): string {
  writeFileSync(join(directory, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(directory, name);
}
const [loadBefore = 0] = loadavg();
const stalls = monitorEventLoopDelay();
const alertmanager = await startAlertmanager({ directory, write }, 'shop');
let cluster: LocalCluster | undefined;
try {
  const config = write('timbala.yml', { alerting: { alertmanagers: [alertmanager.entry] } });
  const extraArguments = [
    '--memory=1GiB',
    `--config-file=${config}`,
    `--web-config-file=${write('web.yml', webConfig)}`,
  ];
  cluster = await LocalCluster.start({ directory, nodesCount: 3, extraArguments });
  stalls.enable();
  const broken = [...(await new Scene(cluster.nodes, alertmanager).play()), ...cluster.nodes.flatMap(checkNode)];
  // This process does little. If it had to wait for long, so had the nodes, whatever they do.
  const machine = `${availableParallelism()} processors, load ${loadBefore.toFixed(1)} before the test`;
  console.log(`machine: ${machine}; this process was held up for at most ${Math.round(stalls.max / 1e6)} ms`);
  console.log(broken.length > 0 ? `FAILED: ${broken.join('; ')}` : 'all promises are kept');
  process.exitCode = Number(broken.length > 0);
} finally {
  await Promise.all([cluster?.kill(), alertmanager.stop()]);
  removeDirectory(directory);
}
