// Imports directories of Prometheus, Thanos and Mimir into a real node, and asks it what it has.
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import {
  downsampledFloats,
  downsampledHistograms,
  type TestHistogram,
} from '../../test/fixtures/import/downsampling.ts';
import { at, bucketMeta, load, originMs, Source } from '../../test/fixtures/import/source.ts';
import {
  compressions,
  floatChunk,
  headChunksFile,
  putFile,
  upload,
  type TestSample,
  walRecords,
  walSegment,
} from '../../test/fixtures/import/sources.ts';
import { setLimits } from '../../test/node/limits-support.ts';
import { removeDirectory } from '../../test/support/processes.ts';
import { errorMessage, hourMs, secondMs, TimbalaError } from '../base/index.ts';
import { readWhole } from '../import/file-window.ts';

const { series, floats, tombstone } = walRecords;

test('the WAL continues the blocks, with its checkpoint, both compressions and late samples', async (t) => {
  const source = await Source.start(t);
  source.block(0, 10);
  source.segment('wal/00000003', series(1, { __name__: 'load', replaced: 'by the checkpoint' }), floats(1, at(11)));
  source.segment('wal/checkpoint.00000009.tmp/00000000');
  // Sample 5 is not in the block, so it was deleted there.
  source.segment('wal/checkpoint.00000003/00000000', series(1, load), floats(1, at(0, 5, 10)));
  const refused: TestSample = [originMs + 20 * secondMs, 999];
  putFile(
    source.disk,
    'wal/00000004',
    walSegment([floats(1, [...at(20), refused, ...at(15, 16)])], compressions.snappy),
  );
  putFile(source.disk, 'wal/00000005', walSegment([series(2, load), floats(2, at(30, 25))], compressions.zstd));
  source.segment('wbl/00000007', floats(1, at(15, 7)));

  const plan = await source.import('--dry-run', '--label=region=eu');
  assert.match(plan, /^ {2}1 block, 2024-01-01T00:00:00Z to 2024-01-01T00:00:10Z, 1 sample, with \{region="eu"\}$/m);
  assert.match(plan, /^ {2}the WAL, samples from 2024-01-01T00:00:10Z on/m);
  assert.deepEqual(await source.stored(), []);
  assert.match(
    await source.import('--label=region=eu'),
    /up to 2024-01-01T00:00:30Z\nImported: 6 samples in 1 block and 1 WAL/,
  );
  assert.deepEqual(await source.stored(), ['region=eu 0 7 10 15 20 30']);
});

test('a block that somebody has added does not hide the samples of the WAL', async (t) => {
  const source = await Source.start(t);
  source.block(0, 100, { endMs: originMs + 100_001 });
  source.block(1, 200, { meta: { compaction: { hints: ['from-out-of-order'] } } });
  source.segment('wal/00000000', series(1, load), floats(1, at(50)));
  await source.import();
  assert.deepEqual(await source.stored(), ['0 1 50']);
});

test('deletes in the WAL hold, and a reference may pass to another series', async (t) => {
  const source = await Source.start(t);
  const a = { ...load, id: 'a' };
  const b = { ...load, id: 'b' };
  const c = { ...load, id: 'c' };
  source.segment('wal/00000000', series(1, a), series(2, b), floats(1, at(1, 2, 3, 4)), floats(2, at(1)));
  source.segment(
    'wal/00000001',
    tombstone(1, originMs + 2000, originMs + 3000),
    tombstone(2),
    series(3, b),
    series(1, c),
    floats(3, at(5)),
    floats(1, at(2)),
  );
  await source.import();
  assert.deepEqual(await source.stored(), ['id=a 1 4', 'id=b 5', 'id=c 2']);
});

