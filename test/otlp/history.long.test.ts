// A real Prometheus and a node have received the same senders for a while, and Prometheus's history is imported. Where the node has given
// them labels that Prometheus lacks, the overlap would double every sum.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { minuteMs, present } from '../../src/base/index.ts';
import { atMs, type Json, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { findPrometheus, programOf, repositoryRoot, startPrometheus, startTimbala } from '../support/servers.ts';
import { byJob, exportTo } from './support.ts';

const prometheus = findPrometheus(3);
const skip = !prometheus && 'SKIPPED, NOT PROVED: no Prometheus 3 on PATH or in TIMBALA_TEST_PROMETHEUS';
const directory = temporaryDirectory('otlp-history');
after(() => removeDirectory(directory));
const endMs = Math.floor(Date.now() / minuteMs) * minuteMs;

/** A point with the value 1 in each of the last minutes. */
function ones(minutesCount: number, aggregationTemporality: number): Json[] {
  const dataPoints = Array.from({ length: minutesCount }, (_, i) => ({
    ...atMs(endMs - (minutesCount - 1 - i) * minuteMs),
    asInt: 1,
  }));
  return [{ name: 'jobs', sum: { aggregationTemporality, dataPoints } }];
}

function timbala(url: string, ...words: string[]): { status: number | null; text: string } {
  const [node, script] = programOf(repositoryRoot);
  const { status, stdout, stderr } = spawnSync(node, [script, ...words, `--http-addr=${url}`], { encoding: 'utf8' });
  return { status, text: stdout + stderr };
}

/** Prometheus has received 50 minutes, and the node the last 20 of them. */
async function sideBySide(t: TestContext, resource: Record<string, string>, temporality: number, config?: string) {
  const own = join(directory, t.name);
  const extraArguments = ['--web.enable-otlp-receiver', '--enable-feature=otlp-native-delta-ingestion'];
  const [theirs, ours] = await Promise.all([
    startPrometheus({ directory: join(own, 'theirs'), binary: present(prometheus, 'Prometheus').path, extraArguments }),
    startTimbala({ directory: join(own, 'ours'), ...(config && { config }) }),
  ]);
  t.after(() => Promise.all([theirs.kill(), ours.kill()]));
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: otlpJson(resource, ones(50, temporality)),
  };
  assert.ok((await fetch(`${theirs.url}/api/v1/otlp/v1/metrics`, request)).ok);
  await theirs.stop();
  await exportTo(ours.url, resource, ones(20, temporality));
  return {
    url: ours.url,
    importing: (...flags: string[]) => timbala(ours.url, 'import', join(own, 'theirs', 'data'), ...flags),
    total: async () => (await byJob(ours.url, 'sum(sum_over_time(jobs[1h]))', endMs))[''],
  };
}

const withoutId = { 'service.name': 'shop', 'host.name': 'web-1' };

for (const [name, resource, temporality, named] of [
  ['a derived instance', withoutId, 2, /derive_otlp_instance/],
  ['deltas', { 'service.name': 'shop' }, 1, /__temporality__/],
] as const) {
  test(`an overlap with ${name} is refused, and the advised end makes the total exact`, { skip }, async (t) => {
    const { importing, total } = await sideBySide(t, resource, temporality);
    const { status, text } = importing();
    assert.notEqual(status, 0, text);
    assert.match(text, named);
    assert.doesNotMatch(text, /--label/);
    assert.equal(await total(), 20);
    const ended = importing(present(/--end=[\w:.+-]+\w/.exec(text)?.[0], text));
    assert.equal(ended.status, 0, ended.text);
    assert.equal(await total(), 50);
  });
}

test("with Prometheus's labels, the whole history continues the series", { skip }, async (t) => {
  const { importing, total } = await sideBySide(t, withoutId, 2, 'timbala: {derive_otlp_instance: false}');
  const { status, text } = importing();
  assert.equal(status, 0, text);
  assert.equal(await total(), 50);
});

test('deltas keep their rate through an export and an import', async (t) => {
  const nodes = await Promise.all(
    ['first', 'second'].map((name) => startTimbala({ directory: join(directory, name) })),
  );
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const [first = '', second = ''] = nodes.map(({ url }) => url);
  await exportTo(first, withoutId, ones(20, 1));
  const file = join(directory, 'jobs.jsonl');
  for (const { status, text } of [
    timbala(first, 'export', 'jobs', '--format=jsonl', `--output=${file}`),
    timbala(second, 'import', file),
  ])
    assert.equal(status, 0, text);
  assert.deepEqual(await byJob(second, 'increase(jobs[1h])', endMs), { shop: 20 });
});
