// The commands of docs/operating/fixing-data.md at a real node, and the question of `timbala delete`.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { parseDeleteCommand } from '../../src/cli/delete-arguments.ts';
import { runDeleteCommand } from '../../src/cli/delete.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { startTimbala } from '../support/servers.ts';

const shell = new Shell();
const node = await startTimbala({ directory: join(shell.directory, 'node'), extraArguments: ['--retention=100y'] });
after(() => node.kill().finally(() => shell.close()));

const run = (line: string): Promise<string> => shell.run(line, {}, { TIMBALA_HTTP_ADDR: node.url });
const hourOf = (hour: number): number => Date.UTC(2024, 0, 31, hour);

async function store(
  labels: Record<string, string>,
  values: readonly number[],
  timeOf = (i: number) => hourOf(11 + i),
): Promise<void> {
  const body = writeBody(values.map((value, i) => oneSample(labels, timeOf(i), value)));
  assert.equal((await postWrite(node.url, body)).status, 204);
}

async function valuesOf(selector: string): Promise<number[]> {
  const response = await fetch(
    `${node.url}/api/v1/query?${new URLSearchParams({ query: `${selector}[100y] offset -1h` })}`,
  );
  const { data } = (await response.json()) as { data: { result: { values: [number, string][] }[] } };
  return data.result.flatMap(({ values }) => values.map(([, value]) => Number(value)));
}

test('a delete shows what would go, and needs a yes', async () => {
  await store({ __name__: 'up', job: 'staging' }, [1, 1, 0]);
  await store({ __name__: 'up', job: 'shop' }, [1]);
  const line = command('timbala delete ');
  await assert.rejects(
    run(line),
    /would delete 3 samples of 1 series[^]*job="staging"[^]*nothing was deleted; add --yes/,
  );
  assert.match(await run(`${line} --dry-run --yes`), /Nothing was deleted/);
  await assert.rejects(run(`timbala delete '{job=~".*"}' --yes`), /non-empty matcher/);
  await assert.rejects(run(`timbala delete 'up{job=db}' --yes`), /COMMAND_INVALID: [^;]*parse error(?!.*--http-addr)/);
  assert.match(await run('timbala delete absent --yes'), /No series matches/);
  assert.deepEqual(await valuesOf('up{job="staging"}'), [1, 1, 0]);
  await run(`${line} --yes`);
  assert.deepEqual([await valuesOf('up{job="staging"}'), await valuesOf('up{job="shop"}')], [[], [1]]);
});

test('at a terminal it asks, and spares what arrives meanwhile', async () => {
  await store({ __name__: 'asked' }, [1]);
  const parsed = parseDeleteCommand(['asked', `--http-addr=${node.url}`], {});
  assert.ok(parsed.kind === 'delete');
  const ports = { print: () => {}, clock: { nowMs: Date.now } };
  await assert.rejects(runDeleteCommand(parsed, { ...ports, ask: async () => '' }), /nothing was deleted/);
  assert.deepEqual(await valuesOf('asked'), [1]);
  await runDeleteCommand(parsed, {
    ...ports,
    ask: () => store({ __name__: 'asked' }, [2], () => Date.now() + 1).then(() => 'y'),
  });
  assert.deepEqual(await valuesOf('asked'), [2]);
});

test('a delete covers the samples of a sender whose clock is ahead', async () => {
  const nowMs = Date.now();
  const ranges = { open: '', ahead: `--start=${new Date(nowMs + minuteMs).toISOString()} --end=2999-01-01` };
  for (const [name, range] of Object.entries(ranges)) {
    await store({ __name__: name }, [1, 2, 3], (i) => nowMs + (5 * i - 1) * minuteMs);
    assert.match(await run(`timbala delete ${name} ${range} --yes`), range ? /delete 2 samples/ : /delete 3 samples/);
  }
  assert.deepEqual([await valuesOf('open'), await valuesOf('ahead')], [[], [1]]);
});

test('a time that has to be guessed deletes nothing', async () => {
  await store({ __name__: 'dated' }, [1]);
  for (const line of ['delete dated', 'rules backfill dated --replace'])
    await assert.rejects(run(`timbala ${line} --start=202401311300 --yes`), /--start=202401311300 would mean 1976/);
  assert.deepEqual(await valuesOf('dated'), [1]);
});

test('a value is corrected, also to a smaller one, and a series that has ended stays so', async () => {
  await store({ __name__: 'room_celsius' }, [20, 21, 850, 23, 24]);
  const ended = [20, null].map((value, i) => ({
    metric: { __name__: 'room_celsius', room: 'attic' },
    values: [value],
    timestamps: [hourOf(12) + i * minuteMs],
  }));
  writeFileSync(join(shell.directory, 'ended.jsonl'), ended.map((line) => `${JSON.stringify(line)}\n`).join(''));
  await run('timbala import ended.jsonl --label=room=');
  await run(command('timbala export room_celsius'));
  const file = join(shell.directory, 'room.jsonl');
  writeFileSync(file, readFileSync(file, 'utf8').replace('850', '22'));
  await run(`${command('timbala delete room_celsius')} --yes`);
  await run(command('timbala import room.jsonl'));
  assert.deepEqual(await valuesOf('room_celsius{room=""}'), [20, 21, 22, 23, 24]);
  const query = `count_over_time(room_celsius{room="attic"}[10m:1m] @ ${(hourOf(12) + 9 * minuteMs) / 1000})`;
  assert.match(await (await fetch(`${node.url}/api/v1/query?${new URLSearchParams({ query })}`)).text(), /,"1"]/);
});

test('a metric is renamed', async () => {
  await store({ __name__: 'queue_size', queue: 'queue_size' }, [1, 2]);
  for (const beginning of ['timbala export queue_size', 'sed ', 'timbala import renamed.jsonl'])
    await run(command(beginning));
  await run(`${command('timbala delete queue_size')} --yes`);
  assert.deepEqual([await valuesOf('queue_size'), await valuesOf('queue_length{queue="queue_size"}')], [[], [1, 2]]);
});
