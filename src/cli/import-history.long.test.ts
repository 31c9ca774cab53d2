// What an import checks before it writes and at its end, its receipt, and downsampled hours beside others, on a real node.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { downsampledFloats } from '../../test/fixtures/import/downsampling.ts';
import { at, bucketMeta, load, originMs, Source } from '../../test/fixtures/import/source.ts';
import { floatChunk, putBlock, type TestSample, walRecords } from '../../test/fixtures/import/sources.ts';
import { dayMs, errorMessage, hourMs, minuteMs } from '../base/index.ts';
import { openInputFile, SystemClock } from '../node/index.ts';
import { parseArguments } from './arguments.ts';
import { runDeleteCommand } from './delete.ts';
import { runTextImport } from './import-text.ts';

type TestSeries = readonly [labels: Record<string, string>, samples: readonly TestSample[]];

const target = { job: 'shop', instance: 'web-1' };
const up = { __name__: 'up', ...target };
const hourSeconds = 3600;

/** Every 30 seconds. */
const scrapes = (
  fromHour: number,
  toHour: number,
  offsetMs = 0,
  valueAt = (_timeMs: number): number => 1,
): TestSample[] =>
  Array.from({ length: 120 * (toHour - fromHour) }, (_, i) => {
    const timeMs = originMs + fromHour * hourMs + offsetMs + 30_000 * i;
    return [timeMs, valueAt(timeMs)];
  });

function blockOf(source: Source, series: readonly TestSeries[], labels?: object, resolutionMs = 0): string {
  const timesMs = series.flatMap(([, samples]) => samples.map(([timeMs]) => timeMs));
  const chunkOf = (samples: readonly TestSample[]) =>
    resolutionMs > 0 ? downsampledFloats(samples, resolutionMs) : floatChunk(samples);
  return putBlock(source.disk, {
    startMs: Math.min(...timesMs),
    endMs: Math.max(...timesMs) + 1,
    series: series.map(([own, samples]) => [own, chunkOf(samples)]),
    ...(labels && { meta: bucketMeta(labels, resolutionMs) }),
  });
}

async function importText(
  source: Source,
  series: readonly TestSeries[],
  way: 'file' | 'pipe',
  ...flags: string[]
): Promise<string> {
  const path = join(source.directory, 'text.jsonl');
  const lineOf = ([metric, samples]: TestSeries) =>
    `${JSON.stringify({ metric, timestamps: samples.map(([timeMs]) => timeMs), values: samples.map(([, value]) => value) })}\n`;
  writeFileSync(path, series.map(lineOf).join(''));
  const command = parseArguments(['import', path, `--http-addr=${source.api.url}`, ...flags], {});
  assert.equal(command.kind, 'import');
  const pipe = { name: 'text.jsonl', sizeBytes: undefined, chunks: Readable.from([readFileSync(path)]) };
  const file = (way === 'file' && openInputFile(path)) || pipe;
  let told = '';
  const tell = (text: string): void => void (told += text);
  await runTextImport(command, { clock: new SystemClock(), isTerminal: false, tell, print: tell, file });
  return told;
}

/** Runs the delete that a refusal prints, as it advises. */
async function followDelete(source: Source, refusal: string): Promise<void> {
  const [, selector, ...range] =
    /timbala delete '(.*)' (--start=\S+) (--end=\S+) --dry-run\nMake a backup/.exec(refusal) ?? assert.fail(refusal);
  const command = parseArguments(
    ['delete', selector as string, ...range, '--yes', `--http-addr=${source.api.url}`],
    {},
  );
  assert.equal(command.kind, 'delete');
  await runDeleteCommand(command, { clock: new SystemClock(), print: () => {}, ask: undefined });
}

test('text, by a file or a pipe, is refused for a missing label, another spelling and a second scraper', async (t) => {
  const source = await Source.start(t);
  const bucket = { __name__: 'wait_bucket', ...target };
  await source.write(
    [{ ...up, site: 'north' }, scrapes(1, 2)],
    [{ ...bucket, le: '1.0', site: 'north' }, scrapes(1, 2)],
  );
  const old: TestSeries[] = [
    [up, scrapes(0, 2, 7000)],
    [{ ...bucket, le: '1' }, scrapes(0, 2, 7000)],
  ];
  const flags = ['--label=site=north', '--normalize-bounds', '--label=__replica__=old'];
  for (const way of ['file', 'pipe'] as const)
    for (const [count, flag] of flags.entries())
      await assert.rejects(
        importText(source, old, way, ...flags.slice(0, count)),
        new RegExp(`LABELS_DIFFER.*add ${flag}`, 's'),
      );
  assert.equal(await source.valueOf('sum(count_over_time(up[2h]))'), 120);
  await importText(source, old, 'pipe', ...flags);
  assert.equal(await source.valueOf('count(wait_bucket)'), 1);
  const { warnings } = await source.api.query({ query: 'wait_bucket{le="1"}', timeMs: originMs + hourMs });
  assert.match(String(warnings), /no series has le="1", but some have le="1.0"/);
  assert.equal(await source.valueOf('wait_bucket{le="2"} or vector(0)'), 0, 'and no warning');
  assert.ok(Math.abs((await source.valueOf('sum(count_over_time(up[2h]))')) - 240) <= 1);
});

