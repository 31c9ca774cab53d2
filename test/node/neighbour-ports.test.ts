// Two nodes on one machine with adjacent gossip ports, although the first node also uses the port above.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { startTestNode } from '../fixtures/server/node.ts';
import { freePort } from '../support/ports.ts';

// The clock's timers do not keep a process alive.
const keepAlive = setInterval(() => undefined, 100);
after(() => clearInterval(keepAlive));

test('if the neighbour uses the port, the error says that each node needs two', async () => {
  const port = await freePort();
  const start = (gossipPort: number) => startTestNode(new SimDisk(), { 'gossip-bind-addr': `127.0.0.1:${gossipPort}` });
  const first = await start(port);
  try {
    for (const [neighbour, above] of [
      [port + 1, port + 2],
      [port - 1, port],
    ] as const) {
      const message = new RegExp(
        `^NETWORK_BIND_FAILED: .*uses port ${neighbour} for gossip and the next port, ${above},`,
      );
      await assert.rejects(start(neighbour), { code: 'NETWORK_BIND_FAILED', message });
    }
  } finally {
    await first.node.close();
  }
});
