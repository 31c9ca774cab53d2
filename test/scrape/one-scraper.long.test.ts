// A cluster in which one member scrapes. Its job has the labels of another member's own metrics.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { ProblemsPage } from '../../src/api/index.ts';
import { minuteMs, present } from '../../src/base/index.ts';
import { runClusterCommand } from '../../src/cli/cluster.ts';
import { valuesAt } from '../rules/support.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from './support.ts';

test('a job of one member is a problem, and another member leaves its own series to it', async (t) => {
  let status = 401;
  const address = await serve(t, (_, response) => response.writeHead(status, textType).end('timbala_ready 7\n'));
  const directory = scratchFolder();
  const ports = await freePorts(3);
  const job = { job_name: 'timbala', scrape_interval: '1s', static_configs: [{ targets: [address] }] };
  writeFileSync(join(directory, 'jobs.yml'), JSON.stringify({ scrape_configs: [job] }));
  const options = [['--scrape=on', `--config-file=${directory}/jobs.yml`], [`--http-advertise-addr=${address}`], []];
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const nodes = await Promise.all(
    ports.map((gossipPort, at) =>
      LocalNode.prepare({
        label: `n${at}`,
        directory: join(directory, `n${at}`),
        gossipPort,
        peers,
        extraArguments: options[at] ?? [],
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  await Promise.all(nodes.map((node) => node.spawn()));
  const scraper = present(nodes[0], 'a node');
  const other = present(nodes[1], 'a node');
  const own = `{job="timbala",instance="${address}"}`;
  const holds = (query: string) =>
    eventually(async () => assert.equal((await valuesAt(other.url, query)).length, 1, query));
  // Each range is longer than the interval of a node's own metrics.
  await holds(`max_over_time(up${own}[16s]) == 0 and max_over_time(timbala_ready${own}[16s]) == 1`);

  await eventually(async () => {
    const { problems } = await dataAt<ProblemsPage>(other.url, 'status/problems');
    assert.match(
      problems.map(({ nodes: names, what }) => `${names.join()}: ${what}`).join('\n'),
      new RegExp(`^${scraper.gossipAddress}: Only this member scrapes the job timbala.*$`),
    );
  });
  const mayStop = ({ url }: LocalNode): Promise<string> =>
    runClusterCommand({
      kind: 'cluster',
      action: 'may-stop',
      node: '',
      httpAddress: url,
      isForced: false,
      waitMs: 3 * minuteMs,
    });
  await eventually(async () => assert.match(await mayStop(scraper), /may stop.*the job timbala/s));
  assert.match(await mayStop(other), /may stop.*\n$/);

  status = 200;
  await holds(`min_over_time(timbala_ready${own}[16s]) == 7 and count_over_time(timbala_ready${own}[1m] offset 16s)`);
});