test('histograms, start timestamps, exemplars and metadata of the WAL arrive', async (t) => {
  const source = await Source.start(t);
  source.segment(
    'wal/00000000',
    series(1, { __name__: 'wait' }),
    series(2, { __name__: 'size_count' }),
    walRecords.metadata(2, 5, 'Sizes.'),
    walRecords.histograms(1, at(3, 4)),
    walRecords.floatWithStart(2, [originMs + 1000, 5], originMs),
    walRecords.floatWithStart(2, [originMs + 9000, 7], originMs + 8000),
    walRecords.exemplars(2, at(9), { trace_id: 'abc' }),
  );
  await source.import();
  const { api } = source;
  const time = String(originMs / 1000 + 10);
  assert.match(JSON.stringify(await api.call('query', { query: 'wait', time })), /"count":"4","sum":"2"/);
  const headers = { 'x-prometheus-use-start-timestamps': 'true' };
  const resets = await fetch(`${api.url}/api/v1/query?query=resets(size_count[1m])&time=${time}`, { headers });
  assert.match(await resets.text(), /,"1"\]/);
  assert.match(
    JSON.stringify(await api.call('query_exemplars', { query: 'size_count', end: time })),
    /"trace_id":"abc"/,
  );
  const { data } = await api.get('metadata', { metric: 'size' });
  assert.deepEqual(data, { size: [{ type: 'summary', help: 'Sizes.', unit: '' }] });
});

test('chunks_head gives what the WAL has lost, and the WAL what chunks_head has lost', async (t) => {
  const source = await Source.start(t);
  source.segment('wal/00000000', series(1, load), floats(1, at(10, 21, 30, 40)));
  const late = { ...floatChunk(at(5)), encoding: 129 };
  putFile(
    source.disk,
    'chunks_head/000002',
    headChunksFile([
      [1, floatChunk(at(20, 21))],
      [1, late],
      [9, floatChunk(at(6))],
    ]),
  );
  putFile(source.disk, 'chunks_head/000004', headChunksFile([[1, floatChunk(at(40))]]));
  assert.match(await source.import(), /Imported: 6 samples/);
  assert.deepEqual(await source.stored(), ['5 10 20 21 30 40']);
});

test('a WAL may end within a record, but damage and gaps are named, and the rest is imported', async (t) => {
  const source = await Source.start(t);
  const whole = walSegment([series(1, load), floats(1, at(1)), floats(1, at(2))]);
  putFile(source.disk, 'wal/00000000', whole.subarray(0, -3));
  assert.match(await source.import(), /ends within a record.*\nImported: 1 sample/);

  source.segment('wal/00000001', floats(1, at(3)));
  await assert.rejects(
    source.import(),
    /WAL_CORRUPT: .* 1 place, first: wal\/00000000, offset \d+: the segment ends within/,
  );
  putFile(source.disk, 'wal/00000000', whole);

  const long = Array.from({ length: 8000 }, (_, i): TestSample => [originMs + 4000 + i, 0]);
  const changed = walSegment([floats(1, long), floats(1, at(20))]);
  putFile(source.disk, 'wal/00000002', changed.fill(1, 40_000, 40_001));
  await assert.rejects(source.import(), /Imported in part.*1 place, first: wal\/00000002, offset 32768: the checksum/s);
  assert.deepEqual(await source.stored(), ['1 2 3 20']);

  source.disk.removeFile('wal/00000002');
  source.segment('wal/00000003', floats(7, at(30, 31)));
  await assert.rejects(source.import(), /before wal\/00000003 is missing; it lacks the labels of 2 samples/);
  source.disk.removeFile('wal/00000003');
  source.segment('wal/00000002', Uint8Array.of(99));
  await assert.rejects(source.import(), /the type 99, which may be of a newer Prometheus/);
});

test('a Prometheus may merge blocks and cut its WAL while the import runs', async (t) => {
  const source = await Source.start(t);
  const first = source.block(0, 10);
  const second = source.block(10, 20);
  source.segment('wal/00000000', series(1, load), floats(1, at(20)));
  source.onText = (text) => {
    if (!text.startsWith(`block ${first}`)) return;
    const merged = [[load, floatChunk(at(0, 10))]] as const;
    source.block(0, 20, { series: merged, meta: { compaction: { sources: [first, second] } } });
    source.block(20, 30);
    for (const path of [first, second, 'wal']) source.disk.removeTree(path);
    source.segment('wal/checkpoint.00000000/00000000', series(1, load));
    source.segment('wal/00000001', floats(1, at(30)));
  };
  await source.import();
  assert.deepEqual(await source.stored(), ['0 10 20 30']);

  const last = source.block(40, 50);
  source.onText = (text) => text.startsWith('Plan') && source.disk.removeTree(last);
  await assert.rejects(source.import(), new RegExp(`BLOCK_REMOVED: ${last}`));
});

