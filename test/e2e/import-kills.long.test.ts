// Kills `timbala import`, or a member, at seeded moments of an import of blocks. The same command must then finish the job.
// So must a command that has no temporary directory.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, hourMs, minuteMs, present, SeededRandom, sumOf, timeText } from '../../src/base/index.ts';
import { connectRunning } from '../../src/client/index.ts';
import { NodeDisk, SystemClock, SystemRandom } from '../../src/node/index.ts';
import { floatChunk, putBlock } from '../fixtures/import/sources.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { programOf, repositoryRoot } from '../support/servers.ts';

const windowMs = 32 * dayMs;
const windowsCount = 8;
const seriesCount = 200;
const samplesPerSeries = 96;
const samplesPerWindow = seriesCount * samplesPerSeries;

const directory = temporaryDirectory('import-kills');
const cluster = await LocalCluster.start({ directory, nodesCount: 4, extraArguments: ['--retention=20y'] });
const { url } = present(cluster.nodes[0], 'a node');
after(async () => {
  await cluster.kill();
  removeDirectory(directory);
});

/** Each seed has a year of its own. Returns the starts of its windows. */
function writeBlocks(path: string, seed: number): number[] {
  mkdirSync(path);
  const firstMs = (Math.floor(Date.now() / windowMs) - 12 * seed - 4) * windowMs;
  return Array.from({ length: windowsCount }, (_, window) => {
    const startMs = firstMs + window * windowMs;
    const samples = Array.from({ length: samplesPerSeries }, (_, i) => [startMs + 8 * i * hourMs, i] as const);
    const ids = Array.from({ length: seriesCount }, (_, id) => `${id}`);
    const series = ids.map((id) => [{ __name__: 'load', id }, floatChunk(samples)] as const);
    putBlock(new NodeDisk(path), {
      startMs,
      endMs: startMs + windowMs,
      series,
      meta: { thanos: { labels: { site: 'eu' } } },
    });
    return startMs;
  });
}

function startImport(path: string, env = process.env) {
  const [node, script] = programOf(repositoryRoot);
  const child = spawn(node, [script, 'import', path, `--http-addr=${url}`], { stdio: ['ignore', 'pipe', 'pipe'], env });
  const run = { child, told: '', ended: once(child, 'close') };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text: Buffer) => (run.told += text.toString()));
  return run;
}

/** The start of the window of each piece that a member has stored. */
const storedPieces = (): number[] =>
  cluster.running
    .flatMap((node) => readFileSync(node.process.logFile, 'utf8').split('\n'))
    .filter((line) => line.includes('"day-restored"'))
    .map((line) => (JSON.parse(line) as { fromMs: number }).fromMs);
const countOf = (starts: readonly number[], startMs: number): number =>
  sumOf(starts, (each) => Number(each === startMs));

async function settle(): Promise<void> {
  for (const node of cluster.nodes) assert.ok((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).ok);
  assert.ok(await cluster.until(minuteMs, (statuses) => statuses.every(({ marks }) => marks.dueCount === 0)));
}

for (const [seed, victim] of [
  [1, 'the command'],
  [2, 'the command'],
  [3, 'a member'],
] as const) {
  test(`an import goes on after a kill of ${victim}, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const path = join(directory, `blocks-${seed}`);
    const windows = writeBlocks(path, seed);
    const first = startImport(path);
    const finishedCount = (): number => first.told.match(/^block /gm)?.length ?? 0;
    for (const dueCount = 1 + random.below(2); finishedCount() < dueCount; await sleep(5))
      assert.equal(first.child.exitCode, null, first.told);
    await sleep(random.below(100));
    const finished = windows.slice(0, finishedCount());
    assert.ok(finished.length < windowsCount, 'the kill is in time');
    const member = present(cluster.nodes[1 + random.below(3)], 'a member');
    if (victim === 'a member') {
      await member.kill();
      await member.spawn();
      await member.ready();
    } else first.child.kill('SIGKILL');
    await first.ended;

    const before = storedPieces();
    const second = startImport(path);
    assert.deepEqual(await second.ended, [0, null], first.told + second.told);
    for (const startMs of finished) {
      assert.ok(
        second.told.includes(`${timeText(startMs)} to ${timeText(startMs + windowMs)} is stored already`),
        second.told,
      );
      assert.equal(countOf(storedPieces(), startMs), countOf(before, startMs));
    }
    await settle();
    const store = connectRunning(url, new SystemClock(), new SystemRandom());
    for (const startMs of windows) {
      const held = await store.totalOnOwners({ startMs, endMs: startMs + windowMs });
      assert.deepEqual([held?.copiesCount, held?.total.samplesCount], [3, 3 * samplesPerWindow], timeText(startMs));
      const query = 'sum(count_over_time(load[32d]))';
      const { data } = await new PrometheusApi(url).query({ query, timeMs: startMs + windowMs - 1 });
      assert.partialDeepStrictEqual(data?.result[0], { value: [`${samplesPerWindow}`] });
    }
  });
}

test('without a writable TMPDIR, blocks go by remote write, and the command says why', async () => {
  const path = join(directory, 'without-scratch');
  writeBlocks(path, 12);
  const run = startImport(path, { ...process.env, TMPDIR: join(directory, 'missing') });
  assert.deepEqual(await run.ended, [0, null], run.told);
  assert.match(run.told, /by remote write.*missing.*set TMPDIR.*Imported: 153,600 samples in 8 blocks/s);
});
