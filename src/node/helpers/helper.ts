// Entry module of a helper process: it makes the calls that its parent sends, and ends with its parent.
import { RpcPeer } from '../../base/index.ts';
import { runBlocking } from './blocking-calls.ts';

process.title = 'timbala-helper';
// Terminals and service managers signal a whole group, but a node needs its helpers until it has stopped.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
// An orderly exit would wait for the threads that hang.
const end = (): void => void process.kill(process.pid, 'SIGKILL');
process.on('disconnect', end).on('uncaughtException', end);

void new RpcPeer(
  { post: (message) => process.send?.(message), onMessage: (handler) => process.on('message', handler) },
  { run: runBlocking },
);
