// The interface as it is deployed: over HTTPS, with a login, and behind a real nginx while the node restarts.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import type { Page } from 'playwright-core';
import { hasOpenssl, TestCertificates } from '../fixtures/node/certificates.ts';
import { newKeyFile } from '../fixtures/server/node.ts';
import { quickGroup } from '../rules/support.ts';
import { eventually, scratchFolder } from '../scrape/support.ts';
import { documentedLocation, startNginx, withoutNginx } from '../support/nginx.ts';
import { freePort } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { startTimbala, timbalaLaunch } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

const skip = !hasOpenssl && 'openssl is not installed';
const certificates = new TestCertificates();
if (hasOpenssl) certificates.make('site', undefined, 'IP:127.0.0.1');
const [cert_file, key_file] = ['crt', 'key'].map((kind) => join(certificates.directory, `site.${kind}`));

/** Each user has the role of their name, and the password `horse`. */
function webOption(directory: string, more: object = {}): string {
  const names = ['admin', 'read', 'write'];
  const basic_auth_users = Object.fromEntries(names.map((name) => [name, hashSync('horse', 4)]));
  const roles = Object.fromEntries(names.map((name) => [name, [name]]));
  writeFileSync(join(directory, 'web.yml'), JSON.stringify({ basic_auth_users, timbala: { roles }, ...more }));
  return `--web-config-file=${join(directory, 'web.yml')}`;
}

async function logIn(page: Page, name: string, password = 'horse'): Promise<void> {
  await page.getByLabel('Name').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

test(
  'behind nginx, open pages outlast a restart, and Rules says that a file was refused',
  { skip: skip || withoutNginx },
  async (t) => {
    const browser = await openBrowser();
    if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
    t.after(() => browser.close());
    const directory = scratchFolder();
    const port = await freePort();
    const tlsPort = await freePort();
    const setRule = (expr: string): void =>
      writeFileSync(
        join(directory, 'rules.yml'),
        JSON.stringify({ groups: [quickGroup([{ alert: 'Always', expr }], 'all')] }),
      );
    const extraArguments = [webOption(directory), `--key-file=${newKeyFile()}`, '--retention=930d'];
    const start = () =>
      startTimbala({ directory, port, extraArguments, config: '{rule_files: [rules.yml], alerting: null}' });
    setRule('vector(1)');
    let node = await start();
    t.after(() => node.kill());
    const tls = `listen 127.0.0.1:${tlsPort} ssl; ssl_certificate ${cert_file}; ssl_certificate_key ${key_file};`;
    const nginx = await startNginx(directory, tls + documentedLocation, port);
    t.after(() => nginx.kill());
    const url = `https://127.0.0.1:${tlsPort}/timbala`;
    const site = await WatchedPage.open(browser, `${url}/alerts`, { ignoreHTTPSErrors: true });
    const { page } = site;
    await logIn(page, 'admin');
    await page.getByRole('button', { name: '1 firing' }).waitFor();
    const cluster = await page.context().newPage();
    await cluster.goto(`${url}/cluster`);
    await cluster.getByText('This node', { exact: true }).waitFor();

    await node.stop();
    for (const each of [page, cluster]) {
      const notice = each.getByRole('alert').filter({ hasText: 'a proxy says HTTP 502' });
      assert.doesNotMatch(await notice.innerText(), /</);
      await each.locator('.last-response').waitFor();
    }
    await site.takeScreenshots('proxy-node-down');
    setRule('vector(1) < 0');
    node = await start();
    await page.getByRole('button', { name: '1 inactive' }).waitFor();
    for (const each of [page, cluster]) await each.locator('.last-response').waitFor({ state: 'detached' });
    await cluster.close();

    setRule('vector(1) <');
    for (const name of ['Alerts', 'Targets', 'Rules']) {
      await page.getByRole('link', { name, exact: true }).click();
      await page.getByRole('heading', { name, exact: true }).waitFor();
      await page
        .getByRole('alert')
        .filter({ hasText: /rules\.yml.*stays in effect, with its rules/s })
        .waitFor();
    }
    await site.takeScreenshots('rules-refused');
    await page.getByRole('link', { name: 'Storage' }).click();
    await page.getByText('930 days').waitFor();

    await page.evaluate(`addEventListener('pageshow', () => (sessionStorage.shown = document.body.checkVisibility()))`);
    await page.getByRole('button', { name: 'admin' }).click();
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByLabel('Name').waitFor();
    await Promise.all([page.waitForURL(/login\?to=storage/), page.evaluate('history.back()')]);
    assert.equal(await page.evaluate('sessionStorage.shown'), 'false');
    await site.close();
  },
);

test('over the HTTPS of a node, users are offered only what their roles allow', { skip }, async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const directory = scratchFolder();
  const extraArguments = [webOption(directory, { tls_server_config: { cert_file, key_file } })];
  const launch = await timbalaLaunch({ directory, extraArguments });
  const node = await ServerProcess.spawn(launch);
  t.after(() => node.kill());
  const url = launch.url.replace('http:', 'https:');
  const site = await WatchedPage.open(browser, 'about:blank', { ignoreHTTPSErrors: true });
  const { page } = site;
  await eventually(async () => assert.ok((await page.request.get(`${url}/-/ready`)).ok()));
  await page.goto(`${url}/cardinality?label.job=a%2520b`);
  await logIn(page, '"><b>write', 'wrong');
  await page.getByRole('alert').waitFor();
  assert.equal(await page.getByLabel('Name').inputValue(), '"><b>write');
  await page.locator('[type=password]:focus').waitFor();

  await logIn(page, 'write');
  await page.getByRole('alert').getByText('"write" may not read here').waitFor();
  await site.takeScreenshots('role-missing');
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByLabel('Name').waitFor();

  await page.goto(`${url}/cardinality?label.job=a%2520b`);
  await logIn(page, 'read');
  await page.getByRole('button', { name: 'job="a%20b"' }).waitFor();
  await page.getByRole('button', { name: 'read', exact: true }).waitFor();
  assert.equal(await page.getByRole('button', { name: 'Delete' }).count(), 0);
  await site.close();
});
