// The backups of a real cluster that goes on running: what later runs write, and how a restore undoes a delete. Each test continues the
// one before.
import assert from 'node:assert/strict';
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, SeededRandom, secondMs } from '../../src/base/index.ts';
import { oneSample } from '../fixtures/server/node.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { dayName, daysAgoMs, post, repaired, timbala, urlOf, write } from './support.ts';

const seriesCount = 60;
const intervalMs = 15 * secondMs;
const samplesPerDay = dayMs / intervalMs;
/** In the middle of a window of 32 days that has ended, so that a merge unites the days. */
const firstDayMs = Math.floor(daysAgoMs(100) / (32 * dayMs)) * 32 * dayMs + 10 * dayMs;
const daysMs = [0, 1, 2].map((day) => firstDayMs + day * dayMs);
const wrongMs = firstDayMs + hourMs;

const root = temporaryDirectory('later-backups');
const place = join(root, 'backups');
let cluster: LocalCluster;

async function onAll(path: string): Promise<void> {
  await Promise.all(cluster.running.map(({ url }) => post(url, path)));
}

async function merge(): Promise<void> {
  await onAll('/internal/flush');
  await onAll('/internal/compact');
}

async function writeDay(startMs: number): Promise<void> {
  const random = new SeededRandom(startMs / dayMs);
  const timestampsMs = Array.from({ length: samplesPerDay }, (_, index) => startMs + index * intervalMs);
  for (const name of ['meter', 'other']) {
    const series = Array.from({ length: seriesCount / 2 }, (_, id) => ({
      labels: ['__name__', name, 'id', `${id}`],
      timestampsMs,
      values: Float64Array.from(timestampsMs, () => 100 + random.below(100)),
    }));
    await write(urlOf(cluster), ...series);
  }
}

before(async () => {
  cluster = await LocalCluster.start({ directory: root, nodesCount: 3 });
  for (const startMs of daysMs) {
    await writeDay(startMs);
    await onAll('/internal/flush');
  }
  await repaired(cluster);
  // The nodes would unite the days at a time of their own, and take along any part that a test has added by then.
  await merge();
});

after(async () => {
  await cluster.kill();
  removeDirectory(root);
});

/** The files of the days of this test. The nodes write their own metrics into later days. */
const savedFiles = (): string[] => daysMs.flatMap((day) => globSync(`pieces/${dayName(day)}/*/*`, { cwd: place }));

/** Returns the days that the run has written. */
async function save(coordinator = 0): Promise<string[]> {
  const known = new Set(savedFiles());
  assert.match(await timbala(['backup', `--to=${place}`, `--http-addr=${urlOf(cluster, coordinator)}`]), /is complete/);
  return [...new Set(savedFiles().flatMap((file) => (known.has(file) ? [] : file.split('/').slice(1, 2))))];
}

/** Of the days of this test, on the first node. */
async function storedParts(): Promise<{ partsCount: number; sizeBytes: number }> {
  type Window = { startMs: number; partsCount: number; sizeBytes: number };
  const { data } = await new PrometheusApi(urlOf(cluster)).get<{ windows: Window[] }>('status/storage', {});
  const windows = data?.windows.filter(({ startMs }) => startMs < daysAgoMs(50)) ?? [];
  const sum = (field: keyof Window): number => windows.reduce((total, window) => total + window[field], 0);
  return { partsCount: sum('partsCount'), sizeBytes: sum('sizeBytes') };
}

test('after a merge, a run writes no finished day', async () => {
  // A second part with the same samples, which is too small to be merged unless an operator asks.
  const [{ metric, values } = assert.fail()] = await new PrometheusApi(urlOf(cluster)).raw(
    'meter{id="0"}[1ms]',
    wrongMs,
  );
  await write(urlOf(cluster), oneSample(metric, wrongMs, Number(values[0]?.[1])));
  // Until then the day would be saved from several copies, and once more by the next run.
  await repaired(cluster);
  assert.deepEqual(await save(), daysMs.map(dayName));
  assert.ok((await storedParts()).partsCount > 1);
  await merge();
  assert.equal((await storedParts()).partsCount, 1);
  assert.deepEqual(await save(1), []);
});

