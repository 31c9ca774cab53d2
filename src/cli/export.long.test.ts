// Exports samples from a real node, imports them into an empty one, and exports them again.
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { test, type TestContext } from 'node:test';
import { histogramOf } from '../../test/fixtures/import/downsampling.ts';
import { freePort } from '../../test/support/ports.ts';
import { dayMs, errorMessage } from '../base/index.ts';
import { openInputFile, SystemClock, writeTextFile } from '../node/index.ts';
import { setLimits } from '../../test/node/limits-support.ts';
import {
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../../test/fixtures/server/node.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../wire/index.ts';
import { parseArguments } from './arguments.ts';
import { runExportCommand } from './export.ts';
import { runTextImport } from './import-text.ts';

const startMs = Date.UTC(2024, 0, 1);
/** Leaves out the nodes' own metrics, which are newer. */
const beforeOwn = '--end=2024-02-01';
const special = new Float64Array(Uint32Array.of(2, 0x7ff00000, 0, 0x7ff80000, 1, 0x7ff80000, 0, 0x80000000).buffer);

/** Series with different times, one of which is longer. */
async function fill({ url }: TestNode): Promise<void> {
  const series = Array.from({ length: 30 }, (_, i) => {
    const values = new Float64Array(200).map((_value, step) => Math.sin(step * i) * 10 ** (i % 9));
    values.set(special, i);
    values[100 + i] = i % 2 === 0 ? Infinity : -Infinity;
    return {
      labels: ['__name__', i < 20 ? 'load' : `other_${i}`, 'host', `"h${i}"`, ...(i % 3 === 0 ? ['zone', '=1'] : [])],
      timestampsMs: Array.from(values, (_value, step) => startMs + step * 15_000 + i),
      values,
    };
  });
  const long = new Float64Array(2_000).map((_value, step) => step);
  series.push({
    labels: ['__name__', 'long'],
    timestampsMs: Array.from(long, (_value, step) => startMs + step * 100),
    values: long,
  });
  const response = await postWrite(url, writeBody(series));
  assert.equal(response.status, 204, await response.text());
}

class Commands {
  readonly #directory: string;
  told = '';

  constructor(t: TestContext) {
    this.#directory = mkdtempSync(join(tmpdir(), 'timbala-export-'));
    t.after(() => rmSync(this.#directory, { recursive: true, force: true }));
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  async run(node: TestNode, ...argv: readonly string[]): Promise<string> {
    const command = parseArguments([...argv, `--http-addr=${node.url}`], {});
    this.told = '';
    const tell = (text: string): void => void (this.told += text);
    const ports = { clock: new SystemClock(), isTerminal: false, tell, print: tell };
    if (command.kind === 'export') {
      await runExportCommand(command, { ...ports, writeText: writeTextFile, openDirectory: () => assert.fail() });
    } else if (command.kind === 'import') {
      const file = openInputFile(command.path);
      assert.ok(file);
      await runTextImport(command, { ...ports, file });
    } else assert.fail(command.kind);
    return this.told;
  }
}

async function start(t: TestContext): Promise<TestNode> {
  const node = await startTestNode(undefined, { retention: '100y' });
  t.after(() => node.node.close());
  return node;
}

test('an export can be imported into another node, whose export is the same', async (t) => {
  const commands = new Commands(t);
  const source = await start(t);
  await fill(source);
  for (const name of ['all.om', 'all.jsonl.gz', 'all.csv']) {
    const target = await start(t);
    const first = commands.path(name);
    const second = commands.path(`again-${name}`);
    const lostCount = name === 'all.jsonl.gz' ? 0 : 30;
    const samples = (8_000 - lostCount).toLocaleString('en');
    const told = await commands.run(source, 'export', `--output=${first}`, beforeOwn);
    assert.match(told, new RegExp(`^Exported: ${samples} samples\\.`));
    assert.equal(told.includes('Left out: 30 stale markers, which '), lostCount > 0, told);
    assert.equal(told.includes('sums and counts are too high'), lostCount > 0, told);
    assert.match(
      await commands.run(target, 'import', first, '--dry-run'),
      new RegExp(`^Read, and sent nothing: ${samples} samples`),
    );
    await assert.rejects(commands.run(target, 'export', `--output=${second}`, beforeOwn), { code: 'EXPORT_NOTHING' });
    // A second import changes nothing.
    for (let round = 0; round < 2; round++) {
      assert.match(
        await commands.run(target, 'import', first),
        new RegExp(`^Imported: ${samples} samples from ${name}`),
      );
    }
    await commands.run(target, 'export', `--output=${second}`, beforeOwn);
    assert.ok(readFileSync(second).equals(readFileSync(first)), name);
  }
});

test('selectors and times restrict the export', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  await fill(node);
  const output = commands.path('some.jsonl.gz');
  const some = ['load{host="\\"h1\\""}', 'other_20', 'load{host=~".h1."}'];
  const from = '--start=2024-01-01T00:01:00Z';
  const to = `--end=${startMs / 1000 + 75}`;
  assert.match(await commands.run(node, 'export', ...some, `--output=${output}`, from, to), /^Exported: 2 samples/);
  const lines = gunzipSync(readFileSync(output)).toString().trim().split('\n');
  assert.deepEqual(
    lines.map((line) => JSON.parse(line)).map(({ metric, timestamps }) => [metric.host, timestamps]),
    [
      ['"h1"', [startMs + 60_001]],
      ['"h20"', [startMs + 60_020]],
    ],
  );
});

test('an import warns of what may be wrong, and fails if the node lacks samples of the file', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  const file = commands.path('page.prom');
  writeFileSync(file, 'shown 1');
  const told = await commands.run(node, 'import', file, '--time=2024-01-01');
  assert.match(told, /^Warning: page\.prom, line 1: the last line does not end with a newline/);
  assert.match(told, /shown 1 at 2024-01-01T00:00:00\.000Z/);

  writeFileSync(file, `shown 2\nshown 3\nshown 4 ${Date.now() + 3_600_000}\n`);
  await assert.rejects(commands.run(node, 'import', file, '--time=now'), {
    code: 'IMPORT_INCOMPLETE',
    message:
      /the node skipped 1 sample\..*\n +OUT_OF_BOUNDS_FUTURE, 1 sample: .*\npage\.prom, line 2: a series has two values in one millisecond/,
  });
  assert.match(commands.told, /^Imported in part: 2 samples/);
});

test('an import counts each cause for which the node has not stored samples, and so does the route for text', async (t) => {
  const commands = new Commands(t);
  const node = await startTestNode(undefined, { retention: '1y' });
  t.after(() => node.node.close());
  await node.node.ready;
  await setLimits([node], 'series_per_metric: 2\ndrop: [debug]\nretention: [{match: brief, keep: 7d}]', 2);
  const lines = (series: string, daysCount: number, linesCount = 1): string =>
    Array.from({ length: linesCount }, (_, i) => `${series} 1 ${Date.now() - daysCount * dayMs - i}\n`).join('');
  const post = async (body: string): Promise<string> =>
    (await fetch(`${node.url}/api/v1/import/prometheus`, { method: 'POST', body })).text();
  await until(async () => (await post(lines('brief', 30))) !== '', 'the retention is in force');
  const file = commands.path('page.prom');
  writeFileSync(file, lines('debug', 0, 3) + lines('good', 0));
  assert.match(
    await commands.run(node, 'import', file),
    /^Warning: not stored: DROPPED, 3 samples: .*\nImported: 1 sample /,
  );

  // The samples of the first cause fill several requests.
  const wide = ['a', 'b', 'c'].map((id) => lines(`wide{id="${id}"}`, 0)).join('');
  const text = lines('brief', 30, 60_000) + lines('old', 400, 2) + wide;
  writeFileSync(file, text);
  const [first, ...causes] = (await commands.run(node, 'import', file).catch(errorMessage)).split('\n    ');
  assert.match(first ?? '', /^IMPORT_INCOMPLETE: SAMPLES_SKIPPED: the node skipped 60,003 samples/);
  const expected = [
    /^OUT_OF_BOUNDS_OLD, 2 samples: they are from before .* --retention\./,
    /^OUT_OF_BOUNDS_OLD, 60,000 samples: series .*brief.* the retention that the limits set/,
    /^SERIES_LIMIT, 1 sample: series .*wide.* its limit of 2 active series/,
  ];
  assert.equal(causes.length, expected.length);
  for (const [i, cause] of causes.sort().entries()) assert.match(cause, expected[i] as RegExp);
  assert.match(commands.told, /^Imported in part: 2 samples/);
  const answer = await post(text);
  for (const each of [/--retention \(2\)/, /that entry with timbala config set limits \(60000\)/, /limits \(1\)/])
    assert.match(answer, each);
  const logged = node.log.lines.filter(({ fields }) => fields['reason'] === 'OUT_OF_BOUNDS_OLD');
  assert.equal(logged.length, 2, 'the log has an example of each cause');
});

test('a selector may name a label that begins with U+FEFF', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  await postWrite(
    node.url,
    writeBody(['a', '\ufeffa'].map((host, i) => oneSample({ __name__: 'm', host }, startMs, i))),
  );
  await commands.run(node, 'export', 'm{host="\ufeffa"}', `--output=${commands.path('m.om')}`);
  assert.equal(readFileSync(commands.path('m.om'), 'utf8'), 'm{host="\ufeffa"} 1 1704067200.000\n# EOF\n');
});

test('mistakes in a command, a file or an address are reported at once', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  await fill(node);
  const run = (...argv: readonly string[]): Promise<string> => commands.run(node, ...argv);
  await assert.rejects(run('export'), /COMMAND_INVALID: the format is missing: --format=openmetrics\|jsonl\|csv/);
  await assert.rejects(
    run('export', '--format=xml'),
    /COMMAND_INVALID: --format=xml; expected openmetrics, jsonl, csv/,
  );
  await assert.rejects(
    run('export', '--format=csv', '--start=yesterday'),
    /COMMAND_INVALID: --start: "yesterday" is not a time/,
  );
  await assert.rejects(
    run('export', '--format=csv', 'rate(load[5m])'),
    /COMMAND_INVALID: rate\(load\[5m\]\) is not a selector/,
  );
  await assert.rejects(run('export', '--format=csv', 'load{'), /EXPORT_REFUSED: .*400 invalid parameter "query"/);
  await assert.rejects(run('export', `--output=${commands.path('none/a.csv')}`), /FILE_NOT_WRITTEN: ENOENT/);
  await assert.rejects(run('import', commands.path('none.csv')), /FILE_UNREADABLE: ENOENT/);
  const file = commands.path('bad.csv');
  writeFileSync(file, 'time,value,metric\n1704067200,1,up\n1704067200,x,up\n');
  await assert.rejects(
    run('import', file),
    /^TimbalaError: TEXT_INVALID: bad\.csv, line 3: the value "x" is not a number/,
  );
  const nobody = { ...node, url: `http://127.0.0.1:${await freePort()}` };
  await assert.rejects(commands.run(nobody, 'import', file), /IMPORT_REFUSED: .*ECONNREFUSED.*--http-addr/);
  await assert.rejects(commands.run(nobody, 'export', '--format=csv'), /EXPORT_REFUSED: .*--http-addr/);
});

