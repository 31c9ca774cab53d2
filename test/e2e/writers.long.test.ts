// The threads in which a real node writes its parts, by the number of its processors.
import assert from 'node:assert/strict';
import { getPriority } from 'node:os';
import { test } from 'node:test';
import { oneSample } from '../fixtures/server/node.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startTimbala } from '../support/servers.ts';
import { threadsOf } from '../support/usage.ts';
import { daysAgoMs, post, write } from '../backups/support.ts';

const skip = process.platform !== 'linux' && 'only Linux has a priority for each thread';
const timesMs = [daysAgoMs(3), daysAgoMs(3) + 1];

/** After two flushes and a merge: how much lower the priority of each writer is than the node's. */
async function writersWith(processorsCount: number): Promise<number[]> {
  const directory = temporaryDirectory('writers');
  const node = await startTimbala({ directory, extraArguments: [`--processors=${processorsCount}`, '--memory=4GiB'] });
  try {
    for (const timeMs of timesMs) {
      await write(node.url, oneSample({ __name__: 'meter' }, timeMs, 1));
      await post(node.url, '/internal/flush');
    }
    await post(node.url, '/internal/compact');
    const writers = [...threadsOf(node.pid)].filter(([, { name }]) => name === 'writer');
    const priorities = writers.map(([id]) => getPriority(Number(id)) - getPriority(node.pid));
    const [found] = await new PrometheusApi(node.url).raw('meter[1m]', daysAgoMs(3) + 1);
    assert.equal(found?.values.length, timesMs.length);
    assert.deepEqual(await node.stop(), { code: 0, signal: null });
    return priorities.sort((a, b) => a - b);
  } finally {
    await node.kill();
    removeDirectory(directory);
  }
}

test('a node with two processors starts no writer', { skip }, async () => {
  assert.deepEqual(await writersWith(2), []);
});

test('a node with six flushes at its own priority, and merges at a lower one', { skip }, async () => {
  assert.deepEqual(await writersWith(6), [0, Math.min(10, 19 - getPriority())]);
});
