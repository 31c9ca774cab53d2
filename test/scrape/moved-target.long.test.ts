// What sim/scrape/moved-target.test.ts shows in a model, once with real members.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { present } from '../../src/base/index.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from './support.ts';

test('when one member has discovered the new address of a target, the others leave the old one', async (t) => {
  const addresses = await Promise.all(
    [0, 1].map((index) => serve(t, (_, response) => response.writeHead(200, textType).end(`address ${index}\n`))),
  );
  const directory = scratchFolder();
  const ports = await freePorts(3);
  const configure = (member: number, address: number): string => {
    const file = join(directory, `n${member}.yml`);
    const group = { targets: [addresses[address]], labels: { instance: 'pod' } };
    const job = { job_name: 'a', scrape_interval: '5s', static_configs: [group] };
    writeFileSync(file, JSON.stringify({ scrape_configs: [job] }));
    return file;
  };
  const nodes = await Promise.all(
    ports.map((gossipPort, member) =>
      LocalNode.prepare({
        label: `n${member}`,
        directory: join(directory, `n${member}`),
        gossipPort,
        peers: ports.map((port) => `127.0.0.1:${port}`),
        extraArguments: ['--scrape=on', `--config-file=${configure(member, 0)}`],
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  await Promise.all(nodes.map((node) => node.spawn()));
  const { url } = present(nodes[0], 'a node');
  const historyWith = (pattern: RegExp): Promise<string> =>
    eventually(async () => {
      const { result } = await dataAt<{ result: { values: [number, string][] }[] }>(url, 'query?query=address[10m]');
      const history = result.flatMap(({ values }) => values.map(([, value]) => value)).join('');
      assert.match(history, pattern);
      return history;
    });

  await historyWith(/00/);
  configure(0, 1);
  // Longer than the first claim lasts.
  assert.match(await historyWith(/(?:10*){4}/), /^0+1+$/);
});