test('blocks and a WAL are refused beside other scrapes, and may fill a gap in their own', async (t) => {
  const source = await Source.start(t);
  await source.write([up, scrapes(1, 2)]);
  const other = blockOf(source, [[up, scrapes(0, 2, 7000)]]);
  await assert.rejects(source.import(), /other moments.*\n.*--label=__replica__=old/);
  source.disk.removeTree(other);
  source.segment('wal/00000000', walRecords.series(1, up), walRecords.floats(1, scrapes(0, 2, 7000)));
  await assert.rejects(source.import(), /other moments/);
  source.segment('wal/00000000', walRecords.series(1, up), walRecords.floats(1, scrapes(0, 2)));
  await source.import(`--start=${originMs + hourMs / 2}`);
  assert.equal(await source.valueOf('count_over_time(up[3h])'), 180);
});

test('a pair that queries would not unite is refused, and the replicas of a database are not once they are named', async (t) => {
  const source = await Source.start(t);
  const pair = ['a', 'b'].map((name) => blockOf(source, [[up, at(1)]], { prometheus_replica: name }));
  await assert.rejects(source.import(), /--replica-labels=prometheus_replica\.$/);
  for (const block of pair) source.disk.removeTree(block);
  const twins = ['a', 'b'].map((replica): TestSeries => [{ ...up, replica }, at(1)]);
  await assert.rejects(importText(source, twins, 'pipe'), /--replica-labels=replica\.\n.*--label=replica=\.$/);
  assert.match(await importText(source, twins, 'pipe', '--label=replica='), /Warning.*Imported: 2 samples/s);
});

test('a wrong import does not vouch for the next, and its delete spares what has a sender', async (t) => {
  const source = await Source.start(t);
  const old: TestSeries[] = [[up, scrapes(0, 2)]];
  await importText(source, old, 'file');
  await source.write([{ ...up, site: 'north' }, scrapes(1, 3)], [{ ...up, job: 'other' }, scrapes(0, 1)]);
  await followDelete(source, await importText(source, old, 'file').catch(errorMessage));
  assert.equal(await source.valueOf('sum(count_over_time(up[3h]))', originMs + 3 * hourMs - 1), 240 + 120);
  await source.write([up, scrapes(1, 3)]);
  assert.doesNotMatch(await importText(source, old, 'file').then(assert.fail, errorMessage), /timbala delete/);
});

test("the delete of an earlier import of Prometheus 2 takes only its server's whole bounds", async (t) => {
  const source = await Source.start(t);
  const bucketOf = (le: string, samples: readonly TestSample[]): TestSeries => [
    { __name__: 'wait_bucket', ...target, le },
    samples,
  ];
  for (const server of ['a', 'b'])
    await importText(
      source,
      ['0.5', '1'].map((le) => bucketOf(le, scrapes(0, 2))),
      'file',
      `--label=__replica__=${server}`,
    );
  await source.write(bucketOf('1.0', scrapes(1, 50, 7000)));
  const later = [bucketOf('1', scrapes(0, 40))];
  await followDelete(source, await importText(source, later, 'file', '--label=__replica__=a').catch(errorMessage));
  assert.equal(await source.valueOf('count(wait_bucket{__replica__="a"})'), 1);
  assert.equal(await source.valueOf('count(wait_bucket{__replica__="b"})'), 2);
});

