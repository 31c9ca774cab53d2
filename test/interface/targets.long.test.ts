// The page Targets: errors, dropped targets with their steps, a missing metric, a failing discovery, and hostile labels.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MetricFate } from '../../src/api/index.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { freeAddress } from '../support/ports.ts';
import { startTimbala } from '../support/servers.ts';
import { openBrowser, WatchedPage } from './watched-page.ts';

test('the page Targets says why a target or a metric is missing', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const address = await serve(t, (_, response) =>
    response.writeHead(200, textType).end('orders_total 1\ngo_threads 5\n'),
  );
  const directory = scratchFolder();
  const node = await startTimbala({ directory, config: '{}', extraArguments: ['--scrape=on'] });
  t.after(() => node.kill());
  const site = await WatchedPage.open(browser, `${node.url}/targets`);
  const { page } = site;
  await page.getByText('Nothing is scraped').waitFor();
  await page.getByRole('link', { name: 'docs/operating/scraping.md' }).click();
  await page.getByRole('heading', { name: 'Scraping', level: 1 }).waitFor();
  // A page that comes from the back/forward cache is not loaded again.
  await page.goBack({ waitUntil: 'commit' });

  const config = `scrape_configs:
  - job_name: shop
    scrape_interval: 1s
    static_configs:
      - targets: ['${address}', '${await freeAddress()}', 'staging:80']
        labels: {team: '<img src=x onerror=alert(1)>', note: ${'long'.repeat(5000)}}
    relabel_configs:
      - {source_labels: [__address__], regex: '(\\w+):80', target_label: stage}
      - {source_labels: [stage], regex: staging, action: drop}
    metric_relabel_configs:
      - {source_labels: [__name__], regex: 'go_.*', action: drop}
  - job_name: hosts
    file_sd_configs: [{files: [hosts.json]}]
`;
  writeFileSync(join(directory, 'prometheus.yml'), config);
  for (const text of ['1 of 2 up', 'ECONNREFUSED', 'onerror=alert', "The job hosts can't discover targets"])
    await page.getByRole('main').getByText(text).first().waitFor();
  await page.getByLabel('Metric name').fill('go_threads');
  await page.keyboard.press('Enter');
  await page.getByText(/1 series dropped by step 1 of metric_relabel_configs .*line 11/).waitFor();
  await page.getByLabel('Metric name').fill('go_threads{job="shop"}');
  await page.keyboard.press('Enter');
  await page.getByText('All series of go_threads').waitFor();
  await page.getByText(/1 series dropped by step 1/).waitFor();
  await page.getByText('1 dropped target').press('Enter');
  await page.getByText(/dropped by step 2 of relabel_configs .*line 9/).waitFor();
  await site.takeScreenshots('targets');
  await page.getByLabel('Dropped targets of shop').getByRole('button', { name: 'Relabeling' }).press('Enter');
  for (const text of ['stage="staging"', 'This step drops the target'])
    await page.getByRole('dialog').getByText(text).waitFor();
  await site.takeScreenshots('target-steps');
  await site.close();
});

test('relabeling is shown as it ran on secrets, without them, and merged series count once', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const address = await serve(t, (_, response) =>
    response.writeHead(200, textType).end('jobs{id="1"} 1\njobs{id="2"} 2\nnoise 1\nforeign{job="other"} 1\n'),
  );
  const config = `scrape_configs:
  - job_name: probe
    scrape_interval: 1s
    honor_labels: true
    params: {module: [http_2xx], key: [hush-a]}
    static_configs:
      - {targets: ['${address}'], labels: {__param_key: hush-b}}
      - {targets: ['${address}']}
      - {targets: [unlisted], labels: {__param_key: hush-c}}
    keep_dropped_targets: 1
    relabel_configs:
      - {source_labels: [__param_key], target_label: __tmp_copy}
      - {source_labels: [__tmp_copy], regex: '.*-(.)', target_label: kind}
      - {source_labels: [__param_key], regex: '.*a', action: keep}
      - {source_labels: [__address__], target_label: via}
    metric_relabel_configs:
      - {regex: id, action: labeldrop}
timbala: {limits: {drop: [noise]}}
`;
  const node = await startTimbala({ directory: scratchFolder(), config, extraArguments: ['--scrape=on'] });
  t.after(() => node.kill());
  const site = await WatchedPage.open(browser, `${node.url}/targets`);
  const { page } = site;
  const stepsIn = async (table: string): Promise<string> => {
    await page.getByRole('table', { name: table, exact: true }).getByRole('button', { name: 'Relabeling' }).click();
    await page.getByRole('dialog').getByText('Step 3').waitFor();
    const text = await page.getByRole('dialog').innerText();
    await site.takeScreenshots('target-steps-of-secrets');
    await page.keyboard.press('Escape');
    assert.doesNotMatch(text, /hush|may differ/);
    return text;
  };
  await page.getByText('1 of 1 up').waitFor();
  await page.getByText('/metrics?key=<secret>&module=http_2xx').waitFor();
  await page.getByText('2 dropped targets').click();
  await page.getByRole('note').getByText('1 of 2 are listed').waitFor();
  assert.match(await stepsIn('Dropped targets of probe'), /kind="<secret>".*This step drops the target/s);
  assert.match(await stepsIn('Targets of probe'), /copy="<secret>".*kind="a".*Changes nothing.*Step 4.*via="127/s);

  const explained = (metric: string, reason: RegExp) =>
    eventually(async () => {
      const [fate] = await dataAt<MetricFate[]>(node.url, `targets/explain?metric=${metric}`);
      assert.match(`${fate?.fate}: ${fate?.reason}`, reason);
    });
  await explained('noise', /^refused: 1 of 1 series refused/);
  // No query by the labels of the target finds this series, which does not make it a refused one.
  await explained('foreign', /^stored: 1 series sent/);
  await page.getByLabel('Metric name').fill('jobs');
  await page.keyboard.press('Enter');
  await page.getByText(/^1 series stored; 1 series lost as a duplicate/).waitFor();
  await site.close();
});
