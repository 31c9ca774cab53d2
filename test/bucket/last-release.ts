// A takeover among members of the last release, with SeaweedFS as their bucket: they prove the objects, remove the rest of the lost store,
// and that release runs on the directory of the replacement.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { SeededRandom } from '../../src/base/index.ts';
import { post, repaired, urlOf } from '../backups/support.ts';
import { bordersMs, nowMs, randomHistory } from '../long-range/history.ts';
import { bucketStatusOf } from '../support/bucket-gate.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { removeDirectory } from '../support/processes.ts';
import { answerOf, assertOnlyNeededLeft, moveAll, send, startOnBucket, takenOverCount } from './cluster.ts';

export async function runBesideLastRelease(tell: (line: string) => void): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const earlier = release(lastReleaseVersion);
  const { cluster, extraArguments } = await startOnBucket(stack, earlier);
  const url = urlOf(cluster);
  await send(url, randomHistory(new SeededRandom(2)));
  await repaired(cluster);
  await moveAll(cluster.nodes);
  const lost = cluster.nodes[2] as LocalNode;
  const lostStore = (await bucketStatusOf(lost.url))?.store ?? '';
  await lost.kill();
  removeDirectory(join(lost.directory, 'data'));
  const deleted = { 'match[]': '{job="job1"}', start: '0', end: String((bordersMs[0] as number) / 1000 - 3000) };
  await post(url, `/api/v1/admin/tsdb/delete_series?${new URLSearchParams(deleted).toString()}`);
  const everything = { text: '{job=~"job."}[50y]', timeMs: nowMs };
  const expected = await answerOf(url, everything);
  assert.ok(expected.series.length > 0 && expected.warnings.length === 0);

  const startInPlace = async (checkout: string | undefined): Promise<LocalNode> => {
    const gossipPort = Number(lost.gossipAddress.split(':')[1]);
    const peers = cluster.nodes.map((each) => each.gossipAddress);
    const { label, directory } = lost;
    const node = await LocalNode.prepare({ label, directory, gossipPort, peers, checkout, extraArguments });
    cluster.nodes[2] = node;
    await node.spawn();
    await node.ready();
    await repaired(cluster);
    return node;
  };
  const replacement = await startInPlace(undefined);
  const windowsCount = await takenOverCount(replacement);
  assert.ok(windowsCount > 0);
  await post(url, `/api/v1/admin/bucket/remove?store=${lostStore}`);
  const neededBytes = await assertOnlyNeededLeft(url, lostStore);
  assert.ok(neededBytes > 0);
  assert.deepEqual(await answerOf(replacement.url, everything), expected);

  await replacement.stop();
  removeDirectory(join(lost.directory, 'data', 'cache'));
  const setBack = await startInPlace(earlier);
  assert.deepEqual(await answerOf(setBack.url, everything), expected);
  assert.ok(
    ((await bucketStatusOf(setBack.url))?.requests.readBytes ?? 0) > neededBytes / 2,
    'it has read its own copy',
  );
  tell(
    `beside ${lastReleaseVersion}: ${windowsCount} windows were taken over, outlasted its bucket remove, and that release reads them`,
  );
}