test("history that overlaps OTLP's own labels is refused with the time at which to end", async (t) => {
  const source = await Source.start(t);
  for (const own of [{ instance: 'resource-0123456789abcdef' }, { __temporality__: 'delta' }]) {
    const pushed = { __name__: `orders_${Object.keys(own)}`, job: 'shop' };
    await source.write([up, scrapes(0, 2)], [{ ...pushed, ...own }, scrapes(1, 3, 5)]);
    const block = blockOf(source, [
      [up, scrapes(0, 2)],
      [pushed, scrapes(0, 2)],
    ]);
    const refusal = await source.import().catch(errorMessage);
    assert.match(refusal, /add --end=2024-01-01T01:00:00.004Z/);
    assert.doesNotMatch(refusal, /--label/);
    assert.equal(refusal.includes('derive_otlp_instance: false'), 'instance' in own);
    await source.import('--end=2024-01-01T01:00:00.004Z');
    assert.equal(await source.valueOf(`count_over_time(${pushed.__name__}{instance="",__temporality__=""}[3h])`), 121);
    source.disk.removeTree(block);
  }
});

const requests = { __name__: 'requests_total', ...target };
const counted = (timeMs: number): number => Math.floor(1e6 + (timeMs - originMs) / 100);

test('downsampled blocks of a pair fill only the hours without samples, also when raw blocks come later', async (t) => {
  const source = await Source.start(t, { 'replica-labels': 'replica' });
  // The servers' label is in the series, and a label follows it.
  const ofServer = (replica: string, samples: readonly TestSample[]) =>
    ['200', '500'].map((status): TestSeries => [{ ...requests, replica, status }, samples]);
  const pair = [...ofServer('a', scrapes(0, 26, 2000, counted)), ...ofServer('b', scrapes(0, 28, 6000, counted))];
  blockOf(source, pair, { replica: 'receive-0' }, 5 * minuteMs);
  blockOf(source, ofServer('b', scrapes(27, 28, 6000, counted)), { replica: 'receive-0' });
  blockOf(source, [[{ __name__: 'backfilled' }, scrapes(24, 28)]], { replica: 'receive-0' });
  const endMs = originMs + 28 * hourMs;
  const assertRight = async (derivedCount: number): Promise<void> => {
    assert.equal(
      await source.valueOf('sum(count_over_time(requests_total{__replica__="downsampled"}[28h]))', endMs),
      2 * derivedCount,
    );
    assert.equal(await source.valueOf('sum(resets(requests_total[28h]))', endMs), 0);
    assert.ok(Math.abs((await source.valueOf('sum(count_over_time(requests_total[28h]))', endMs)) - 2 * 28 * 120) <= 4);
  };
  assert.match(await source.import(), /take about .* before replication.*\n960 samples of blocks took remote write/s);
  await assertRight(27 * 120);
  await source.import();
  await assertRight(27 * 120);

  blockOf(source, ofServer('a', scrapes(3, 4, 2000, counted)), { replica: 'receive-1' });
  await followDelete(source, await source.import().catch(errorMessage));
  await source.import();
  await assertRight(26 * 120);
});

test('one sample for each window, as older releases have stored, fails the import with its delete', async (t) => {
  const source = await Source.start(t);
  await source.write([
    { ...up, site: 'eu', __replica__: 'a' },
    [1, 2, 3].map((hour) => [originMs + hour * hourMs - 1, 1]),
  ]);
  blockOf(source, [[up, scrapes(0, 3)]], { site: 'eu', replica: 'a' }, hourMs);
  await followDelete(source, await source.import().catch(errorMessage));
  await source.import();
  assert.equal(await source.valueOf('count_over_time(up[3h])', originMs + 3 * hourMs - 1), 360);
});

test('a receipt skips what is stored, but no late block, and nothing that the node lacks', async (t) => {
  const source = await Source.start(t);
  const path = join(source.directory, 'receipt.json');
  const importedCount = async (...flags: string[]): Promise<number> =>
    Number(/Imported: .* in (\d+) block/.exec(await source.import(`--receipt=${path}`, ...flags))?.[1]);
  source.block(hourSeconds, 2 * hourSeconds, { meta: bucketMeta({ site: 'eu' }) });
  assert.equal(await importedCount(), 1);
  source.block(1, 10, { meta: bucketMeta({ site: 'us' }) });
  assert.deepEqual([await importedCount(), await importedCount()], [1, 0]);
  const whole = readFileSync(path, 'utf8');
  writeFileSync(path, whole.replace('"count":1}]}', '"count":2}]}'));
  assert.equal(await importedCount(), 1, 'the count of a witness has fallen');
  await source.delete('load{site="eu"}');
  assert.equal(await importedCount(), 2);
  assert.equal(await importedCount('--normalize-bounds'), 2);
  writeFileSync(path, 'global: {}');
  await assert.rejects(importedCount(), /is not a receipt/);
  assert.equal(readFileSync(path, 'utf8'), 'global: {}');
});

