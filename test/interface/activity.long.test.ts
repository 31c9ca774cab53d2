// The page Activity in a cluster of three real processes: a query that runs at one member is seen and cancelled at another.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ActiveQueries, MemberCoverage } from '../../src/api/index.ts';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { type CallerName, Client, outcome, textOf, webConfig } from '../tenants/support.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

/** Many seconds of work. */
const heavy = 'mad_over_time((orders * time())[100s:10ms])';

test('Activity has the queries of all members, cancels any of them, and names a member that does not respond', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = temporaryDirectory('activity');
  writeFileSync(join(directory, 'web.yml'), webConfig);
  const extraArguments = [`--web-config-file=${join(directory, 'web.yml')}`];
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 3,
    extraArguments,
    environment: { TIMBALA_ALLOW_ANONYMOUS: 'peers' },
  });
  t.after(() => cluster.kill().then(() => removeDirectory(directory)));
  const [a, b, c] = cluster.nodes as [LocalNode, LocalNode, LocalNode];
  const nowMs = Date.now();
  const body = writeBody(
    Array.from({ length: 500 }, (_, pod) => oneSample({ __name__: 'orders', pod: `${pod}` }, nowMs, pod)),
  );
  for (const user of ['shop', 'unbound'] as const)
    await until(
      async () =>
        (await new Client(a.url, user).send('/api/v1/write', { method: 'POST', headers: writeHeaders, body }))
          .status === 204,
      'a write',
    );
  const range = textOf({ query: heavy, start: nowMs / 1000, end: nowMs / 1000 + 250, step: 0.05 });
  const run = (user: CallerName, signal: AbortSignal | null = null) =>
    fetch(`${a.url}/api/v1/query_range?${range}`, { headers: { authorization: `Bearer ${user}` }, signal });
  const open = (user: CallerName) =>
    WatchedPage.open(browser, `${b.url}/queries`, { extraHTTPHeaders: { authorization: `Bearer ${user}` } });
  const rowOf = ({ page }: WatchedPage) =>
    page.getByRole('table', { name: 'Running queries' }).getByRole('row', { name: 'mad_over_time' });
  const listed = (user: CallerName) =>
    new Client(b.url, user).data<ActiveQueries & MemberCoverage>('status/active_queries');

  const site = await open('operator');
  const asked = run('shop');
  await rowOf(site).getByText(`at ${a.gossipAddress}`).waitFor();
  await site.takeScreenshot('activity-cluster');
  // Another tenant neither sees nor cancels it, and its own tenant does not learn the member.
  const [own] = (await listed('shop')).queries;
  assert.deepEqual([own?.params.query, own?.node, (await listed('search')).queries], [heavy, undefined, []]);
  assert.equal(
    outcome(await new Client(b.url, 'search').post('admin/queries/end', { id: own?.id ?? '' })),
    '404 QUERY_UNKNOWN',
  );
  await rowOf(site).getByRole('button', { name: 'Cancel' }).click();
  await rowOf(site).getByRole('button', { name: 'Really cancel?' }).press('Enter');
  assert.match(await (await asked).text(), /QUERY_ENDED/);
  await rowOf(site).getByRole('button', { name: 'Cancelled' }).waitFor();

  // The slowest run and its trace are at the other member too.
  await site.page.reload();
  const slowest = site.page.getByRole('table', { name: 'Slowest queries' }).getByRole('row', { name: 'mad_over_time' });
  await slowest.getByTitle('Where the time went').click();
  await site.page.getByRole('dialog').getByText('Evaluated by worker').waitFor();
  await site.page.keyboard.press('Escape');

  // Nobody cancels this one, and a reader can't.
  const reader = await open('unbound');
  const leaving = new AbortController();
  const left = assert.rejects(run('unbound', leaving.signal), { name: 'AbortError' });
  await rowOf(site).getByRole('button', { name: 'Cancel' }).focus();
  await rowOf(reader).getByRole('link').focus();
  assert.equal(await rowOf(reader).getByRole('button').count(), 0);
  leaving.abort();
  await left;
  for (const each of [site, reader]) await rowOf(each).getByText('Finished').waitFor();
  await reader.close();

  // The member is stalled while its query is cancelled, and gets the cancellation when it goes on.
  await site.page.reload();
  const stalled = run('shop');
  await rowOf(site).getByRole('button', { name: 'Cancel' }).click();
  process.kill(a.process.pid, 'SIGSTOP');
  await rowOf(site).getByRole('button', { name: 'Really cancel?' }).press('Enter');
  const unconfirmed = site.page.getByRole('alert').filter({ hasText: 'The cancellation is not confirmed' });
  assert.doesNotMatch(await unconfirmed.innerText(), /retries/);
  await site.takeScreenshots('activity-unconfirmed');
  process.kill(a.process.pid, 'SIGCONT');
  assert.match(await (await stalled).text(), /QUERY_ENDED/);
  await rowOf(site).getByRole('button', { name: 'Cancelled' }).waitFor();
  await unconfirmed.waitFor({ state: 'detached' });

  await c.kill();
  await site.page.getByText(`No response from ${c.gossipAddress}.`).first().waitFor();
  await site.takeScreenshots('activity-unheard');
  const { isComplete, unheardNodes } = await listed('shop');
  assert.deepEqual([isComplete, unheardNodes], [false, []]);
  assert.equal(
    outcome(await new Client(b.url, 'operator').post('admin/queries/end', { id: 'a-1' })),
    '503 QUERY_NOT_REACHED',
  );
  await site.close();
});
