// X1 to X5: what access by label, JWTs and the query log cost. The same node or cluster answers both sides of each ratio, in turns.
import { createHash } from 'node:crypto';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hourMs, minuteMs, present } from '../src/base/index.ts';
import { NodeHashes, NodeHttpClient, SystemClock, SystemRandom } from '../src/node/index.ts';
import type { HttpRequest } from '../src/ports/index.ts';
import { Gate } from '../src/access/index.ts';
import { parseWebConfig } from '../src/access/web-config.ts';
import { InlineWorkers } from '../src/server/inline-workers.ts';
import type { ThreadPorts } from '../src/server/common/role.ts';
import { oneSample, postWrite, TestLog, writeBody } from '../test/fixtures/server/node.ts';
import { type Ending, withEnding } from '../test/scrape/support.ts';
import { TestProvider } from '../test/sign-on/provider.ts';
import { LocalCluster, readBytesSent } from '../test/support/local-cluster.ts';
import type { ServerProcess } from '../test/support/processes.ts';
import { startTimbala } from '../test/support/servers.ts';
import { cpuMeter } from '../test/support/usage.ts';
import { Containers, containersMetric } from './load/containers.ts';
import { send } from './load/sender.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, loadEndMs, Measurements, rotated, scaled } from './run.ts';

/** The first is the restricted user, or the user with a JWT. */
export const accessColumns = ['timbala', 'unrestricted'];

/**
 * `typed`: what the unrestricted user puts into the query. The selectors of X2 overlap, and cover three quarters of the series. X4 has a
 * twentieth of them, and its second selector matches none.
 */
const cases = {
  'X1 one selector': { series: ['{namespace=~"team-1.*"}'], typed: 'namespace=~"team-1.*"' },
  'X2 two selectors': { series: ['{namespace=~"team-1.*"}', '{node=~".*[0-4]"}'], typed: '' },
  'X4 a small team with two selectors': {
    series: ['{namespace="team-1"}', '{job="node"}'],
    typed: 'namespace="team-1"',
  },
};
const shapes = {
  'a panel': { path: 'query_range', turnsCount: 8 },
  'an instant query': { path: 'query', turnsCount: 24 },
};

const sha256Of = (secret: string): string => createHash('sha256').update(secret).digest('hex');
const headersOf = (user: string) => ({ authorization: `Bearer ${sha256Of(user)}` });
const tokenOf = (name: string, series?: readonly string[]) => ({
  name,
  sha256: sha256Of(sha256Of(name)),
  roles: ['read'],
  series,
});

/** It is filled before it asks for a log-in. */
async function filledSite(t: Ending, options: BenchOptions, nodesCount: number): Promise<ServerProcess[]> {
  const directory = join(options.workDirectory, `access-${nodesCount}`);
  const file = join(directory, 'web.yml');
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, '');
  const settings = { directory, extraArguments: [`--web-config-file=${file}`, '--memory=8GiB'] };
  const cluster = nodesCount > 1 ? await LocalCluster.start({ ...settings, nodesCount }) : undefined;
  const servers = cluster?.nodes.map(({ process }) => process) ?? [await startTimbala(settings)];
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  const timesMs = Array.from({ length: 65 }, (_, index) => loadEndMs - (65 - index) * minuteMs);
  await send(
    servers.map(({ url }) => url),
    [...new Containers(scaled(20_000, options.scale)).bodies(timesMs, 250)],
  );
  await cluster?.until(5 * minuteMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0));
  const tokens = [tokenOf('anybody'), ...Object.entries(cases).map(([name, { series }]) => tokenOf(name, series))];
  writeFileSync(file, JSON.stringify({ timbala: { tokens } }));
  for (const { url } of servers) await fetch(`${url}/-/reload`, { method: 'POST' });
  await Promise.all(servers.map((server) => server.quiet(minuteMs)));
  return servers;
}

async function measureQueries(
  servers: readonly ServerProcess[],
  site: string,
  rounds: number,
  into: Measurements,
): Promise<void> {
  for (const [name, { typed }] of Object.entries(cases)) {
    for (const [shape, { path, turnsCount }] of Object.entries(shapes)) {
      progress(`${name}, ${site}, ${shape}`);
      const ask = async (column: string): Promise<void> => {
        const [user, matchers] = column === 'timbala' ? [name, ''] : ['anybody', typed];
        const start = `${(loadEndMs - hourMs) / 1000}`;
        const end = `${(loadEndMs - minuteMs) / 1000}`;
        const form = new URLSearchParams({
          query: `sum by (namespace) (rate(${containersMetric}{${matchers}}[5m]))`,
          start,
          end,
          time: end,
          step: '60',
        });
        const text = await (
          await fetch(`${servers[0]?.url}/api/v1/${path}?${form}`, { headers: headersOf(user) })
        ).text();
        if (!text.includes('team-1') || text.includes('warnings')) throw new Error(`${name}: ${text.slice(0, 300)}`);
      };
      // The first round only compiles the code.
      for (let round = 0; round <= rounds; round++) {
        const spentMs = new Map<string, number>();
        for (let turn = 0; turn < turnsCount; turn++) {
          for (const column of rotated(accessColumns, turn)) {
            const meters = servers.map(({ pid }) => cpuMeter(pid));
            await ask(column);
            spentMs.set(
              column,
              meters.reduce((sum, usedMs) => sum + usedMs(), spentMs.get(column) ?? 0),
            );
          }
        }
        for (const [column, totalMs] of round > 0 ? spentMs : []) {
          into.add(`${name}, ${site}, ${shape}: CPU time`, 'ms', column, totalMs / turnsCount);
          if (servers.length === 1) continue;
          const earlier = await readBytesSent(servers, headersOf('anybody'));
          await ask(column);
          into.add(
            `${name}, ${site}, ${shape}: bytes between members`,
            'kB',
            column,
            ((await readBytesSent(servers, headersOf('anybody'))) - earlier) / 1e3,
          );
        }
      }
    }
  }
}