test('a new node does not take samples past its retention, though its newest sample is an imported one', async (t) => {
  const source = await Source.start(t, { retention: '100d' });
  const daysAgo = (days: number): TestSample => [Date.now() - days * dayMs, days];
  blockOf(source, [[load, [daysAgo(90)]]]);
  await source.import();
  blockOf(source, [[load, [daysAgo(120), daysAgo(95)]]]);
  await assert.rejects(source.import(), /Imported in part: 2 samples.*skipped 1 sample.*--retention/s);
  await assert.rejects(importText(source, [[load, [daysAgo(110)]]], 'pipe'), /skipped 1 sample.*--retention/s);
});

test('an import fails if another overrules its values before it ends, by either route', async (t) => {
  for (const obstacle of [undefined, 'there is no directory']) {
    const source = await Source.start(t);
    source.changeMachine = (machine) => ({ ...machine, obstacle });
    source.block(1, 10);
    const bucket = await source.moveToBucket();
    let listingsCount = 0;
    bucket.onOperation = async ({ kind }) => {
      if (kind === 'list' && ++listingsCount === 2) await source.write([load, [[originMs + 1000, 30]]]);
    };
    await assert.rejects(source.import(), /SAMPLES_DIFFER: .* has 30 at .*, and not 1\./);
  }
});

test('an import stops at samples that were deleted while it ran, by either route, and goes on after other deletes', async (t) => {
  for (const obstacle of [undefined, 'there is no directory']) {
    const source = await Source.start(t);
    source.changeMachine = (machine) => ({ ...machine, obstacle });
    await source.write([{ __name__: 'other' }, at(-1e8)], [load, at(-1e8)]);
    source.block(1, 10);
    const bucket = await source.moveToBucket();
    const importDeleting = (selector: string): Promise<string> => {
      bucket.onOperation = async ({ key }) => {
        if (!key.endsWith('chunks/000001')) return;
        bucket.onOperation = () => undefined;
        await source.delete(selector);
      };
      return source.import();
    };
    await assert.rejects(importDeleting('load'), /deleted while the import ran.*\n {2}\{__name__="load"\}/);
    if (!obstacle) assert.deepEqual(await source.stored(), []);
    assert.match(await importDeleting('other'), /Imported: 1 sample/);
  }
});

test('an import of text fails if it may have brought back what was deleted meanwhile', async (t) => {
  const source = await Source.start(t);
  await source.write([load, at(1)]);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    await source.delete('load');
    yield Buffer.from(`load 2 ${originMs + 2000}\n`);
  }
  const command = parseArguments(['import', '-', `--http-addr=${source.api.url}`], {});
  assert.equal(command.kind, 'import');
  const file = { name: 'text.prom', sizeBytes: undefined, chunks: chunks() };
  const ports = { clock: new SystemClock(), isTerminal: false, tell() {}, print() {}, file };
  await assert.rejects(runTextImport(command, ports), /deleted while the import ran/);
});

test('chunks that overlap or are out of order give each sample once', async (t) => {
  const source = await Source.start(t);
  const early = floatChunk(at(1, 2));
  // The index has their true times only in the cases of block-index.test.ts.
  const chunks = [floatChunk(at(3, 4)), early, early].map((chunk, i) => ({
    ...chunk,
    minTimeMs: originMs + i,
    maxTimeMs: originMs + i,
  }));
  source.block(0, 10, { series: [[load, ...chunks]] });
  assert.doesNotMatch(await source.import(), /remote write/);
  assert.deepEqual(await source.stored(), ['1 2 3 4']);
});

test('a bucket is fetched about once, even if memory is short and the node has other samples', async (t) => {
  const source = await Source.start(t);
  source.changeMachine = (machine) => ({ ...machine, memoryBytes: 1e5 });
  const days = Array.from({ length: 14 }, (_, day) => floatChunk(at(day * 86_400, day * 86_400 + 1)));
  const series = Array.from({ length: 50 }, (_, id) => [{ ...load, id: `${id}` }, ...days] as const);
  for (const site of ['eu', 'us'])
    source.block(0, 14 * 86_400, { series, meta: { ...bucketMeta({ site }), stats: { numSeries: 50 } } });
  await source.write([{ __name__: 'other', site: 'us' }, at(86_400)]);
  const bucket = await source.moveToBucket();
  const fetched = t.mock.method(bucket, 'get');
  assert.match(await source.import(), /\n100 samples of blocks took remote write.*Imported: 2,800 samples/s);
  const ofChunks = fetched.mock.calls.filter(({ arguments: [key] }) => key.endsWith('chunks/000001'));
  assert.equal(ofChunks.filter(({ arguments: [, range] }) => range?.offset === 0).length, 3);
});