test('each incomplete or damaged block is named, and all others are imported', async (t) => {
  const source = await Source.start(t);
  const { disk, directory } = source;
  const change = (path: string, how: (bytes: Uint8Array) => Uint8Array): void =>
    putFile(disk, path, how(readWhole(disk, path)));
  const harms: readonly ((block: string) => void)[] = [
    (block) => disk.removeFile(`${block}/index`),
    (block) => disk.removeFile(`${block}/meta.json`),
    (block) => disk.removeTree(`${block}/chunks`),
    (block) => disk.removeFile(`${block}/chunks/000001`),
    (block) => change(`${block}/meta.json`, (bytes) => bytes.subarray(0, 20)),
    (block) => change(`${block}/index`, (bytes) => bytes.subarray(0, -9)),
    (block) => change(`${block}/index`, (bytes) => bytes.fill(0, 5, 32)),
    (block) => change(`${block}/index`, (bytes) => bytes.fill(0, 48, 80)),
    (block) => change(`${block}/chunks/000001`, (bytes) => bytes.fill(255, 8, 13)),
    (block) => change(`${block}/tombstones`, (bytes) => bytes.subarray(0, 3)),
  ];
  const harmed = harms.map((harm, i) => {
    const block = source.block(i, i + 1);
    harm(block);
    return block;
  });
  source.block(20, 21);
  const linked = source.block(21, 22, { folder: 'snapshots' });
  symlinkSync(join(directory, linked), join(directory, linked.replace('snapshots/', '')));
  await assert.rejects(source.import(), ({ message }: Error) => {
    const [, losses = ''] = message.split('IMPORT_INCOMPLETE');
    for (const block of harmed) assert.ok(losses.includes(block), `${block} in ${message}`);
    return true;
  });
  assert.deepEqual(await source.stored(), ['20 21']);
  disk.removeTree(harmed[3] as string);
  await source.assertSameInBucket();
});

test('samples that the node skips make the import fail', async (t) => {
  const source = await Source.start(t, { retention: '1d' });
  await assert.rejects(source.import(), /IMPORT_NOTHING: .* has neither blocks nor a WAL/);
  source.block(0, 10);
  source.segment('wal/00000000', series(1, load), walRecords.floatWithStart(1, [originMs + hourMs, 1], originMs));
  await assert.rejects(source.import(), /Imported in part: 0 samples.*skipped 2 samples.*--retention/s);
});

test('an import of blocks names the limit that it meets, and does not blame --retention', async (t) => {
  const source = await Source.start(t);
  await setLimits([source.api], 'series_per_metric: 1', 1);
  const chunk = floatChunk([[Date.now() - secondMs, 1]]);
  const many = ['a', 'b', 'c'].map((id) => [{ ...load, id }, chunk] as const);
  source.block(0, 10, { startMs: Date.now() - hourMs, endMs: Date.now(), series: many });
  const told = await source.import().catch(errorMessage);
  assert.match(
    told,
    /in part: 1 sample .*\n {4}SERIES_LIMIT, 2 samples: series .*load.* its limit of 1 active series/s,
  );
  assert.doesNotMatch(told, /retention|\blog\b/);
});