/** The gate alone, with the most grants that a file may have. */
async function measureTokens(t: Ending, rounds: number, into: Measurements): Promise<void> {
  const provider = await TestProvider.start();
  t.after(() => provider.stop());
  const others = Array.from({ length: 999 }, (_, index) => ({ claims: { groups: `team-${index}` }, roles: ['read'] }));
  const oidc = provider.settings({ grants: [...others, { claims: { client_id: 'sender' }, roles: ['write'] }] });
  const clock = new SystemClock();
  const hashes = new NodeHashes();
  const random = new SystemRandom();
  const client = new NodeHttpClient();
  const ports = { clock, hashes, random, client, log: new TestLog(), workers: new InlineWorkers({} as ThreadPorts) };
  const gate = new Gate(parseWebConfig(JSON.stringify({ timbala: { oidc } }), 'web.yml', String), ports, []);
  t.after(() => gate.close());
  for (let round = 0; round <= rounds; round++) {
    const requests: HttpRequest[] = [];
    while (requests.length < 300) {
      const authorization = `Bearer ${await provider.senderToken()}`;
      requests.push({
        header: (name: string) => (name === 'authorization' ? authorization : undefined),
      } as HttpRequest);
    }
    for (const what of ['a new JWT', 'a cached JWT']) {
      const startMs = performance.now();
      for (const request of requests) present((await gate.admit(request, 'write')).who, 'the user of a token');
      if (round > 0) into.add(`X3 ${what}`, 'µs', 'timbala', (1000 * (performance.now() - startMs)) / requests.length);
    }
  }
}

/** One node answers with and without the log, in turns. The column `unrestricted` is without it. */
async function measureQueryLog(
  t: Ending,
  { workDirectory, rounds, scale }: BenchOptions,
  into: Measurements,
): Promise<void> {
  const directory = join(workDirectory, 'query-log');
  const node = await startTimbala({ directory, config: 'global: {}' });
  t.after(() => node.kill());
  await postWrite(node.url, writeBody([oneSample({ __name__: 'one_series' }, loadEndMs, 1)]));
  const url = `${node.url}/api/v1/query?query=one_series&time=${loadEndMs / 1000}`;
  const turnsCount = 6;
  const queriesCount = scaled(1000, scale);
  // The first round only compiles the code.
  for (let round = 0; round <= rounds; round++) {
    const spentMs = new Map<string, number>();
    for (let turn = 0; turn < turnsCount; turn++) {
      for (const column of rotated(accessColumns, turn)) {
        writeFileSync(
          join(directory, 'prometheus.yml'),
          `global: {${column === 'timbala' ? 'query_log_file: queries.log' : ''}}`,
        );
        await fetch(`${node.url}/-/reload`, { method: 'POST' });
        const usedMs = cpuMeter(node.pid);
        for (let i = 0; i < queriesCount; i++)
          if (!(await (await fetch(url)).text()).includes('one_series')) throw new Error('the series is missing');
        spentMs.set(column, (spentMs.get(column) ?? 0) + usedMs());
      }
    }
    for (const [column, totalMs] of round > 0 ? spentMs : [])
      into.add(
        'X5 a query of one series with the query log: CPU time',
        'µs',
        column,
        (1000 * totalMs) / turnsCount / queriesCount,
      );
  }
  if (statSync(join(directory, 'queries.log')).size === 0) throw new Error('the query log is empty');
}

export async function benchAccess(options: BenchOptions, names: RegExp): Promise<Row[]> {
  const into = new Measurements();
  for (const [site, nodesCount] of Object.entries({ 'one node': 1, 'eight members': 8 }))
    if (names.test(site))
      await withEnding(async (t) =>
        measureQueries(await filledSite(t, options, nodesCount), site, options.rounds, into),
      );
  if (names.test('tokens')) await withEnding((t) => measureTokens(t, options.rounds, into));
  if (names.test('query log')) await withEnding((t) => measureQueryLog(t, options, into));
  return into.rows();
}
