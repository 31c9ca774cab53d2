// Runs gossip in a process of its own, with a worker thread and a main thread that can be kept busy. Test-only.
import { GossipClient } from './gossip-client.ts';
import { SystemClock, ThreadWorkers } from '../../node/index.ts';
import { TestLog } from '../test-node.ts';

const [name = '', seedPort = '0'] = process.argv.slice(2);
const workers = new ThreadWorkers(new URL('../../cli/worker.ts', import.meta.url));
const host = '127.0.0.1';
const client = await GossipClient.start(
  { workers, clock: new SystemClock(), log: new TestLog() },
  {
    logLevel: 'error',
    name,
    bind: { host, port: 0 },
    advertise: { host, port: 0 },
    keys: [],
    peers: [{ host, port: Number(seedPort) }],
    metadata: { clusterId: '', stateHash: '', peerAddress: '', formats: {} },
  },
  () => undefined,
);
process.on('message', (busyMs: number) => {
  const untilMs = performance.now() + busyMs;
  while (performance.now() < untilMs);
  process.send?.('free again');
});
process.on('disconnect', () => process.exit());
process.send?.(client.address.port);
