// Retention by selector as users meet it: the command of docs/operating/retention.md, and all ways to read.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs, windowMs } from '../../src/base/index.ts';
import { nodeAt } from '../../src/client/index.ts';
import { confirmRetention, wouldHide } from '../../src/cli/confirm-retention.ts';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { command, pages, Shell } from '../support/documented-commands.ts';
import { data, entriesAt, fill, nowMs, oldEnvs, oldMs, setLimits, short, skippedAt } from './old-samples.ts';

test('the command shows what it hides and asks, late samples are refused, and the entry can be taken back', async (context) => {
  const shell = new Shell();
  const { node, url, log } = await startTestNode();
  context.after(() => (shell.close(), node.close()));
  await node.ready;
  await fill(url);
  for (const path of ['flush', 'compact']) await fetch(`${url}/internal/${path}`, { method: 'POST' });
  const page = pages.find(({ file }) => file.endsWith('retention.md'))?.text ?? '';
  writeFileSync(join(shell.directory, 'limits.yml'), /```yaml\n([^]*?)```/.exec(page)?.[1] ?? '');
  const line = command('timbala config set limits limits.yml --yes').replace('node-1:9080', new URL(url).host);

  const refused = await shell.run(`! ${line.replace(' --yes', '')}`);
  const firstDay = new Date(oldMs).toISOString().slice(0, 10);
  assert.ok(
    refused.includes(`{env="test"}, kept for 30d: hides the samples of 2 series of 1 metric, from ${firstDay} to `),
    refused,
  );
  assert.match(
    refused,
    /all series of the tenant shop, kept for 1y: hides nothing yet\.\n[^]*nothing was changed; add --yes/,
  );
  const answering = (typed: string): Promise<void> =>
    confirmRetention(nodeAt(url), short, false, { print: () => {}, ask: async () => typed });
  await assert.rejects(answering(''), /nothing was changed/);
  await answering('y');
  assert.deepEqual([await entriesAt(url), await oldEnvs(url)], [[], ['prod,test']]);

  assert.match(await shell.run(line), /added {2}limits/);
  await until(async () => (await entriesAt(url)).length === 3, 'the entries are in force');
  assert.deepEqual(await oldEnvs(url), ['prod']);
  assert.equal((await data<{ result: unknown[] }>(url, 'query', { query: 'm' })).result.length, 2);
  const entry = (await entriesAt(url)).find(({ keepMs }) => keepMs === 30 * dayMs);
  assert.deepEqual([entry?.match, entry?.tenant, entry?.removedBeforeMs], ['{env="test"}', null, null]);
  assert.ok(Math.abs((entry?.hiddenBeforeMs ?? 0) - (nowMs - 30 * dayMs)) <= windowMs);
  assert.ok(Math.abs((entry?.undoUntilMs ?? 0) - (nowMs + dayMs)) < hourMs);
  assert.doesNotMatch(JSON.stringify((await data<{ problems: [] }>(url, 'status/node', {})).problems), /retention/i);

  assert.match(await skippedAt({ url, log }), /^OUT_OF_BOUNDS_OLD .*past the retention that the limits set/);
  const long = await setLimits(url, 'retention: [{keep: 11y}]');
  assert.deepEqual(
    [long.status, /--retention keeps nothing for more than 3650 days/.test(await long.text())],
    [400, true],
  );

  // This horizon cuts through a part.
  await setLimits(url, short.replace('30d', `${Math.floor((nowMs - oldMs) / hourMs) - 24}h`));
  await until(async () => (await entriesAt(url)).length === 1, 'the longer entry is in force');
  const shownMs = oldMs + 2 * dayMs - ((await entriesAt(url))[0]?.hiddenBeforeMs ?? 0);
  const sum = { query: 'sum_over_time(m{env="test"}[3d])', time: `${(oldMs + 2 * dayMs) / 1000}` };
  const { result } = await data<{ result: { value: unknown[] }[] }>(url, 'query', sum);
  assert.equal(result[0]?.value[1], `${shownMs / (5 * minuteMs)}`);

  await setLimits(url, '');
  await until(async () => (await entriesAt(url)).length === 0, 'the entry is gone');
  assert.deepEqual(await oldEnvs(url), ['prod,test']);
});

test('an entry that never applies stops a first start, a reload and the commands, but not a node that has data', async (context) => {
  const shell = new Shell();
  context.after(() => shell.close());
  const path = join(shell.directory, 'timbala.yml');
  const limitsWith = (keep: string, more = {}) => ({
    retention: [{ keep }, { match: '{team="billing"}', keep: '5y' }],
    ...more,
  });
  const write = (limits: object): void => writeFileSync(path, JSON.stringify({ timbala: { limits } }));
  const refusal = /keeps \{team=\\?"billing\\?"\} for 5y never applies.*\{team!=\\?"billing/;
  write(limitsWith('1y'));
  assert.match(await shell.run('! timbala config check timbala.yml'), refusal);
  await assert.rejects(startTestNode(undefined, { 'config-file': path }), refusal);

  const first = await startTestNode();
  await first.node.ready;
  const answering = { print: () => {}, ask: async () => 'y' };
  const text = JSON.stringify(limitsWith('1y'));
  await assert.rejects(confirmRetention(nodeAt(first.url), text, true, answering), refusal);
  assert.equal(await wouldHide(nodeAt(first.url), text, Date.now()), false, 'a restore may bring such limits');
  await first.node.close();

  const { node, url } = await startTestNode(first.disk, { 'config-file': path });
  context.after(() => node.close());
  await node.ready;
  await until(
    async () => refusal.test(await (await fetch(`${url}/api/v1/status/node`)).text()),
    'Status names the entry',
  );
  write(limitsWith('1y', { series: 1000 }));
  await node.reload();
  write(limitsWith('2y'));
  await assert.rejects(node.reload(), refusal);
});
