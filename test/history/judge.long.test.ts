// The judge of imports and of their proof. Real programs have stored a world whose truth is known (world.ts, old-stack.ts). One node and a
// cluster of three take it over by the guide's commands. Their sums, increases, peaks and availability must then be those of the world,
// and `timbala compare` must say so. Each test continues where the one before it has ended.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { dayMs, hourMs, minuteMs, timeText } from '../../src/base/index.ts';
import { timbala, write } from '../backups/support.ts';
import { until } from '../fixtures/server/node.ts';
import { blocksOf, pages, replacingPage, Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import type { ServerProcess } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startTimbala } from '../support/servers.ts';
import { replaced } from '../support/terminal.ts';
import {
  ofPair,
  ofShards,
  ofTenants,
  ofVictoria,
  OldStack,
  push,
  receivedSpan,
  shardsSpan,
  victoriaSpan,
  withoutOldStack,
} from './old-stack.ts';
import {
  anchorMs,
  daysAgoMs,
  increaseMax,
  memoryUsualMax,
  type Span,
  type Target,
  truthOf,
  wholePast,
} from './world.ts';

/** Each change between two servers, or between derived and raw samples, may cost one sample. */
const seamsCount = 8;
const watched: readonly (readonly [Target, Span])[] = [
  ...ofPair.map((target) => [target, wholePast] as const),
  ...ofShards.map((target) => [target, shardsSpan] as const),
  ...Object.values(ofTenants).map((target) => [target, receivedSpan] as const),
  [ofVictoria, victoriaSpan],
];

const guideLines = blocksOf(pages.find(({ file }) => file === replacingPage)?.text ?? '', 'sh').flatMap((block) =>
  block.split('\n'),
);
const guide = (pattern: RegExp): string =>
  guideLines.find((line) => pattern.test(line)) ?? assert.fail(`the guide has no line like ${pattern}`);
const withFlag = (line: string, flag: string): string =>
  line.includes(flag.replace(/=.*/, '')) ? line : `${line} ${flag}`;

/** Timbala in one shape, and the operator's shell. */
class NewStore {
  readonly shell = new Shell();
  url = '';
  readonly #old: OldStack;
  readonly #nodesCount: number;
  #processes: ServerProcess[] = [];
  #startsCount = 0;

  constructor(old: OldStack, nodesCount: number) {
    this.#old = old;
    this.#nodesCount = nodesCount;
  }

