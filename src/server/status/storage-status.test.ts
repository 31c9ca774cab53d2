// The storage page of a node, also while the compactor writes a part.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../base/index.ts';
import type { CompactorReport } from '../../storage/index.ts';
import { CompactorReports } from '../storage/compactor-reports.ts';
import type { StorageStatusPage } from '../../api/index.ts';
import { postWrite, startTestNode, writeBody } from '../../../test/fixtures/server/node.ts';

test('the page shows the disk by time, the forecast and the active deletes', async () => {
  const { node, url } = await startTestNode(undefined, { retention: '30d,20GB' });
  const status = async (): Promise<StorageStatusPage> =>
    ((await (await fetch(`${url}/api/v1/status/storage`)).json()) as { data: StorageStatusPage }).data;
  const post = async (path: string): Promise<void> =>
    assert.equal((await fetch(url + path, { method: 'POST' })).status, 204, path);
  try {
    await node.ready;
    const empty = await status();
    assert.deepEqual(empty.windows, []);
    assert.deepEqual(empty.forecast, { outcome: 'unknown', historyMs: 0 });
    assert.equal(empty.instance, 'test:1');
    assert.equal(empty.work, null);

    const nowMs = Date.now();
    // One sample per minute for three days.
    const timestampsMs = Array.from({ length: 3 * 1_440 }, (_, index) => nowMs - 3 * dayMs + (index + 1) * 60_000);
    const values = Float64Array.from(timestampsMs, (_, index) => index);
    const labels = ['__name__', 'stored', 'job', 'a'];
    assert.equal((await postWrite(url, writeBody([{ labels, timestampsMs, values }]))).status, 204);
    await post('/internal/flush');
    const full = await status();
    const samplesCount = full.windows.reduce((sum, window) => sum + window.samplesCount, 0);
    assert.ok(samplesCount >= timestampsMs.length && samplesCount === full.parts.samplesCount);
    assert.equal(
      full.windows.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      full.parts.sizeBytes,
    );
    assert.equal(full.retention.timeMs, 30 * dayMs);
    assert.equal(full.forecast.outcome, 'lasts');
    assert.ok('growth' in full.forecast && full.forecast.growth.bytes > 0);

    const beforeMs = nowMs - dayMs;
    const range = new URLSearchParams({ 'match[]': 'stored{job=~"a|b"}', end: String(beforeMs / 1000) });
    await post(`/api/v1/admin/tsdb/delete_series?${range}`);
    const { deletes, deletesCount } = await status();
    assert.equal(deletesCount, 1);
    assert.deepEqual(deletes[0]?.selectors, ['stored{job=~"a|b"}']);
    assert.ok(Math.abs((deletes[0]?.endMs ?? 0) - beforeMs) < 2 && (deletes[0]?.partsCount ?? 0) > 0);
  } finally {
    await node.close();
  }
});

test('while a part is written, the page answers at once with the last report of the compactor', async () => {
  const report = (samplesDoneCount: number): CompactorReport =>
    ({ work: { kind: 'merge', samplesDoneCount, fromMs: 0, toMs: hourMs } }) as unknown as CompactorReport;
  // Calls to the compactor never return.
  const reports = new CompactorReports(() => new Promise(() => {}));
  const asked = reports.latest();
  reports.take(report(1));
  assert.equal((await asked).work?.samplesDoneCount, 1, 'asked before it began');
  reports.take(report(2));
  assert.equal((await reports.latest()).work?.samplesDoneCount, 2);
});
