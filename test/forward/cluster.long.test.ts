// Three real members forward to four real receivers through each kind of failover. Every stored sample must arrive, or lie in a reported
// gap, and the commands of the page Status must fill the gaps of the receivers that accept samples out of order.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProblemsPage, TargetsPage } from '../../src/api/index.ts';
import { present, secondMs } from '../../src/base/index.ts';
import { alertmanagerProgram } from '../day/alertmanager.ts';
import { prometheusProgram, type Server, ServerRoom } from '../day/servers.ts';
import { postWrite } from '../fixtures/server/node.ts';
import { dataAt, type Ending, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { Shell } from '../support/documented-commands.ts';
import { ServerProcess } from '../support/processes.ts';
import {
  findProgram,
  repositoryRoot,
  startPrometheus,
  startTimbala,
  victoriaMetricsLaunch,
} from '../support/servers.ts';
import { forwarding } from './site.ts';

const victoriaProgram = findProgram('victoria-metrics');
const skip =
  !(victoriaProgram && prometheusProgram && alertmanagerProgram) &&
  'SKIPPED, NOT PROVED: Prometheus 3, victoria-metrics or prometheus-alertmanager is not on the PATH';
const intervalMs = 3 * secondMs;
const targetsCount = 18;

async function startReceivers(t: Ending, folder: string): Promise<Map<string, string>> {
  const prometheus = (name: string, config: string) =>
    startPrometheus({ directory: join(folder, name), binary: present(prometheusProgram, 'Prometheus'), config });
  const victoria = { directory: join(folder, 'victoria'), binary: present(victoriaProgram, 'VictoriaMetrics') };
  const servers = {
    strict: await prometheus('strict', '{}'),
    lenient: await prometheus('lenient', 'storage: {tsdb: {out_of_order_time_window: 1h}}'),
    victoria: await ServerProcess.start(await victoriaMetricsLaunch(victoria)),
    timbala: await startTimbala({ directory: join(folder, 'timbala') }),
  };
  t.after(() => Promise.all(Object.values(servers).map((server) => server.kill())));
  return new Map(Object.entries(servers).map(([name, { url }]) => [name, url]));
}

/** Each as its time, its target and the count of its labels with `added`. Values may differ if two members have made a scrape. */
async function samplesAt(url: string, untilMs: number, added = {}): Promise<Set<string>> {
  type Found = { result: { metric: Record<string, string>; values: [number, string][] }[] };
  const { result } = await dataAt<Found>(url, `query?query=m[1h]&time=${untilMs / secondMs}`);
  return new Set(
    result.flatMap(({ metric, values }) =>
      values.map(
        ([seconds]) =>
          `${Math.round(seconds * secondMs)} ${metric['instance']} ${Object.keys({ ...metric, ...added }).length}`,
      ),
    ),
  );
}

test('through stops, crashes, double scrapes and backlogs, each missing sample lies in a gap', { skip }, async (t) => {
  const folder = scratchFolder();
  const shell = new Shell();
  t.after(() => shell.close());
  const receivers = await startReceivers(t, folder);
  const members = await new ServerRoom(t, folder).cluster({ checkout: repositoryRoot });
  const [first, second, third] = members as [Server, Server, Server];
  let scrapesCount = 0;
  let cutOff = '';
  let onScrape = (_member: string): void => {};
  const address = await serve(t, async (request, response) => {
    const member = String(request.headers['x-member']);
    if (request.method === 'GET')
      return response.writeHead(200, textType).end(`m ${++scrapesCount}\n`, () => onScrape(member));
    const relay = async () =>
      postWrite(receivers.get(request.url?.slice(1) ?? '') ?? '', new Uint8Array(await buffer(request)));
    const answer = member === cutOff ? undefined : await relay().catch(() => undefined);
    return response.writeHead(answer?.status ?? 503).end(await answer?.text());
  });
  const groups = Array.from({ length: targetsCount }, (_, index) => ({
    targets: [address],
    labels: { instance: `h${index}` },
  }));
  for (const member of members) {
    const http_headers = { 'x-member': { values: [member.name] } };
    const file = {
      global: { scrape_interval: `${intervalMs}ms`, external_labels: { site: 'north', __replica__: 'a' } },
      scrape_configs: [{ job_name: 'node', static_configs: groups, http_headers }],
      ...forwarding(
        Object.fromEntries(receivers.keys().map((name) => [name, { url: `http://${address}/${name}`, http_headers }])),
      ),
    };
    member.takeFiles({ files: () => ({ 'prometheus.yml': file }) });
  }
  await Promise.all(members.map((member) => member.start()));

  const gapCommands = async (name: string): Promise<string[]> =>
    (await dataAt<ProblemsPage>(first.url, 'status/problems')).problems.flatMap(({ line = '' }) =>
      line.startsWith(`timbala forward ${name} `) ? line : [],
    );
  const isCovered = (sample: string, command: string): boolean => {
    const [fromMs = 0, toMs = 0] = command.match(/\d{4}-\S+Z/g)?.map(Date.parse) ?? [];
    return Number.parseInt(sample) >= fromMs && Number.parseInt(sample) <= toMs;
  };
  /** Resolves to how many samples the receiver without a window lacks. `complete`: those that may lack none. */
  async function settle(what: string, complete: readonly string[] = []): Promise<number> {
    await eventually(async () => {
      const { activeTargets } = await dataAt<TargetsPage>(first.url, 'targets');
      assert.equal(
        activeTargets.filter(({ node, owners }) => owners?.length === 3 && node === owners[0]).length,
        targetsCount,
      );
    });
    const untilMs = Date.now();
    await sleep(intervalMs);
    const stored = await samplesAt(first.url, untilMs, { site: 'north' });
    const lacks = await eventually(async () => {
      await fetch(`${receivers.get('victoria')}/internal/force_flush`, { method: 'POST' });
      const counts: Record<string, number> = {};
      for (const [name, url] of receivers) {
        const commands = complete.includes(name) ? [] : await gapCommands(name);
        const missing = [...stored.difference(await samplesAt(url, untilMs))];
        assert.deepEqual(
          missing.filter((sample) => !commands.some((each) => isCovered(sample, each))),
          [],
          `${what}: ${name}`,
        );
        counts[name] = missing.length;
      }
      return counts;
    });
    t.diagnostic(`${what}: of ${stored.size} samples, these are missing: ${JSON.stringify(lacks)}`);
    return lacks['strict'] ?? 0;
  }
  const windowed = ['lenient', 'victoria', 'timbala'];
  await settle('the start', windowed);

  await second.stop();
  await sleep(2 * intervalMs);
  await second.start();
  await settle('a clean stop', windowed);

  // The member stands still with an answer in its hands, until the next owner has made that scrape too.
  await new Promise<void>((resolve) => (onScrape = (member) => void (member === third.name && resolve())));
  third.pause();
  await sleep(0.6 * intervalMs);
  third.resume();
  const lackedCount = await settle('a double scrape', windowed);

  cutOff = second.name;
  await sleep(2 * intervalMs);
  await second.stop();
  cutOff = '';
  await second.start();
  assert.ok((await settle('targets that move during a backlog', windowed)) > lackedCount);
  assert.match(
    await (await fetch(`${second.url}/metrics`)).text(),
    /^timbala_forward_samples_total(?=.*"strict")(?=.*"rejected").* [1-9]/m,
  );

  await third.kill();
  await sleep(2 * intervalMs);
  await third.start();
  await settle('a crash');
  for (const name of windowed) {
    const commands = await gapCommands(name);
    assert.ok(commands.length > 0);
    for (const line of commands) await shell.run(`${line} --http-addr=${first.url}`);
    // The gap of the crash is that of another member.
    await eventually(async () => assert.deepEqual(await gapCommands(name), []));
  }
  await settle('the commands', windowed);
  await assert.rejects(shell.run(`${(await gapCommands('strict'))[0]} --http-addr=${first.url}`), /out of order/);
});
