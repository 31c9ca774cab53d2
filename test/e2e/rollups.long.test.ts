// Real processes of two releases on one directory: old parts get rollups without being asked, and the upgrade can be taken back.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { longRangeBodies, longRangeMetric } from '../../bench/load/long-range.ts';
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import { postWrite, until } from '../fixtures/server/node.ts';
import { blockKind } from '../../src/storage/index/block-file.ts';
import { release } from '../support/last-release.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { timbalaLaunch } from '../support/servers.ts';

const borderMs = (Math.floor(Date.now() / (32 * dayMs)) - 2) * 32 * dayMs;
const load = {
  seed: 1,
  seriesCount: 10,
  startMs: borderMs - 3 * dayMs,
  endMs: borderMs + 3 * dayMs,
  intervalMs: 15 * secondMs,
};

interface Explained {
  readonly result: unknown;
  readonly explain: {
    readonly parts: readonly { readonly samplesRead: number; readonly samplesFromRollups?: number }[];
  };
}

async function ask({ url }: ServerProcess): Promise<{ readonly result: unknown; readonly sparedShare: number }> {
  const range = { start: `${load.startMs / 1000}`, end: `${load.endMs / 1000}`, step: `${(6 * hourMs) / 1000}` };
  const form = { query: `rate(${longRangeMetric}[6h15s])`, ...range, explain: 'true' };
  const { data, warnings } = await new PrometheusApi(url).call<Explained>('query_range', form);
  assert.deepEqual(warnings ?? [], []);
  const { samplesRead, samplesFromRollups = 0 } = data?.explain.parts[0] ?? assert.fail('no explanation');
  return { result: data?.result, sparedShare: samplesFromRollups / (samplesRead + samplesFromRollups) };
}

test('parts of release 0.2.0 get rollups, it still opens them, and damaged rollups change no answer', async (t) => {
  const directory = temporaryDirectory('rollups');
  let server: ServerProcess | undefined;
  const restart = async (checkout?: string): Promise<ServerProcess> => {
    await server?.stop();
    return (server = await ServerProcess.start(await timbalaLaunch({ directory }, checkout)));
  };
  t.after(async () => {
    await server?.stop();
    removeDirectory(directory);
  });
  const old = await restart(release('0.2.0'));
  for (const body of longRangeBodies(load)) assert.ok((await postWrite(old.url, body.slice())).ok);
  for (const action of ['flush', 'compact'])
    assert.ok((await fetch(`${old.url}/internal/${action}`, { method: 'POST' })).ok);
  const expected = await ask(old);

  const upgraded = await restart();
  await until(async () => (await ask(upgraded)).sparedShare > 0.98, 'both parts have rollups');
  assert.deepEqual((await ask(upgraded)).result, expected.result);
  assert.deepEqual(await ask(await restart(release('0.2.0'))), expected);

  await server?.stop();
  const parts = join(directory, 'data', 'parts');
  const hasRollups = (name: string): boolean =>
    /"rollupBytes": [1-9]/.test(readFileSync(join(parts, name, 'meta.json'), 'utf8'));
  const index = join(parts, readdirSync(parts).find(hasRollups) ?? '', 'index');
  const bytes = readFileSync(index);
  let at = 16;
  while (bytes.readUInt8(at) !== blockKind.rollups) at += 16 + 16 * Math.ceil(bytes.readUInt32LE(at + 4) / 16);
  bytes.writeUInt8(bytes.readUInt8(at + 100) ^ 1, at + 100);
  writeFileSync(index, bytes);
  const { result, sparedShare } = await ask(await restart());
  assert.deepEqual(result, expected.result);
  assert.ok(sparedShare > 0.4 && sparedShare < 0.6, `${sparedShare}`);
});
