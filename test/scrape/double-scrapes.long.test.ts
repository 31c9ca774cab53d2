// A member stands still in the middle of a scrape, so the next owner scrapes the same slot. Both store a value, and that is no conflict.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TargetsPage } from '../../src/api/index.ts';
import { present } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from './support.ts';

const intervalMs = 5000;

const conflictsOf = (node: LocalNode): string[] =>
  readFileSync(node.process.logFile, 'utf8')
    .split('\n')
    .filter((line) => line.includes('"samples-conflict"'))
    .flatMap((line) => /(?<="series":")\w+/.exec(line) ?? []);

test('two members that scrape or record one slot report no conflict, but two senders still do', async (t) => {
  let requestsCount = 0;
  /** Is paused at each scrape, until a slot has been scraped twice. */
  let pausePid: number | undefined;
  let held: { readonly sinceMs: number; readonly release: () => void } | undefined;
  const address = await serve(t, (_, response) => {
    const text = `requests_total ${++requestsCount}\n`;
    const respond = (): void => void response.writeHead(200, textType).end(text);
    if (pausePid && !held) {
      const pid = pausePid;
      process.kill(pid, 'SIGSTOP');
      held = { sinceMs: performance.now(), release: () => process.kill(pid, 'SIGCONT') && respond() };
      return;
    }
    if (held && performance.now() - held.sinceMs < intervalMs / 2) pausePid = undefined;
    held?.release();
    held = undefined;
    respond();
  });
  const directory = scratchFolder();
  const file = join(directory, 'prometheus.yml');
  const job = { job_name: 'a', scrape_interval: `${intervalMs}ms`, static_configs: [{ targets: [address] }] };
  // Stands for two members that evaluate one slot with different results.
  const rules = [1, 2].map((value) => ({ record: 'recorded_twice', expr: `vector(${value})` }));
  writeFileSync(join(directory, 'rules.yml'), JSON.stringify({ groups: [{ name: 'g', interval: '2s', rules }] }));
  writeFileSync(file, JSON.stringify({ scrape_configs: [job], rule_files: ['rules.yml'] }));
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 3,
    extraArguments: ['--scrape=on', `--config-file=${file}`],
  });
  t.after(() => cluster.kill());
  const { url } = present(cluster.nodes[0], 'a node');
  const scraper = await eventually(async () => {
    const [target] = (await dataAt<TargetsPage>(url, 'targets')).activeTargets;
    assert.ok(target?.health === 'up' && target.owners?.length === 3);
    return cluster.nodes.find(({ gossipAddress }) => gossipAddress === target.owners?.[0]);
  });
  pausePid = present(scraper, 'the first owner').process.pid;
  await eventually(() => assert.equal(pausePid, undefined));
  // By the next slot, both have stored theirs.
  const afterDoubleCount = requestsCount;
  await eventually(() => assert.ok(requestsCount > afterDoubleCount));

  await eventually(async () => assert.equal((await dataAt<unknown[]>(url, 'series?match[]=recorded_twice')).length, 1));
  const timeMs = Date.now();
  await eventually(async () => {
    for (const value of [1, 2]) await postWrite(url, writeBody([oneSample({ __name__: 'sent_twice' }, timeMs, value)]));
    for (const node of cluster.nodes) assert.ok(conflictsOf(node).includes('sent_twice'));
  });
  assert.deepEqual(new Set(cluster.nodes.flatMap(conflictsOf)), new Set(['sent_twice']));
});
