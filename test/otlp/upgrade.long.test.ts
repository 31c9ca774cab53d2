// A sender without an id exports to each member in turn, while the members are upgraded from the last release, and while one goes back.
// If some members gave it an `instance` and others none, it would write two series, and their summed rate would double.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { atMs } from '../fixtures/wire/otlp-requests.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { until } from '../fixtures/server/node.ts';
import { ask, byJob, exportTo } from './support.ts';

const perSecond = 10;
const intervalMs = 10 * secondMs;

test('the summed rate of a balanced sender never doubles', async (t) => {
  const directory = temporaryDirectory('otlp-upgrade');
  const nodes: LocalNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())).then(() => removeDirectory(directory)));
  const ports = await freePorts(3);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (index: number, checkout?: string): Promise<LocalNode> => {
    const label = `${index}`;
    const options = { label, directory: join(directory, label), gossipPort: ports[index] ?? 0, peers, checkout };
    const node = (nodes[index] = await LocalNode.prepare(options));
    await node.spawn();
    await node.ready(2 * minuteMs);
    return node;
  };
  // The sender has a clock of its own, so that minutes of its exports fit between two restarts.
  const firstMs = Date.now() - 180 * minuteMs;
  let timeMs = firstMs;
  const send = async (count: number): Promise<void> => {
    const running = nodes.filter(({ isRunning }) => isRunning);
    for (let done = 0; done < count; done++) {
      timeMs += intervalMs;
      const dataPoints = [{ ...atMs(timeMs), asInt: 1e6 + (perSecond * (timeMs - firstMs)) / secondMs }];
      const metric = { name: 'requests', sum: { aggregationTemporality: 2, isMonotonic: true, dataPoints } };
      await exportTo(running[done % running.length]?.url ?? '', { 'service.name': 'shop', 'host.name': 'web-1' }, [
        metric,
      ]);
    }
  };
  const replace = async (index: number, checkout?: string): Promise<string> => {
    await nodes[index]?.stop();
    await send(6);
    const { url } = await start(index, checkout);
    await until(async () => {
      const versions = await Promise.all(nodes.map(async (node) => (await node.status())?.formats.protocol));
      return new Set(versions).size === 1 && versions[0] !== undefined;
    }, 'the members have heard of the restart');
    await send(60);
    const { result } = await ask(url, 'query', { query: 'requests_total', time: `${timeMs / secondMs}` });
    return result.map(({ metric }) => (metric['instance'] ? 'derived' : 'plain')).join();
  };

  const earlier = release(lastReleaseVersion);
  await Promise.all(ports.map((_, index) => start(index, earlier)));
  await send(60);
  const series = [await replace(0), await replace(1), await replace(2), await replace(0), await replace(1, earlier)];
  assert.deepEqual(series, ['plain', 'plain', 'derived', 'derived', 'plain']);

  const rates = `sum(rate(requests_total[2m]))[${timeMs - firstMs - 3 * minuteMs}ms:5s]`;
  const url = nodes[0]?.url ?? '';
  const [lowest = NaN, highest = NaN] = await Promise.all(
    ['min', 'max'].map(async (name) => (await byJob(url, `${name}_over_time(${rates})`, timeMs))['']),
  );
  t.diagnostic(`a rate of ${perSecond} showed as ${lowest} to ${highest}`);
  assert.ok(lowest > 0.8 * perSecond && highest < 1.2 * perSecond);
});
