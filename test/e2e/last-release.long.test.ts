// Releases on a directory that this version has written to. Those from 0.2.0 on start, and answer. Release 0.1.0 would lose histograms,
// so it must not start on a directory that has any, also if they are only in the WAL.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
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

/** All files by their path. What a start writes before it looks at the data is left out: the lock. */
function contentOf(directory: string): Map<string, string> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((entry) => join(entry.parentPath, entry.name)).filter((path) => !path.endsWith('/lock'));
  return new Map(paths.sort().map((path) => [path, readFileSync(path, 'base64')]));
}

const meetings = [
  [lastReleaseVersion, 'opens', 'floats'],
  [lastReleaseVersion, 'opens', 'histograms'],
  ['0.6.0', 'opens', 'floats'],
  ['0.6.0', 'opens', 'histograms'],
  ['0.5.0', 'opens', 'floats'],
  ['0.5.0', 'opens', 'histograms'],
  ['0.4.0', 'opens', 'floats'],
  ['0.4.0', 'opens', 'histograms'],
  ['0.3.0', 'opens', 'floats'],
  ['0.3.0', 'opens', 'histograms'],
  ['0.2.0', 'opens', 'floats'],
  ['0.2.0', 'opens', 'histograms'],
  ['0.1.0', 'opens', 'floats'],
  ['0.1.0', 'refuses', 'histograms'],
] as const;

for (const [version, outcome, kind] of meetings) {
  for (const isFlushed of [false, true]) {
    const place = isFlushed ? 'in parts' : 'in the WAL';
    test(`release ${version} ${outcome} a directory with ${kind} ${place}`, async (t) => {
      const directory = temporaryDirectory('set-back');
      t.after(() => removeDirectory(directory));
      const node = await ServerProcess.start(await timbalaLaunch({ directory }));
      const body = bodyOf(kind);
      const response = await fetch(`${node.url}/api/v1/write`, { method: 'POST', headers: writeHeaders, body });
      assert.equal(response.status, 204, await response.text());
      if (isFlushed) assert.equal((await fetch(`${node.url}/internal/flush`, { method: 'POST' })).status, 204);
      await node.stop();
      const data = join(directory, 'data');
      const before = contentOf(data);
      const launch = await timbalaLaunch({ directory }, release(version));
      if (outcome === 'opens') {
        const earlier = await ServerProcess.start(launch);
        t.after(() => earlier.kill());
        const answer = await (await fetch(`${earlier.url}/api/v1/query?query=latency`)).text();
        assert.match(answer, kind === 'floats' ? /"value":\[[\d.]+,"7"\]/ : /"histogram":\[[\d.]+,\{"count"/);
        return;
      }
      // Its log says MANIFEST_VERSION, unless the thread that waits for the one that has failed ends before it.
      await assert.rejects(ServerProcess.start(launch), /ended before it was ready/);
      assert.deepEqual(contentOf(data), before);
    });
  }
}
