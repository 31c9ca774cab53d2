// Pushed samples in any order, on their way to real receivers: a Timbala without limits, one with limits, and a strict Prometheus.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ProblemsPage } from '../../src/api/index.ts';
import { dayMs, mib, minuteMs, secondMs, sumOf } from '../../src/base/index.ts';
import { queueDirectory } from '../../src/forward/queue/index.ts';
import { timbala, write } from '../backups/support.ts';
import { oneSample, until } from '../fixtures/server/node.ts';
import { dataAt, scratchFolder } from '../scrape/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { freePort } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { testRandom } from '../support/seeds.ts';
import { findPrometheus, startPrometheus, startTimbala, timbalaLaunch } from '../support/servers.ts';
import { onSmallDisk, withoutMounts } from '../support/small-disk.ts';
import { forwarding } from './site.ts';

const prometheus = findPrometheus(2);
const skip = !prometheus && 'SKIPPED, NOT PROVED: Prometheus is not installed';

async function kept(t: TestContext, starting: Promise<ServerProcess>): Promise<ServerProcess> {
  const server = await starting;
  t.after(() => server.kill());
  return server;
}

const configOf = (receivers: Readonly<Record<string, string>>): string =>
  JSON.stringify(
    forwarding(
      Object.fromEntries(
        Object.entries(receivers).map(([name, url]) => [name, { url: `${url}/api/v1/write`, pushed: true }]),
      ),
    ),
  );

/** Each as its time, its metric and its value. */
async function samplesAt(url: string): Promise<Set<string>> {
  const series = await new PrometheusApi(url).raw('{job="shop"}[9d]', Date.now() + 20 * minuteMs);
  return new Set(
    series.flatMap(({ metric, values }) =>
      values.map(([seconds, value]) => `${Math.round(seconds * secondMs)} ${metric['__name__']} ${value}`),
    ),
  );
}

/** A segment is named after the bytes that were queued before it. It may be removed meanwhile. */
const queueFilesIn = (folder: string) =>
  readdirSync(folder).map((name) => ({
    position: Number.parseInt(name) || 0,
    sizeBytes: statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
  }));

const statusAt = (url: string) => dataAt<ProblemsPage>(url, 'status/problems');
const statusText = async (url: string): Promise<string> => JSON.stringify((await statusAt(url)).problems);
const caughtUp = (url: string): Promise<void> =>
  until(async () => (await statusAt(url)).forwarding?.every(({ delayMs }) => delayMs === 0) === true, 'all is sent');

/** The commands that Status prints for the gaps of an entry. */
async function gapsAt(url: string, entry: string): Promise<string[][]> {
  const lines = (await statusAt(url)).problems.flatMap(({ line }) => line?.replaceAll("'", '') ?? []);
  return lines.filter((line) => line.startsWith(`timbala forward ${entry} `)).map((line) => line.split(' ').slice(1));
}

async function assertMissingAreListed(senderUrl: string, entry: string, receiverUrl: string): Promise<number> {
  const timeIn = (words: string[], flag: string) =>
    Date.parse(words.find((word) => word.startsWith(flag))?.slice(flag.length) ?? '');
  const gaps = await gapsAt(senderUrl, entry);
  const missing = [...(await samplesAt(senderUrl)).difference(await samplesAt(receiverUrl))];
  const isListed = (timeMs: number) =>
    gaps.some((words) => timeIn(words, '--start=') <= timeMs && timeMs <= timeIn(words, '--end='));
  assert.deepEqual(
    missing.filter((sample) => !isListed(Number.parseInt(sample))),
    [],
    entry,
  );
  return missing.length;
}

test(
  'shuffled, repeated, early and corrected samples arrive or lie in a gap, also through kills',
  { skip },
  async (t) => {
    const folder = scratchFolder();
    const limits = JSON.stringify({ timbala: { limits: { max_sample_age: '1d' } } });
    const [open, limited, strict] = await Promise.all([
      kept(t, startTimbala({ directory: join(folder, 'open') })),
      kept(t, startTimbala({ directory: join(folder, 'limited'), config: limits })),
      kept(t, startPrometheus({ directory: join(folder, 'strict'), binary: prometheus?.path ?? '' })),
    ]);
    const receivers = { open: open.url, limited: limited.url, strict: strict.url };
    const launch = await timbalaLaunch({ directory: join(folder, 'edge'), config: configOf(receivers) });
    let edge = await kept(t, ServerProcess.start(launch));
    const random = testRandom();
    const beganMs = Date.now() - 10 * minuteMs;
    let step = 0;
    const pushSome = async (): Promise<void> => {
      for (const end = step + 50; step < end; step++) {
        const sample = (name: string, timeMs: number, value = 1) =>
          oneSample({ __name__: name, job: 'shop', instance: name }, timeMs, value);
        const anyMs = beganMs + secondMs * random.below(200);
        await write(
          edge.url,
          sample('ordered', beganMs + step),
          sample('shuffled', anyMs),
          sample('corrected', anyMs, step),
          sample('early', beganMs + step + (step % 20 === 0 ? 15 * minuteMs : 0)),
        );
        if (step % 10 === 9) await write(edge.url, sample('old', beganMs - 2 * dayMs - step * 60 * minuteMs));
      }
    };

    await pushSome();
    await until(
      async () => (await samplesAt(edge.url)).isSubsetOf(await samplesAt(open.url)),
      'the open Timbala has all',
    );
    await caughtUp(edge.url);
    assert.deepEqual(await gapsAt(edge.url, 'open'), []);
    assert.equal(await assertMissingAreListed(edge.url, 'limited', limited.url), 5);
    assert.ok((await assertMissingAreListed(edge.url, 'strict', strict.url)) > 0);
    assert.equal([...(await samplesAt(strict.url))].filter((each) => each.includes('ordered')).length, 50);
    const [skippedGap = []] = await gapsAt(edge.url, 'limited');
    assert.match(
      await timbala([...skippedGap, `--http-addr=${edge.url}`], 1),
      /FORWARD_INCOMPLETE.*skipped.*max_sample_age/,
    );
    assert.deepEqual((await gapsAt(edge.url, 'limited'))[0], skippedGap);

    for (let kill = 0; kill < 2; kill++) {
      await pushSome();
      await edge.kill();
      edge = await kept(t, ServerProcess.start(launch));
    }
    await caughtUp(edge.url);
    for (const [entry, url] of Object.entries(receivers)) await assertMissingAreListed(edge.url, entry, url);
    for (const words of await gapsAt(edge.url, 'open')) await timbala([...words, `--http-addr=${edge.url}`]);
    assert.deepEqual(await samplesAt(open.url), await samplesAt(edge.url));
  },
);