test('a backup of three nodes takes at most 1.3 times the bytes of one copy', async (t) => {
  const savedBytes = savedFiles().reduce((sum, file) => sum + statSync(join(place, file)).size, 0);
  const ratio = savedBytes / (await storedParts()).sizeBytes;
  t.diagnostic(`${savedBytes} bytes, ${ratio.toFixed(2)} times one copy`);
  assert.ok(ratio > 0.5 && ratio <= 1.3, `${ratio}`);
});

test('after a fourth node has joined, a run writes no finished day', async () => {
  await cluster.add();
  await repaired(cluster);
  assert.deepEqual(await save(3), []);
});

test('after one late sample, a run writes its day', async () => {
  await write(urlOf(cluster), oneSample({ __name__: 'other', id: '3' }, firstDayMs + dayMs + 1, 1));
  assert.deepEqual(await save(), [dayName(firstDayMs + dayMs)]);
});

const remove = (form: Record<string, string>): Promise<void> =>
  post(urlOf(cluster, 1), `/api/v1/admin/tsdb/delete_series?${new URLSearchParams(form).toString()}`);

const restore = (words: readonly string[], status = 0): Promise<string> =>
  timbala(['restore', `--from=${place}`, `--http-addr=${urlOf(cluster, 2)}`, ...words], status);

/** On every node: the number of samples of `meter`, and the value that was corrected. */
async function assertSamples(meterCount: number): Promise<void> {
  for (const { url } of cluster.running) {
    const api = new PrometheusApi(url);
    const valueOf = async (query: string, timeMs: number): Promise<number> => {
      const { data, error } = await api.query({ query, timeMs });
      return data?.resultType === 'vector' ? Number(data.result[0]?.value[1] ?? 0) : assert.fail(error);
    };
    assert.equal(await valueOf('sum(count_over_time(meter[4d]))', firstDayMs + 3 * dayMs), meterCount);
    assert.equal(await valueOf('other{id="1"}', wrongMs), 5);
  }
}

const meterCount = (seriesCount / 2) * samplesPerDay * daysMs.length;

test('a restore names the deletes that the backup does not know, and can leave their samples out', async () => {
  await remove({ 'match[]': 'other{id="1"}', start: `${wrongMs / 1000}`, end: `${wrongMs / 1000}` });
  await write(urlOf(cluster), oneSample({ __name__: 'other', id: '1' }, wrongMs, 5));
  await remove({ 'match[]': 'meter' });
  assert.match(await restore([], 1), /RESTORE_DELETES: [^]*\{__name__="meter"\}/);
  await restore(['--deleted=skip']);
  await assertSamples(0);
});

test('a wrong delete is undone for one metric, and a corrected value stays', async () => {
  assert.match(await restore(['meter', '--deleted=restore']), /Stored 518,400 samples of 3 days/);
  await assertSamples(meterCount);
});

test('a node that joins later gets the restored samples, although it learns the delete', async () => {
  await cluster.add();
  await repaired(cluster);
  await assertSamples(meterCount);
});

test('the restored samples stay after repair, a merge and a restart', async () => {
  // Samples that an owner has missed make repair compare the restored windows.
  const away = cluster.nodes[3] ?? assert.fail();
  await away.kill();
  const late = Array.from({ length: seriesCount / 2 }, (_, id) =>
    oneSample({ __name__: 'meter', id: `${id}` }, wrongMs + 1, 1),
  );
  await write(urlOf(cluster), ...late);
  await away.spawn();
  await away.ready();
  await repaired(cluster);
  await assertSamples(meterCount + late.length);
  await merge();
  await cluster.kill();
  await Promise.all(cluster.nodes.map((node) => node.spawn()));
  await Promise.all(cluster.nodes.map((node) => node.ready()));
  await assertSamples(meterCount + late.length);
});
