// The file and the commands of docs/operating/tenants.md on real processes.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { timbala } from '../backups/support.ts';
import { Scratch } from '../rules/support.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { type CallerName, Client, webConfig } from './support.ts';

const scratch = new Scratch();
const shell = new Shell();
after(() => shell.close());
const extraArguments = [`--web-config-file=${scratch.write('web.yml', webConfig)}`];
const addressOf = ({ url }: ServerProcess, name: CallerName): Record<string, string> => ({
  TIMBALA_HTTP_ADDR: url.replace('://', `://${name}:${name}@`),
});

test('commands act for one tenant', async (t) => {
  const directories = ['first', 'second'].map((name) => join(scratch.directory, name));
  const [first, second] = (await Promise.all(
    directories.map((directory) => startTimbala({ directory, extraArguments })),
  )) as [ServerProcess, ServerProcess];
  t.after(() => Promise.all([first.kill(), second.kill()]));
  const file = (name: string, text: string): void => writeFileSync(join(shell.directory, name), text);
  const history = (value: number): string =>
    `# HELP orders_total Of ${value}.\norders_total ${value} ${Math.floor(Date.now() / 1000)}\n# EOF\n`;
  file('orders.om', history(7));
  file('shop.yml', 'groups: [{name: g, rules: [{record: "orders:sum", expr: sum(orders_total)}]}]');
  await shell.run(command('timbala import orders.om --tenant'), {}, addressOf(first, 'proxy'));
  await shell.run(command('timbala rules sync shop.yml --tenant'), {}, addressOf(first, 'both'));
  const other = scratch.write('other.om', history(9));
  const rules = join(shell.directory, 'shop.yml');
  await timbala(['import', other], 0, addressOf(first, 'search'));
  assert.match(await timbala(['rules', 'sync', rules], 0, addressOf(first, 'search')), /added {2}rules\/search\//);
  const refusals: [string[], CallerName, RegExp][] = [
    [['import', other, '--tenant=shop'], 'operator', /TENANT_REFUSED: .* has no tenant; nothing was done/],
    [['import', other, '--tenant=shop'], 'search', /TENANT_REFUSED: .* has the tenants search/],
    [['import', other], 'both', /TENANT_NEEDED/],
    [['import', other, '--tenant=shop'], 'sender', /needs the role read too/],
    [['rules', 'sync', rules], 'root', /--tenant is required/],
    [['export', '--format=jsonl', '--tenant=a b'], 'root', /expected 1 to 64 letters/],
  ];
  const statusOf = (expected: RegExp): number => (expected.source.startsWith('expected') ? 2 : 1);
  for (const [words, name, expected] of refusals)
    assert.match(await timbala(words, statusOf(expected), addressOf(first, name)), expected);
  assert.deepEqual(await new Client(first.url, 'root').values('orders_total'), ['search 9', 'shop 7']);
  assert.match(
    await timbala(['export', 'orders_total', '--format=jsonl', '--tenant=shop'], 0, addressOf(first, 'root')),
    /^\{"metric":\{"__name__":"orders_total"\},"values":\[7\]/,
  );
  const replace = [
    'rules',
    'backfill',
    'orders:sum',
    `--start=${Math.floor(Date.now() / 1000) - 3600}`,
    '--replace',
    '--yes',
  ];
  assert.match(await timbala(replace, 0, addressOf(first, 'shop')), /orders:sum: stored/);

  const place = join(scratch.directory, 'backups');
  await timbala(['backup', `--to=${place}`], 0, addressOf(first, 'operator'));
  await shell.run(
    command('timbala restore --from=/mnt/backups/timbala --tenant'),
    { '/mnt/backups/timbala': place },
    addressOf(second, 'operator'),
  );
  await second.kill();
  // No bound user has asked this node: the restore has turned tenants on.
  assert.equal(readFileSync(join(directories[1] ?? '', 'data', 'MANIFEST'))[7], 3);
  const again = await startTimbala({ directory: directories[1] ?? '', extraArguments });
  t.after(() => again.kill());
  const root = new Client(again.url, 'root');
  assert.deepEqual(await root.values('orders_total'), ['shop 7']);
  assert.deepEqual(
    (await root.data<{ name: string }[]>('documents')).map(({ name }) => name),
    ['rules/shop/shop.yml/g'],
  );
  assert.match((await new Client(again.url, 'shop').get('metadata')).text, /Of 7/);
  assert.deepEqual(await new Client(again.url, 'search').data('metadata'), {});
});
