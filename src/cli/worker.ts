// Entry module of every worker thread: starts a role with the ports of this thread. If the role fails, the thread ends
// with the error, and the thread that started it reacts to that.
import { flushCompileCache } from 'node:module';
import {
  awsDefaults,
  collectGarbage,
  collectStartGarbage,
  createChannel,
  logBugs,
  lowerThreadPriority,
  threadCpuMs,
  NodeAesGcm,
  NodeDisk,
  NodeHashes,
  NodeHttpClient,
  NodeNetwork,
  operatorFiles,
  PinoLog,
  settingChecks,
  SystemClock,
  SystemRandom,
  waitWhileZero,
  workerStart,
} from '../node/index.ts';
import type { StorageStart, ThreadPorts } from '../server/index.ts';
import { startRole } from '../server/roles.ts';

const { role, start, channel, channels, isInterrupted } = workerStart();
const ports: ThreadPorts = {
  clock: new SystemClock(),
  random: new SystemRandom(),
  log: PinoLog.open((start as StorageStart).logLevel, { worker: role }),
  network: new NodeNetwork(),
  cipher: new NodeAesGcm(),
  openDisk: (directory) => new NodeDisk(directory),
  collectGarbage,
  lowerThreadPriority,
  threadCpuMs,
  waitWhileZero,
  client: new NodeHttpClient(),
  aws: awsDefaults,
  files: operatorFiles,
  hashes: new NodeHashes(),
  checkTls: settingChecks.checkTls,
};
logBugs(ports.log, ports.clock);
const fail = (error: unknown): void => {
  // Thrown outside of any promise, so that nothing catches it and the thread ends.
  queueMicrotask(() => {
    throw error;
  });
};
await startRole(role, { start, channel, channels, ports, createChannel, fail, isInterrupted });
// Written now, because the thread may have no time for it when it ends.
flushCompileCache();
collectStartGarbage();
