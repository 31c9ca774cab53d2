// Three whole nodes, one of which has a clock that is eleven minutes slow. This node still accepts all live samples,
// and all nodes report the wrong clock.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, oneSample, postWrite, type TestNode, until, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3), [0, 0, -11 * minuteMs]);
const { names, nodes } = cluster;

after(() => cluster.close());

test('a node with a slow clock accepts live samples, and all nodes name it and its offset', async () => {
  await cluster.start();
  await cluster.ready();
  const [right, , wrong] = nodes as [TestNode, TestNode, TestNode];

  const response = await postWrite(wrong.url, writeBody([oneSample({ __name__: 'live' }, Date.now(), 7)]));
  assert.deepEqual([response.status, response.headers.get('x-timbala-skipped-samples')], [204, null]);
  const found = await (await fetch(`${right.url}/api/v1/query?query=live`)).text();
  assert.match(found, /"7"/);

  const name = names[2] ?? '';
  for (const node of nodes) {
    await until(
      () => node.log.lines.some(({ event, fields }) => event === 'clock-wrong' && fields['node'] === name),
      'log',
    );
    const { members, underWay } = await clusterStatusOf(node);
    assert.match(underWay.join(), new RegExp(`the clock of ${name} is 6[56]\\d s behind`));
    const offsetMs = members.find((member) => member.name === name)?.clockOffsetMs ?? 0;
    assert.ok(Math.abs(offsetMs + 11 * minuteMs) < 5_000, `${offsetMs}`);
    const metrics = await (await fetch(`${node.url}/metrics`)).text();
    assert.match(metrics, new RegExp(`timbala_cluster_clock_offset_seconds{node="${name}"} -6[56]\\d`));
  }
});
