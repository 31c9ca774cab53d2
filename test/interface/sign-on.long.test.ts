// Chromium logs in at a real provider, through a proxy that has a path prefix and sends each request to the other member.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { request as httpRequest } from 'node:http';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import type { Page } from 'playwright-core';
import { openBrowser, WatchedPage } from './watched-page.ts';
import { Scratch } from '../rules/support.ts';
import { serve } from '../scrape/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { clientSecret, TestProvider } from '../sign-on/provider.ts';

const scratch = new Scratch();

test('two tabs log in at once, and a restricted user sees only their series and pages', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const urls: string[] = [];
  const refused: string[] = [];
  let requestsCount = 0;
  const proxy = await serve(t, (request, response) => {
    const { method, headers, url = '' } = request;
    const onwards = httpRequest(
      urls[requestsCount++ % urls.length] + url.replace(/^\/store/, ''),
      { method, headers },
      (answer) => {
        if (answer.statusCode === 403) refused.push(url);
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
      },
    );
    request.pipe(onwards.on('error', () => response.destroy()));
  });
  const site = `http://${proxy}/store/`;
  const provider = await TestProvider.start(`${site}oidc-callback`);
  t.after(() => provider.stop());
  scratch.write('secret', `${clientSecret}\n`);
  const oidc = provider.settings({ login: { client_id: 'browser', client_secret_file: 'secret' } });
  const extraArguments = [
    `--web-config-file=${scratch.write('web.yml', { basic_auth_users: { alice: hashSync('alice', 4) }, timbala: { oidc } })}`,
    `--web-external-url=${site.slice(0, -1)}`,
    `--key-file=${scratch.write('gossip.keys', randomBytes(32).toString('base64'))}`,
  ];
  const cluster = await LocalCluster.start({ directory: scratch.directory, nodesCount: 2, extraArguments });
  t.after(() => cluster.kill());
  urls.push(...cluster.nodes.map(({ url }) => url));
  const write = (token: string): Promise<Response> =>
    fetch(`${site}api/v1/import/prometheus`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: 'orders{namespace="shop"} 41\norders{namespace="bank"} 1000\nloans{namespace="bank"} 1\n',
    });
  await sendUntilAccepted(async () => write(await provider.senderToken()));
  assert.match(
    await sendUntilAccepted(async () => write(await provider.senderToken('billing')), 401),
    /audience \(aud\) is \\"billing/,
  );

  const watched = await WatchedPage.open(browser, `${site}graph?g0.expr=sum(orders)%2B1&g0.tab=1`);
  const first = watched.page;
  const second = await watched.page.context().newPage();
  await second.goto(`${site}cardinality#somewhere`);
  await watched.takeScreenshots('sign-on-log-in');
  const begin = (page: Page): Promise<void> => page.getByRole('link', { name: 'Log in with 127.0.0.1' }).click();
  const enter = async (page: Page, account: string): Promise<void> => {
    await page.getByLabel('Account').fill(account);
    await page.keyboard.press('Enter');
  };
  for (const page of [first, second]) await begin(page);
  await enter(second, 'shop');
  await second.getByText('1 series').waitFor();
  assert.equal(new URL(second.url()).hash, '#somewhere');
  await enter(first, 'shop');
  await first.getByRole('cell', { name: '42', exact: true }).waitFor();
  assert.equal(await second.getByRole('button', { name: 'Delete' }).count(), 0);
  await second.close();

  await first.getByRole('button', { name: 'Explain' }).click();
  await first.getByRole('table', { name: 'Parts of the expression' }).waitFor();
  const links = first.getByRole('navigation', { name: 'Pages' }).getByRole('link');
  assert.deepEqual(await links.allTextContents(), ['Query', 'Metrics', 'Cardinality', 'Docs']);
  await first.getByRole('button', { name: 'Head of shop' }).click();
  assert.equal(await first.getByRole('list', { name: 'Your series' }).textContent(), '{namespace="shop"}');
  await watched.takeScreenshots('sign-on-restricted');
  await first.goto(`${site}metrics-explorer`);
  await first.getByText('orders').click();
  await first.getByRole('main').getByText('namespace').first().waitFor();
  await first.goto(`${site}rules`);
  await first.getByText('You may read only some series').waitFor();
  await watched.takeScreenshots('sign-on-closed-page');
  assert.deepEqual(refused, []);

  const paths = (await first.context().cookies())
    .filter(({ name }) => name.startsWith('timbala-session'))
    .map(({ path }) => path);
  assert.deepEqual(paths, ['/store']);

  // This address is too long for a cookie.
  await first.context().clearCookies();
  await first.goto(`${site}query?g0.expr=orders%2B900${'%20'.repeat(900)}&g0.tab=table`);
  await begin(first);
  await enter(first, 'shop');
  await first.getByRole('cell', { name: '941', exact: true }).waitFor();

  // A browser drops the cookie when the login expires.
  await first.goto(`${site}query?g0.expr=orders&g0.tab=table`);
  await first.getByRole('cell', { name: '41', exact: true }).waitFor();
  await first.context().clearCookies();
  await first.getByRole('button', { name: 'Run' }).click();
  await begin(first);
  await enter(first, 'stranger');
  assert.match((await first.getByRole('alert').textContent()) ?? '', /GRANT_MISSING.*groups=\["stranger"\]/);
  await watched.takeScreenshots('sign-on-refused');
  await first.getByLabel('Name').fill('alice');
  await first.getByLabel('Password').fill('alice');
  await first.keyboard.press('Enter');
  await links.getByText('Storage').waitFor();
  await watched.close();
});
