// The documented command imports the blocks of a Thanos from a real S3 server.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { hourMs } from '../../src/base/index.ts';
import { objectPageBytes } from '../../src/import/object-window.ts';
import { floatChunk, putBlock, type TestSample, upload } from '../fixtures/import/sources.ts';
import { openObjectStore } from '../../src/node/index.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startS3Server, withoutS3 } from '../support/s3-server.ts';
import { startTimbala } from '../support/servers.ts';

const startMs = Date.UTC(2024, 0, 1);
const seriesCount = 1300;
const samplesCount = 1000;

test('blocks in a bucket are imported, and wrong keys are named', { skip: withoutS3 }, async (t) => {
  const shell = new Shell();
  const [s3, node] = await Promise.all([startS3Server(), startTimbala({ directory: join(shell.directory, 'node') })]);
  t.after(async () => {
    await Promise.all([s3.stop(), node.kill()]);
    await shell.close();
  });
  const disk = new SimDisk();
  const samples = Array.from({ length: samplesCount }, (_, i): TestSample => [startMs + 1000 * i, Math.sin(i)]);
  const chunk = floatChunk(samples);
  assert.ok(seriesCount * chunk.data.length > objectPageBytes, 'the chunks need several requests');
  const series = Array.from(
    { length: seriesCount },
    (_, i) => [{ __name__: 'load', id: String(1000 + i) }, chunk] as const,
  );
  for (const [cluster, some] of Object.entries({ large: series, small: series.slice(0, 1) })) {
    putBlock(disk, { startMs, endMs: startMs + hourMs, series: some, meta: { thanos: { labels: { cluster } } } });
  }
  Object.assign(process.env, s3.environment);
  await upload(disk, await openObjectStore({ url: `s3://${s3.bucket}/eu`, endpoint: s3.endpoint }, 'write'));

  const line = command('timbala import s3://');
  const here = { '//thanos/': `//${s3.bucket}/`, 'https://s3.example': s3.endpoint, 'node-1:9080': node.url };
  const output = await shell.run(line, here);
  assert.match(output, /Imported: 1,301,000 samples in 2 blocks/);
  const stored = await new PrometheusApi(node.url).raw('load{id=~"1000|2299"}[2h]', startMs + hourMs);
  assert.deepEqual(stored.map(({ metric }) => metric['cluster']).toSorted(), ['large', 'large', 'small']);
  const expected = samples.map(([, value]) => value);
  for (const { values } of stored)
    assert.deepEqual(
      values.map(([, value]) => Number(value)),
      expected,
    );

  await assert.rejects(shell.run(line, here, { AWS_SECRET_ACCESS_KEY: 'wrong' }), /OBJECTS_DENIED/);
  await assert.rejects(shell.run(line, { ...here, '/eu ': '/us ' }), /IMPORT_NOTHING: s3:\S+\/us does not exist/);
});
