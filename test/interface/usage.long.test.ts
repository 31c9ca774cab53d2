// The table of disk and reads on the Cardinality page, after a month at a real node.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { postWrite, writeBody } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { startTimbala } from '../support/servers.ts';
import { Client, outcome } from '../tenants/support.ts';
import { Calendar } from '../usage/calendar.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const scratch = new Scratch();
const markup = '<img src=x onerror=alert(1)>';
const costly = 'node_scrape_collector_duration_seconds';

test('the costliest metric comes first, and ticked rows give a rule', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const calendar = new Calendar(scratch.directory);
  const node = await startTimbala({ directory: scratch.directory, environment: calendar.environmentOf('node') });
  t.after(() => node.kill());
  const [client, random] = [new Client(node.url), new SeededRandom(1)];
  const write = async (timestampsMs: readonly number[]): Promise<void> => {
    const series = Object.entries({ [costly]: 5, kube_pod_info: 50, http_requests_total: 10, [markup]: 1 }).flatMap(
      ([name, length]) =>
        Array.from({ length }, (_, pod) => ({
          labels: ['__name__', name, 'pod', `${pod}`],
          timestampsMs,
          values: Float64Array.from(timestampsMs, (_time, at) =>
            name === costly ? random.float() : name === markup ? at : 1,
          ),
        })),
    );
    await sendUntilAccepted(() => postWrite(node.url, writeBody(series)));
  };
  const dayOfScrapes = (): number[] =>
    Array.from({ length: 1440 }, (_, index) => calendar.nowMs - dayMs + index * minuteMs);
  while (calendar.day < 33) {
    await calendar.next();
    if (calendar.day < 3 || calendar.day > 27) await write(dayOfScrapes());
    await client.get('status/usage');
  }
  for (const action of ['flush', 'compact']) await client.send(`/internal/${action}`, { method: 'POST' });
  await client.get('query', { query: 'http_requests_total' });
  await client.send('/federate?match[]={pod="1"}');
  for (const form of [{ sort: 'size' }, { unread_days: 7 }, { unread_days: 'many' }, { limit: 1e6 }])
    assert.match(outcome(await client.get('status/usage', form)), /^400/);

  const site = await WatchedPage.open(browser, `${node.url}/cardinality`);
  const usage = site.page.locator('.usage');
  const rows = usage.getByRole('table', { name: 'Disk by metric' }).locator('tbody tr');
  assert.match(await rows.first().innerText(), new RegExp(String.raw`${costly}\s+5\s+\d+.*B\s+not in 3\d days`));
  await usage.getByRole('button', { name: 'Unread' }).click();
  await usage.getByRole('button', { name: 'Tick all 3' }).click();
  await usage.getByText(String.raw`'{__name__=~"<img src=x onerror=alert\\(1\\)>|kube_pod_info|${costly}"}'`).waitFor();
  await usage.getByRole('cell', { name: '{pod="1"}' }).waitFor();
  await usage.getByRole('heading', { name: 'Disk and reads' }).evaluate((element) => element.scrollIntoView());
  await site.takeScreenshots('usage');
  await site.close();
});
