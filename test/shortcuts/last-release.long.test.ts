// The last release computes one series at a time, with code of its own. This one must give the same bytes and count the same samples, from
// the head, from the disk and from both.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { blockQueries, type OddSeries, oddSeries } from '../fixtures/odd-series.ts';
import { postWrite, writeBody } from '../fixtures/server/node.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { testRandom } from '../support/seeds.ts';
import { timbalaLaunch } from '../support/servers.ts';

const startMs = (Math.floor(Date.now() / hourMs) - 6) * hourMs;
const stepsMs = [0, 7 * secondMs, 2 * minuteMs];

async function write({ url }: ServerProcess, all: readonly OddSeries[], fromMs: number, toMs: number): Promise<void> {
  const series = all.flatMap(({ labels, timestampsMs, values }) => {
    const [first, end] = [fromMs, toMs].map((limitMs) => timestampsMs.filter((timeMs) => timeMs < limitMs).length);
    const samples = { timestampsMs: timestampsMs.subarray(first, end), values: values.subarray(first, end) };
    return first === end ? [] : [{ labels: Object.entries(labels).flat(), ...samples }];
  });
  assert.equal((await postWrite(url, writeBody(series))).status, 204);
}

async function answerOf({ url }: ServerProcess, query: string, endMs: number, stepMs: number): Promise<string> {
  // An instant query reads fewer samples from the head than from the disk, and a node may flush at any time.
  const parameters =
    stepMs === 0
      ? { time: `${endMs / secondMs}` }
      : { start: `${startMs / secondMs}`, end: `${endMs / secondMs}`, step: `${stepMs / secondMs}`, stats: 'true' };
  const body = new URLSearchParams({ query, ...parameters });
  const response = await fetch(`${url}/api/v1/${stepMs === 0 ? 'query' : 'query_range'}`, { method: 'POST', body });
  const text = await response.text();
  assert.match(text, /"result":\[\{/, query);
  return text.replace(/"timings":\{[^}]*\}/, '');
}

test('selectors, rates and sums have the bytes of the last release', async (t) => {
  const random = testRandom();
  const counts = Array.from({ length: 300 }, (_, index) => (index % 100 === 50 ? 2000 : random.below(400)));
  const series = oddSeries(random, { startMs, unitMs: 2 * secondMs, counts }).map(({ timestampsMs, ...rest }) => ({
    ...rest,
    timestampsMs: timestampsMs.map((timeMs) => timeMs + (rest.labels.group === '0' ? 0 : (timeMs / 2000) % 997)),
  }));
  const directory = temporaryDirectory('last-release-answers');
  const servers: ServerProcess[] = [];
  t.after(async () => {
    await Promise.all(servers.map((server) => server.kill()));
    removeDirectory(directory);
  });
  for (const [index, checkout] of [undefined, release(lastReleaseVersion)].entries())
    servers.push(await ServerProcess.start(await timbalaLaunch({ directory: `${directory}/${index}` }, checkout)));

  const compare = async (stage: string, endMs: number): Promise<void> => {
    for (const query of [...blockQueries('1m'), ...blockQueries('10m'), 'rate(x_total[5m:20s])']) {
      for (const stepMs of stepsMs) {
        const [own, expected] = await Promise.all(servers.map((server) => answerOf(server, query, endMs, stepMs)));
        assert.equal(own, expected, `${stage}: ${query} at steps of ${stepMs} ms`);
      }
    }
  };
  const middleMs = startMs + 20 * minuteMs;
  for (const server of servers) await write(server, series, -Infinity, middleMs);
  await compare('head', middleMs);
  for (const { url } of servers) assert.ok((await fetch(`${url}/internal/flush`, { method: 'POST' })).ok);
  await compare('disk', middleMs - minuteMs);
  for (const server of servers) await write(server, series, middleMs, startMs + 2 * hourMs);
  await compare('disk and head', middleMs + 5 * minuteMs);
});
