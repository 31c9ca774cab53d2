// An upgrade can be taken back: the last release starts on a directory that this version has written to, and answers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '../../src/base/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { encodeHistogramMessage, encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';

const writeHeaders = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };

function bodyOf(kind: 'floats' | 'histograms'): Uint8Array<ArrayBuffer> {
  const nowMs = Date.now();
  const labels = encodeLabelFields([['__name__', 'latency']]);
  const builder = new WriteRequestBuilder();
  const [histogram] = countingHistograms(new SeededRandom(1), 1, 9);
  assert.ok(histogram);
  if (kind === 'floats') builder.addSeries(labels, [nowMs], Float64Array.of(7));
  else builder.addSeries(labels, [], new Float64Array(0), 0, 0, [encodeHistogramMessage(histogram, nowMs)]);
  return wrapSnappy(builder.take().slice());
}

for (const kind of ['floats', 'histograms'] as const) {
  for (const isFlushed of [false, true]) {
    const place = isFlushed ? 'in parts' : 'in the WAL';
    test(`the last release opens a directory with ${kind} ${place}`, async (t) => {
      const directory = temporaryDirectory('set-back');
      t.after(() => removeDirectory(directory));
      const node = await ServerProcess.start(await timbalaLaunch({ directory }));
      const body = bodyOf(kind);
      const response = await fetch(`${node.url}/api/v1/write`, { method: 'POST', headers: writeHeaders, body });
      assert.equal(response.status, 204, await response.text());
      if (isFlushed) assert.equal((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).status, 204);
      await node.stop();
      const earlier = await ServerProcess.start(await timbalaLaunch({ directory }, release(lastReleaseVersion)));
      t.after(() => earlier.kill());
      const answer = await (await fetch(`${earlier.url}/api/v1/query?query=latency`)).text();
      assert.match(answer, kind === 'floats' ? /"value":\[[\d.]+,"7"\]/ : /"histogram":\[[\d.]+,\{"count"/);
    });
  }
}
