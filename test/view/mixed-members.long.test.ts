// Real processes: members of release 0.2.0 know no replica labels but `__replica__`. They must not aggregate a pair's copies for a node
// that has --replica-labels. And they take no census, so all nodes must read the copies of pairs as samples.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs } from '../../src/base/index.ts';
import { release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { ask, untilOwnersAggregate } from './readers.ts';
import { write } from './targets.ts';

test('each member sums by its own replica labels, whatever release and options the others have', async (t) => {
  const directory = temporaryDirectory('mixed-members');
  const settings = [
    { extraArguments: ['--replica-labels=prometheus_replica'] },
    {},
    ...Array.from({ length: 3 }, () => ({ checkout: release('0.2.0') })),
  ];
  const ports = await Promise.all(settings.map(freePort));
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const nodes = await Promise.all(
    settings.map((each, i) =>
      LocalNode.prepare({
        ...each,
        label: `${i}`,
        directory: join(directory, `${i}`),
        gossipPort: ports[i] as number,
        peers,
      }),
    ),
  );
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    removeDirectory(directory);
  });
  await Promise.all(nodes.map((node) => node.spawn()));
  await Promise.all(nodes.map((node) => node.ready()));

  // One pair for each metric: of some, the node that is asked has no copy itself.
  const timeMs = Date.now() - dayMs;
  const metrics = Array.from({ length: 60 }, (_, i) => `m${i}`);
  const series = metrics.flatMap((metric) =>
    ['0', '1'].flatMap((pod) =>
      ['prometheus_replica', '__replica__'].map((label) => ({
        labels: ['__name__', label === '__replica__' ? `usual_${metric}` : metric, label, pod],
        timestampsMs: [timeMs - 1000, timeMs],
        values: Float64Array.of(7, 7),
      })),
    ),
  );
  await write(nodes[2]?.url as string, series);
  await untilOwnersAggregate(nodes[0]?.url as string, timeMs);
  for (const [i, expected] of ['14', '21', '21'].entries()) {
    for (const metric of metrics) {
      const asked = { query: `sum(${metric}) + sum(usual_${metric})`, time: timeMs / 1000 };
      const { result } = await ask<{ result: { value: [number, string] }[] }>(nodes[i]?.url as string, 'query', asked);
      assert.equal(result[0]?.value[1], expected, `${metric} at node ${i}`);
    }
  }
});
