// A sync names the deletes that the second site lacks, and its advice brings both sites to the same samples.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import { postWrite, startTestNode, type TestNode, writeBody } from '../fixtures/server/node.ts';
import { Shell } from '../support/documented-commands.ts';

const firstMs = (Math.floor(Date.now() / dayMs) - 3) * dayMs;

async function store({ url }: TestNode, name: string, value: number): Promise<void> {
  const timestampsMs = Array.from({ length: 100 }, (_, i) => firstMs + i * minuteMs);
  const values = new Float64Array(100).fill(value);
  assert.equal((await postWrite(url, writeBody([{ labels: ['__name__', name], timestampsMs, values }]))).status, 204);
}

async function remove({ url }: TestNode, name: string): Promise<void> {
  const body = new URLSearchParams({ 'match[]': name, start: `${firstMs / 1000}`, end: `${(firstMs + dayMs) / 1000}` });
  assert.equal((await fetch(`${url}/api/v1/admin/tsdb/delete_series`, { method: 'POST', body })).status, 204);
}

test('a sync names each delete that the other site lacks, and fails if corrected values lose', async (t) => {
  const first = await startTestNode();
  const second = await startTestNode();
  const shell = new Shell();
  t.after(() => Promise.all([first.node.close(), second.node.close(), shell.close()]));
  await Promise.all([first.node.ready, second.node.ready]);
  const sync = (flags = ''): Promise<string> =>
    shell.run(`timbala sync ${first.url} ${second.url} ${flags} || echo failed`);

  for (const name of ['never_sent', 'personal', 'wait_seconds']) await store(first, name, 250);
  await remove(first, 'never_sent');
  assert.doesNotMatch(await sync(), /deleted|failed/);

  await remove(first, 'personal');
  const told = await sync();
  assert.match(told, /still has samples that were deleted.*\n {2}\{__name__="personal"\} from/);
  assert.doesNotMatch(told, /never_sent|failed/);

  await remove(first, 'wait_seconds');
  await store(first, 'wait_seconds', 0.25);
  assert.match(await sync(), /SYNC_INCOMPLETE[^]*"wait_seconds"[^]*--deleted=restore\nfailed/);
  assert.doesNotMatch(await sync('other_metric'), /deleted|failed/);

  for (const name of ['personal', 'wait_seconds']) await remove(second, name);
  assert.doesNotMatch(await sync('--deleted=restore'), /deleted|failed/);
  assert.match(await shell.run(`timbala compare ${first.url} ${second.url}`), /the same samples/);
});
