// Entry module of a helper process: it makes the calls that its parent sends, and ends with its parent.
import { getHeapStatistics } from 'node:v8';
import { mib, RpcPeer } from '../../base/index.ts';
import { collectGarbage } from '../garbage.ts';
import { type BlockingCall, runBlocking } from './blocking-calls.ts';

process.title = 'timbala-helper';
// Terminals and service managers signal a whole group, but a node needs its helpers until it has stopped.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
// An orderly exit would wait for the threads that hang.
const end = (): void => void process.kill(process.pid, 'SIGKILL');
process.on('disconnect', end).on('uncaughtException', end);

/** V8 alone would let the buffers of old messages grow to several times this size. */
const garbageBytesMax = 8 * mib;
const buffersBytes = (): number => getHeapStatistics().external_memory;
let leastBytes = buffersBytes();

function run(call: BlockingCall): Promise<unknown> {
  leastBytes = Math.min(leastBytes, buffersBytes());
  if (buffersBytes() - leastBytes > garbageBytesMax) {
    collectGarbage(false);
    leastBytes = buffersBytes();
  }
  return runBlocking(call);
}

void new RpcPeer(
  { post: (message) => process.send?.(message), onMessage: (handler) => process.on('message', handler) },
  { run },
);
