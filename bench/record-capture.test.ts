import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeWriteRequest, wrapSnappy } from '../src/wire/index.ts';
import { decodeCapture, samplesOf } from '../test/support/capture.ts';
import { removeDirectory, temporaryDirectory } from '../test/support/processes.ts';

const staleMarkerBits = 0x7ff0000000000002n;

function bodyOf(timeMs: number, bits: bigint): Uint8Array<ArrayBuffer> {
  const values = new Float64Array(BigUint64Array.of(bits).buffer);
  return wrapSnappy(encodeWriteRequest([{ labels: ['__name__', 'up', 'job', 'ä'], timestampsMs: [timeMs], values }]));
}

test('a capture has the accepted samples bit for bit, and is never overwritten', async (t) => {
  const directory = temporaryDirectory('capture');
  t.after(() => removeDirectory(directory));
  const file = join(directory, 'capture');
  const words = [join(import.meta.dirname, 'record-capture.ts'), file];
  const recorder = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => recorder.kill('SIGKILL'));
  const [url = ''] = /http\S+/.exec(String(await once(recorder.stdout, 'data'))) ?? [];
  const send = async (body: Uint8Array<ArrayBuffer> | string, headers = {}): Promise<number> =>
    (await fetch(url, { method: 'POST', body, headers })).status;

  assert.equal(await send(bodyOf(1000, 0n)), 204);
  assert.equal(await send('up 1'), 400);
  assert.equal(
    await send(bodyOf(1, 0n), { 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' }),
    400,
  );
  assert.equal(await send(wrapSnappy(encodeWriteRequest([]))), 204);
  assert.equal(await send(bodyOf(2000, staleMarkerBits)), 204);
  recorder.kill('SIGINT');
  const [summary, status] = await Promise.all([once(recorder.stdout, 'data'), once(recorder, 'exit')]);
  assert.deepEqual([String(summary), status], [`${file} has 2 samples.\n`, [0, null]]);
  assert.match(spawnSync(process.execPath, words, { encoding: 'utf8' }).stderr, /already exists/);

  const found = decodeCapture(readFileSync(file)).map((body) =>
    samplesOf(body).map(({ labels, timeMs, bits }) => [labels.get('job'), timeMs, bits]),
  );
  assert.deepEqual(found, [[['ä', 1000, 0n]], [['ä', 2000, staleMarkerBits]]]);
});