test(
  'a loop of two nodes through Prometheus shows on Status, and fills no disk beyond the limit of the queue',
  { skip: skip || withoutMounts },
  async (t) => {
    const folder = scratchFolder();
    const diskBytes = 200 * mib;
    const queueBytesMax = diskBytes / 20;
    const ports = [await freePort(), await freePort()];
    const config = JSON.stringify({
      storage: { tsdb: { out_of_order_time_window: '1h' } },
      remote_write: ports.map((port) => ({
        url: `http://127.0.0.1:${port}/api/v1/write`,
        queue_config: { batch_send_deadline: '2s' },
      })),
    });
    const relay = await kept(
      t,
      startPrometheus({ directory: join(folder, 'relay'), binary: prometheus?.path ?? '', config }),
    );
    const startNode = async (port: number) => {
      const directory = join(folder, `${port}`);
      const launch = await timbalaLaunch({ directory, port, config: configOf({ relay: relay.url }) });
      const node = await kept(t, ServerProcess.start(onSmallDisk(launch, directory, diskBytes)));
      return { url: node.url, queue: `/proc/${node.pid}/root${directory}/data/${queueDirectory}` };
    };
    const [{ url, queue } = assert.fail()] = await Promise.all(ports.map(startNode));

    const seriesCount = 2000;
    for (const timeMs of [Date.now() - 1, Date.now()]) {
      const sampleOf = (_: unknown, id: number) => oneSample({ __name__: `m${id}`, job: 'shop' }, timeMs, 1);
      await write(url, ...Array.from({ length: seriesCount }, sampleOf));
    }
    let peakBytes = 0;
    let passedBytes = 0;
    const isOver = async (): Promise<boolean> => {
      const files = queueFilesIn(queue);
      peakBytes = Math.max(
        peakBytes,
        sumOf(files, ({ sizeBytes }) => sizeBytes),
      );
      passedBytes = Math.max(passedBytes, ...files.map(({ position }) => position));
      return passedBytes > 1.5 * queueBytesMax && (await statusText(url)).includes('end that loop');
    };
    await until(isOver, 'more than its limit has passed through the queue, and Status names the loop');
    t.diagnostic(`${passedBytes} B have passed, and the queue had at most ${peakBytes} B`);
    assert.ok(peakBytes <= queueBytesMax, `${peakBytes}`);
    assert.equal((await samplesAt(url)).size, 2 * seriesCount);
  },
);

test('a cluster warns of a strict receiver, and lists the backlog of a removed member', { skip }, async (t) => {
  const folder = scratchFolder();
  const strict = await kept(t, startPrometheus({ directory: join(folder, 'strict'), binary: prometheus?.path ?? '' }));
  mkdirSync(join(folder, 'cluster'));
  const path = join(folder, 'cluster', 'timbala.yml');
  writeFileSync(path, configOf({ strict: strict.url }));
  const cluster = await LocalCluster.start({
    directory: join(folder, 'cluster'),
    nodesCount: 3,
    extraArguments: [`--config-file=${path}`],
  });
  t.after(() => cluster.kill());
  const [first = assert.fail(), , removed = assert.fail()] = cluster.nodes;
  const push = (url: string, agoMs = 0) => write(url, oneSample({ __name__: 'm', job: 'shop' }, Date.now() - agoMs, 1));
  for (const agoMs of [secondMs, 0]) await push(first.url, agoMs);
  await until(
    async () => (await statusText(first.url)).includes('out_of_order_time_window'),
    'Status names the window',
  );

  await strict.kill();
  await push(removed.url, dayMs);
  await until(async () => (await statusText(removed.url)).includes('Forwarding to strict fails'), 'it has a backlog');
  await removed.kill();
  const remove = ['cluster', 'remove', removed.gossipAddress, `--http-addr=${first.url}`];
  await until(() => timbala(remove).then(Boolean, () => false), 'the member is removed');
  await until(
    async () => (await statusText(first.url)).includes(`member ${removed.gossipAddress} is gone`),
    'its gap is listed',
  );
  const [words = []] = await gapsAt(first.url, 'strict');
  assert.ok(Date.parse(words.at(-3)?.slice('--start='.length) ?? '') <= Date.now() - dayMs, words.join(' '));
});