test('series of a bucket get the labels of their block, and keep their own under another name', async (t) => {
  const source = await Source.start(t);
  source.block(1, 10, { meta: bucketMeta({ cluster: 'eu' }) });
  const own = ['a', 'b'].map((cluster) => [{ ...load, cluster }, floatChunk(at(2))] as const);
  source.block(2, 10, { series: own, meta: bucketMeta({ cluster: 'us' }) });
  const output = await source.import('--label=cluster=never');
  assert.match(output, /1 sample, with \{cluster="eu"\}\n.*2 samples, with \{cluster="us"\}\n.*exported_cluster/s);
  assert.deepEqual(await source.stored(), [
    'cluster=eu 1',
    'cluster=us exported_cluster=a 2',
    'cluster=us exported_cluster=b 2',
  ]);
});

test('the replicas of a bucket become a pair, also if they have sent to receivers with a label of the same name', async (t) => {
  const source = await Source.start(t, { 'replica-labels': 'server' });
  for (const name of ['a', 'b']) {
    source.block(1, 10, { meta: bucketMeta({ cluster: 'eu', replica: name }) });
    const sent = ['a', 'b'].map((server) => [{ ...load, server }, floatChunk(at(2))] as const);
    source.block(1, 10, { series: sent, meta: bucketMeta({ cluster: 'us', server: `receive-${name}` }) });
  }
  assert.doesNotMatch(await source.import('--label=__replica__=old-bucket'), /remote write/);
  assert.deepEqual(await source.stored(), ['cluster=eu 1', 'cluster=us 2']);
  assert.equal((await source.stored('load{__replica__=~"a|b"}')).length, 2);
  assert.equal((await source.stored('load{server=~"[ab]/receive-[ab]"}')).length, 4);
});

const queue = { ...load, job: 'shop', instance: 'web-1' };
const ofQueue = (second: number, own: object = {}) => ({
  series: [[{ ...queue, ...own }, floatChunk(at(second))] as const],
});

/** Starts a node that has `queue` with these further labels, and gives an empty source for it. */
async function sourceBeside(t: TestContext, ...stored: object[]): Promise<Source> {
  const source = await Source.start(t);
  const blocks = stored.map((labels) => source.block(9, 10, ofQueue(9, labels)));
  await source.import();
  for (const block of blocks) removeDirectory(join(source.directory, block));
  return source;
}