test('an import fails if a stored value wins, and succeeds after the advised delete', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  const file = commands.path('sales.csv');
  const importOf = (...values: number[]): Promise<string> => {
    writeFileSync(
      file,
      `time,value,metric\n${values.map((value, i) => `${startMs + 1000 * i},${value},sales\n`).join('')}`,
    );
    return commands.run(node, 'import', file);
  };
  await importOf(100, 9000, 30);
  const refusal = await importOf(100, 90, 300).then(assert.fail, errorMessage);
  assert.match(
    refusal,
    /^IMPORT_INCOMPLETE: SAMPLES_DIFFER: .* 2 samples\..*sales has 9000 at 2024-01-01T00:00:01.000Z, and not 90/,
  );
  assert.match(commands.told, /^Imported in part: 1 sample /);
  const [, from = '', to = ''] = /series from (\S+) to (\S+)/.exec(refusal) ?? [];
  const body = new URLSearchParams({ 'match[]': 'sales', start: from, end: to });
  await fetch(`${node.url}/api/v1/admin/tsdb/delete_series`, { method: 'POST', body });
  assert.match(await importOf(100, 90, 300), /^Imported: 3 samples/);
});

test('an export that would leave out histograms needs --partial, and leaves no file', async (t) => {
  const commands = new Commands(t);
  const node = await start(t);
  const builder = new WriteRequestBuilder();
  const one = Float64Array.of(startMs);
  const none = new Float64Array();
  builder.addSeries(encodeLabelFields([['__name__', 'a']]), one, one);
  builder.addSeries(encodeLabelFields([['__name__', 'b']]), none, none, 0, 0, [
    encodeHistogramMessage(histogramOf([1, 2], false), startMs),
  ]);
  assert.equal((await postWrite(node.url, wrapSnappy(builder.take()))).status, 204);
  for (const output of ['a.om', 'a.jsonl', 'a.csv'].map((name) => commands.path(name))) {
    const run = (...flags: string[]): Promise<string> =>
      commands.run(node, 'export', `--output=${output}`, beforeOwn, ...flags);
    await assert.rejects(run(), /EXPORT_INCOMPLETE: .*--format=tsdb, or add --partial/);
    assert.ok(!existsSync(output));
    assert.match(await run('--partial'), /^Exported: 1 sample.\nLeft out: 1 native histogram.* have no result/);
  }
});