  /** Each start is with empty directories. */
  async start(): Promise<void> {
    await this.kill();
    const directory = join(this.shell.directory, `nodes-${++this.#startsCount}`);
    const config = join(this.shell.directory, 'prometheus.yml');
    writeFileSync(config, this.#old.configOf({}));
    const options = { directory, extraArguments: ['--scrape=on', `--config-file=${config}`, '--memory=1GiB'] };
    this.#processes =
      this.#nodesCount === 1
        ? [await startTimbala(options)]
        : (await LocalCluster.start({ ...options, nodesCount: this.#nodesCount })).nodes.map((node) => node.process);
    this.url = this.#processes[0]?.url ?? '';
    await until(async () => (await this.values('count(memory_bytes) == 2', Date.now())).length > 0, 'Timbala scrapes');
  }

  async kill(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.kill()));
  }

  run(line: string): Promise<string> {
    const places = {
      '/mnt/prometheus-a': this.#old.directoryOf('a'),
      '/mnt/prometheus-b': this.#old.directoryOf('b'),
      's3://thanos --s3-endpoint=https://s3.example': this.#old.buckets.pair,
      'prometheus-a:9090': this.#old.servers.get('a')?.url ?? '',
      'localhost:9080': this.url,
    };
    return this.shell.run(replaced(line, places), {}, { TIMBALA_HTTP_ADDR: this.url });
  }

  /** One server is a Prometheus 2, so the guide asks for the first flag. */
  importLine(source: RegExp, name: string): string {
    return withFlag(withFlag(guide(source), '--normalize-bounds'), `--receipt=${name}.receipt`);
  }

  get bucketLine(): string {
    return this.importLine(/^timbala import s3:/, 'bucket');
  }

  async importServers(): Promise<void> {
    for (const replica of ['a', 'b'])
      await this.run(this.importLine(RegExp(`^timbala import /mnt/prometheus-${replica}`), replica));
  }

  async importBuckets(): Promise<void> {
    await this.run(this.bucketLine);
    await this.run(`timbala import ${this.#old.buckets.others} --receipt=others.receipt`);
  }

  /** Timbala gets the last hours as VictoriaMetrics did, and the rest by an export that overlaps them. */
  async importVictoria(): Promise<void> {
    await push(
      `${this.url}/api/v1/write`,
      ofVictoria,
      { ...victoriaSpan, startMs: anchorMs - 3 * hourMs },
      { cluster: 'vm' },
    );
    await this.run(`curl -sS ${this.#old.victoriaUrl}/api/v1/export -d 'match[]={__name__!=""}' | timbala import -`);
  }

  compare(foreign: string, status: number, ...flags: string[]): Promise<string> {
    const range = [`--start=${timeText(daysAgoMs(23))}`, `--end=${timeText(anchorMs)}`];
    return timbala(['compare', `--prometheus=${foreign}`, this.url, ...range, ...flags], status);
  }

  async values(query: string, timeMs: number): Promise<number[]> {
    const { data, error } = await new PrometheusApi(this.url).query({ query, timeMs });
    assert.ok(data?.resultType === 'vector', `${query}: ${error}`);
    return data.result.map(({ value }) => Number(value[1]));
  }

  /** `query` has R for the span, and must have one result. */
  async assertNear(query: string, { startMs, endMs }: Span, expected: number, errorMax = 0): Promise<void> {
    const values = await this.values(query.replaceAll('R', `${endMs - startMs}ms`), endMs - 1);
    const isNear = values.length === 1 && Math.abs((values[0] ?? NaN) - expected) <= errorMax;
    assert.ok(
      isNear,
      `${query} from ${timeText(startMs)} to ${timeText(endMs)} is [${values.join()}], not ${expected}`,
    );
  }

  async assertTrue(): Promise<void> {
    for (const [target, span] of watched) {
      const of = `{instance="${target.instance}"}`;
      const truth = truthOf(target, span);
      await this.assertNear(
        `count_over_time(up${of}[R]) - sum_over_time(up${of}[R])`,
        span,
        truth.downCount,
        seamsCount,
      );
      await this.assertNear(`sum_over_time(up${of}[R])`, span, truth.upCount, seamsCount);
      // The series ends with each outage, so a pair may change its server there too.
      const memoryErrorMax = (seamsCount + truth.resetsCount) * memoryUsualMax;
      await this.assertNear(`sum_over_time(memory_bytes${of}[R])`, span, truth.memorySum, memoryErrorMax);
      await this.assertNear(`resets(requests_total${of}[R])`, span, truth.resetsCount);
      // A server that scrapes late in the minute sees up to a minute more of each run between two resets.
      const errorMax = (2 + truth.resetsCount / 20) * increaseMax;
      await this.assertNear(`increase(requests_total${of}[R])`, span, truth.increase, errorMax);
      await this.assertNear(
        `increase(latency_bucket{instance="${target.instance}",le=~"1|1.0"}[R])`,
        span,
        truth.increase / 2,
        errorMax,
      );
      await this.assertNear(`sum(max_over_time(connections${of}[R]))`, span, 3);
      for (let startMs = span.startMs; startMs < span.endMs; startMs += dayMs) {
        const day = { startMs, endMs: startMs + dayMs };
        await this.assertNear(`max_over_time(memory_bytes${of}[R])`, day, truthOf(target, day).peak);
      }
    }
    const inner = ({ startMs, endMs }: Span): Span => ({ startMs: startMs + hourMs, endMs });
    for (const name of ['min', 'max']) {
      await this.assertNear(`${name}_over_time(sum(job:capacity:sum)[R:17m])`, inner(shardsSpan), 11);
      await this.assertNear(`${name}_over_time(sum(batch_size{cluster="us"})[R:17m])`, inner(receivedSpan), 14);
    }
    const observedCount = (3 * (receivedSpan.endMs - receivedSpan.startMs)) / 1000;
    await this.assertNear(
      'sum(histogram_count(increase(size[R])))',
      receivedSpan,
      2 * observedCount,
      0.02 * 2 * observedCount,
    );
    // History and Timbala's own scrapes are one series.
    const untilNow = { startMs: wholePast.startMs, endMs: Date.now() };
    await this.assertNear('count(count_over_time(latency_bucket{instance="web-1"}[R]))', untilNow, 2);
  }
}

suite('from Thanos and VictoriaMetrics to Timbala', { skip: withoutOldStack }, () => {
  const old = new OldStack();
  const stores = { 'one node': new NewStore(old, 1), 'three members': new NewStore(old, 3) };
  const forEach = (title: string, body: (store: NewStore) => Promise<void>): void => {
    for (const [name, store] of Object.entries(stores)) test(`${title}, on ${name}`, () => body(store));
  };

  before(async () => {
    await old.start();
    for (const store of Object.values(stores)) await store.start();
  });

  after(async () => {
    for (const store of Object.values(stores)) {
      await store.kill();
      store.shell.close();
    }
    await old.close();
  });

  forEach('the servers are imported, and the import of the bucket is killed', async (store) => {
    await store.importServers();
    const first = `count_over_time(connections{instance="web-1"}[20d] offset 3d)`;
    const running = store.run(`${store.bucketLine} & echo $! > pid; wait || true`);
    await Promise.race([
      running,
      until(async () => (await store.values(first, anchorMs)).length > 0, 'a part is stored'),
    ]);
    await store.run('kill -9 $(cat pid) || true');
    await running;
  });

  test('the buckets are imported while Thanos compacts them', async () => {
    await Promise.all([old.compact(false), ...Object.values(stores).map((store) => store.importBuckets())]);
    assert.deepEqual(old.resolutionsAt(daysAgoMs(15)), [0, 5 * minuteMs, hourMs]);
    await old.startQuery();
  });

  forEach('raw blocks give the truth', async (store) => {
    await store.importVictoria();
    await store.assertTrue();
  });

  forEach('the proof succeeds against each old server', async (store) => {
    const imports = ['a', 'b'].map((replica) =>
      store.importLine(RegExp(`^timbala import /mnt/prometheus-${replica}`), replica),
    );
    const lastStep = [guide(/^end=/), ...imports, guide(/^timbala compare .*--end=/)].join('\n');
    assert.match(await store.run(lastStep), /^Equal: every series of 6 metrics/m);
    assert.match(await store.compare(old.servers.get('b')?.url ?? '', 0), /^Equal: every series of 6 metrics/m);
    assert.match(await store.compare(old.victoriaUrl, 0), /^Equal: every series of 7 metrics/m);
    const page = await store.compare(old.queryUrl, 0);
    assert.match(page, /^Equal: every series of 9 metrics/m);
    assert.doesNotMatch(page, /downsampled/);
  });

  test('raw blocks expire, while the live proof succeeds', async () => {
    const live = Object.values(stores).map((store) => store.run(guide(/^timbala compare .*--live/)));
    await Promise.all([old.compact(true).then(() => old.startQuery()), ...live]);
    for (const page of await Promise.all(live))
      assert.match(page, /^Equal: new samples in every series of \d+ metrics/m);
    assert.deepEqual(
      [15, 6].map((days) => old.resolutionsAt(daysAgoMs(days))),
      [[hourMs], [5 * minuteMs]],
    );
  });

  forEach('a repeat, even without its receipt, derives nothing beside raw samples', async (store) => {
    await store.run('rm others.receipt');
    await store.importBuckets();
    assert.deepEqual(await store.values('count(count_over_time(up{__replica__="downsampled"}[30d]))', anchorMs), []);
    assert.match(await store.compare(old.queryUrl, 0, '--match=memory_bytes'), /is downsampled: minimum and maximum/);
  });

  forEach('an emptied store gets the truth from downsampled blocks, despite its receipts', async (store) => {
    await store.start();
    await store.importServers();
    await store.importBuckets();
    await store.importVictoria();
    await store.assertTrue();
    assert.match(await store.compare(old.queryUrl, 0), /^Equal: every series of 9 metrics.*\n.* is downsampled/m);
  });

  forEach('the proof fails after a deleted series', async (store) => {
    await store.run(`timbala delete 'connections{instance="web-2",db_replica="db-1"}' --yes`);
    assert.match(
      await store.compare(old.queryUrl, 1, '--match=connections'),
      /^connections, .*lacks the series .*db-1.*web-2/m,
    );
  });

  forEach('the proof fails after a deleted hour, raw or downsampled', async (store) => {
    for (const [metric, days] of [
      ['up', 1],
      ['memory_bytes', 14],
    ] as const) {
      const [start, end] = [0, hourMs].map((laterMs) => timeText(daysAgoMs(days) + laterMs));
      await store.run(`timbala delete '${metric}{instance="web-1"}' --start=${start} --end=${end} --yes`);
      const page = await store.compare(old.queryUrl, 1, `--match=${metric}`);
      assert.match(page, RegExp(`^${metric}, ${start?.slice(0, 13)}.*Timbala lacks this .*web-1`, 'm'));
    }
  });

  forEach('the proof fails after a doubled label', async (store) => {
    const labels = ['__name__', 'requests_total', 'cluster', 'eu', 'instance', 'web-1', 'job', 'shop'];
    await write(store.url, { labels, timestampsMs: [daysAgoMs(1.5)], values: Float64Array.of(1) });
    assert.match(
      await store.compare(old.queryUrl, 1, '--match=requests_total'),
      /^requests_total, .*sums count it twice/m,
    );
  });
});