test("a bucket's label that the node lacks stops the import, until it is left out or kept", async (t) => {
  const source = await sourceBeside(t, { __replica__: 'old' });
  for (const replica of ['a', 'b'])
    source.block(1, 10, { ...ofQueue(1), meta: bucketMeta({ cluster: "e'u", replica }) });
  await assert.rejects(
    source.import(),
    /LABELS_DIFFER: .* without cluster="e'u".*\n.* add --label=cluster= to leave.*\n.* add '--label=cluster=e'\\''u' to keep/,
  );
  assert.deepEqual(await source.stored(), ['instance=web-1 job=shop 9']);
  assert.doesNotMatch(await source.import('--label=cluster='), /Warning/);
  assert.deepEqual(await source.stored(), ['instance=web-1 job=shop 1'], 'one series, whose first server is a');
  assert.match(await source.import("--label=cluster=e'u"), /Warning: the node has these series without cluster=/);
  await assert.rejects(source.import(), /earlier import.*\n {2}timbala delete '.*cluster=/, 'that import is no excuse');
});

test('a WAL that lacks a label of the node is refused, and another site is not', async (t) => {
  const source = await sourceBeside(t, { cluster: 'eu' }, { cluster: 'us' });
  source.segment('wal/00000000', series(1, queue), floats(1, at(1)));
  await assert.rejects(source.import(), /LABELS_DIFFER: .* with cluster="eu" or "us".*\n.* add --label=cluster=VALUE/);
  assert.doesNotMatch(await source.import('--label=cluster=asia'), /Warning/);
  assert.equal((await source.stored()).length, 3);
});

test('an empty --label neither removes a label that the node has, nor merges sites', async (t) => {
  const source = await sourceBeside(t, { cluster: 'eu' });
  source.block(1, 10, { ...ofQueue(1), meta: bucketMeta({ cluster: 'eu' }) });
  await assert.rejects(source.import('--label=cluster='), /LABELS_DIFFER: .* with cluster="eu"/);
  source.block(2, 10, { ...ofQueue(2), meta: bucketMeta({ cluster: 'us' }) });
  await assert.rejects(source.import('--label=cluster='), /COMMAND_INVALID: .*several values of cluster/);
  assert.deepEqual(await source.stored(), ['cluster=eu instance=web-1 job=shop 9']);
});

test('a label of the series themselves is never left out, and the refusal says so', async (t) => {
  const source = await sourceBeside(t, {});
  source.block(1, 10, ofQueue(1, { env: 'prod' }));
  await assert.rejects(source.import(), /without env="prod".*\n.*cannot be left out/);
  assert.match(await source.import('--label=env='), /Warning/);
  assert.deepEqual(await source.stored(), ['env=prod instance=web-1 job=shop 1', 'instance=web-1 job=shop 9']);
});

test('a clash is found among thousands of series that the node lacks, and a minority is no clash', async (t) => {
  const up = { __name__: 'up' };
  const source = await sourceBeside(t, up, {}, { instance: 'web-2' });
  const many = Array.from({ length: 3000 }, (_, id) => ofQueue(1, { __name__: 'dropped', id: `${id}` }).series).flat();
  const block = source.block(1, 10, {
    series: [...many, ...ofQueue(1, up).series],
    meta: bucketMeta({ cluster: 'eu' }),
  });
  await assert.rejects(source.import(), /LABELS_DIFFER/);
  removeDirectory(join(source.directory, block));
  source.block(1, 10, { series: [{}, up, { instance: 'web-2', env: 'new' }].flatMap((own) => ofQueue(1, own).series) });
  assert.doesNotMatch(await source.import(), /Warning/);
});

test('the tenants of a Mimir stay apart, without what is deleted or half written', async (t) => {
  const source = await Source.start(t);
  const put = (folder: string, second: number, more: object = {}): string =>
    source.block(second, 100, {
      folder,
      meta: { ...bucketMeta({ __org_id__: folder, __compactor_shard_id__: '1_of_2' }), ...more },
    });
  const parent = put('shop', 1).replace('shop/', '');
  put('shop', 2, { compaction: { parents: [{ ulid: parent }] } });
  putFile(source.disk, `${put('shop', 3)}/deletion-mark.json`, '{}');
  putFile(source.disk, `${put('shop', 4).replace('/', '/markers/')}-deletion-mark.json`, '{}');
  const unfinished = put('shop', 5);
  source.disk.rename(unfinished, `${unfinished}.tmp-for-creation`);
  assert.doesNotMatch(await source.import('--dry-run'), /__tenant_id__/, 'one tenant needs no label');

  put('bank', 6);
  put('gone', 7);
  putFile(source.disk, 'gone/markers/tenant-deletion-mark.json', '{}');
  put('left', 7);
  putFile(source.disk, '__markers__/left/tenant-deletion-mark.json', '{}');
  assert.match(await source.import(), /left out, marked for deletion: gone\/\w+, left\/\w+, shop\/\w+, shop\/\w+\n/);
  assert.deepEqual(await source.stored(), ['__tenant_id__=bank 6', '__tenant_id__=shop 1 2']);

  put('bank', 8, { thanos: { files: [{ rel_path: 'chunks/000001', size_bytes: 1000 }] } });
  await assert.rejects(
    source.import(),
    /BLOCK_INCOMPLETE: bank\/\w+ was left out: its file chunks\/000001 is missing or cut/,
  );
  assert.equal((await source.stored())[0], '__tenant_id__=bank 6');
  await source.assertSameInBucket();
});

test('downsampled counters keep their increase over blocks, gauges their range, and what is assumed is told', async (t) => {
  const source = await Source.start(t);
  const scrapes = Array.from({ length: 720 }, (_, i) => i);
  const restarted = (i: number): number => (i < 130 ? 1_000_000 + 15 * i : 15 * (i - 129));
  for (const from of [0, 240, 480]) {
    const part = scrapes.slice(from, from + 240);
    const raw = (of: (i: number) => number): TestSample[] => part.map((i) => [originMs + 15_000 * i, of(i)]);
    const histograms = raw(restarted).map(([timeMs, count]): TestHistogram => [timeMs, [count]]);
    source.block(15 * from, 15 * (from + 240), {
      meta: bucketMeta({}, 300_000),
      series: [
        [{ __name__: 'faults' }, downsampledFloats(raw(restarted))],
        [{ __name__: 'request_seconds' }, downsampledHistograms(histograms)],
        [{ __name__: 'sessions_count' }, downsampledFloats(raw((i) => (i < 240 ? 40 + ((8 * i) % 21) : 50)))],
      ],
    });
  }
  await assert.rejects(source.import('--gauge=fault'), /COMMAND_INVALID: --gauge=fault matches the whole name of no/);
  await assert.rejects(source.import('--gauge=('), /COMMAND_INVALID: --gauge=\(: REGEX_INVALID/);
  assert.deepEqual(await source.stored('faults'), []);
  const assumed = /counters, because .*: faults\n  gauges, because .*: sessions_count\nTo decide .*--counter=REGEX/;
  assert.doesNotMatch(await source.import('--dry-run', '--gauge=faults|sessions_count'), /treated as/);
  assert.match(await source.import(), assumed);

  const valueOf = source.valueOf.bind(source);
  assert.equal(Math.round((await valueOf('increase(faults[3h])', originMs + 15_000 * 719)) / 30), 360);
  const observed = await valueOf('histogram_count(increase(request_seconds[2h1ms]))', originMs + 2 * hourMs + 299_999);
  assert.ok(observed >= 7200 && observed < 7200 + 300, `${observed}`);
  assert.equal(await valueOf('min_over_time(sessions_count[2h])'), 40);
  assert.equal(await valueOf('max_over_time(sessions_count[2h])'), 60);
  await source.assertSameInBucket();
});

test('a bucket that stops answering ends the import without a report of damage, and a receipt continues it', async (t) => {
  const source = await Source.start(t);
  // Blocks of one window of the catalog are finished together.
  const longAgo = -100 * 86_400;
  source.block(longAgo, longAgo + 10);
  const second = source.block(10, 20);
  source.block(20, 30);
  const bucket = await source.moveToBucket();
  bucket.onOperation = ({ key }) => {
    if (key === `${second}/chunks/000001`) throw new TimbalaError('OBJECTS_FAILED', 'no answer');
  };
  const receipt = `--receipt=${source.directory}/receipt.json`;
  await assert.rejects(source.import(receipt), /IMPORT_INTERRUPTED: OBJECTS_FAILED: no answer.*same command again$/);
  bucket.onOperation = ({ kind }) => assert.ok(kind === 'get' || kind === 'list');
  assert.match(await source.import(receipt), /Imported: 2 samples in 2 blocks/);
  assert.deepEqual(await source.stored(), ['10 20']);
  assert.equal((await source.api.raw('load[1h]', originMs + longAgo * secondMs)).length, 1);
});

test('a compactor may merge the blocks of a bucket while the import runs', async (t) => {
  const source = await Source.start(t);
  const first = source.block(0, 10);
  const second = source.block(10, 20);
  const bucket = await source.moveToBucket();
  source.block(0, 20, { series: [[load, floatChunk(at(0, 10))]], meta: { compaction: { sources: [first, second] } } });
  bucket.onOperation = async ({ key }) => {
    if (key !== `${second}/chunks/000001`) return;
    bucket.onOperation = () => undefined;
    bucket.objects.clear();
    for (const block of [first, second]) source.disk.removeTree(block);
    await upload(source.disk, bucket);
  };
  await source.import();
  assert.deepEqual(await source.stored(), ['0 10']);
});

test('a WAL in a bucket is named as missing', async (t) => {
  const source = await Source.start(t);
  source.block(0, 10);
  source.segment('wal/00000000', series(1, load), floats(1, at(20)));
  await source.moveToBucket();
  await assert.rejects(source.import(), /in part: 1 sample.*wal was left out: a WAL is read only from a directory/s);
});
