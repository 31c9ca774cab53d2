// A real Prometheus takes exported blocks of the hours that it has only in its head, and loses nothing of its own.
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { writeBlocks } from '../../src/export/tsdb/blocks.ts';
import { SampleBuffer } from '../../src/model/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { FloatChunkEncoder } from '../../src/wire/prometheus-chunks/index.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { findPrometheus, startPrometheus } from '../support/servers.ts';

/** Prometheus merges the three blocks that begin at 0:00, 2:00 and 4:00. At 6:30, its head still has the last of these. */
const dayStartMs = Date.UTC(2024, 0, 1);
const nowMs = dayStartMs + 6.5 * hourMs;

/** A sample at the end of each window, and one now. */
function exportTo(directory: string): Promise<void> {
  return writeBlocks(
    new NodeDisk(directory),
    {
      range: { startMs: dayStartMs + 4 * hourMs, endMs: nowMs },
      async *chunks({ endMs }) {
        const samples = new SampleBuffer();
        samples.timestampsMs[samples.count++] = endMs;
        const labels = [[Buffer.from('__name__'), Buffer.from('moved')] as const];
        yield { queryIndex: 0, labels, chunks: [...new FloatChunkEncoder().chunks(samples)] };
      },
      firstTime: () => assert.fail('no window is empty'),
    },
    nowMs,
  );
}

const prometheus = findPrometheus(3, false);
const skip = prometheus === undefined && 'SKIPPED, NOT PROVED: Prometheus 3 is not on the PATH';

test(
  'a Prometheus keeps its head and takes new samples, also after it could have merged the blocks',
  { skip },
  async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'timbala-blocks-'));
    const extraArguments = ['--storage.tsdb.block-reload-interval=1s'];
    const start = () => startPrometheus({ binary: prometheus?.path ?? '', directory, extraArguments });
    let server = await start();
    t.after(async () => {
      await server.kill();
      rmSync(directory, { recursive: true, force: true });
    });
    const figure = async (name: string): Promise<number> =>
      Number(
        new RegExp(`^prometheus_tsdb_${name} (.*)`, 'm').exec(await (await fetch(`${server.url}/metrics`)).text())?.[1],
      );
    const writeOwn = async (timeMs: number): Promise<void> =>
      assert.equal((await postWrite(server.url, writeBody([oneSample({ __name__: 'own' }, timeMs, 1)]))).status, 204);
    const countOf = async (name: string): Promise<unknown> => {
      const { data } = await new PrometheusApi(server.url).query({
        query: `count_over_time(${name}[1d])`,
        timeMs: nowMs,
      });
      return /"(\d+)"\]/.exec(JSON.stringify(data?.result))?.[1];
    };
    for (let timeMs = dayStartMs; timeMs < nowMs; timeMs += 30 * minuteMs) await writeOwn(timeMs);
    await until(async () => (await figure('blocks_loaded')) === 2, 'Prometheus has written its own blocks');

    await exportTo(join(directory, 'exported'));
    cpSync(join(directory, 'exported'), join(directory, 'data'), { recursive: true });
    await until(async () => (await countOf('moved')) === '2', 'Prometheus shows the exported samples');
    const triggered = await figure('compactions_triggered_total');
    await until(async () => (await figure('compactions_triggered_total')) > triggered + 1, 'it has looked for merges');
    assert.equal(await countOf('own'), '13');

    await server.kill();
    server = await start();
    await writeOwn(nowMs - minuteMs);
    assert.deepEqual([await countOf('own'), await countOf('moved')], ['14', '2']);
  },
);
