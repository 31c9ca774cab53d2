// Entry of a writer's thread that ends in the middle of its first part, as if it had run out of memory.
import { NodeDisk, SystemClock, SystemRandom, workerStart } from '../../src/node/index.ts';
import type { StorageStart } from '../../src/server/common/role.ts';
import { serveWriter } from '../../src/storage/index.ts';
import { quietLog } from '../crash/world.ts';

const { start, channel } = workerStart();
const { dataDirectory, modules, memory } = start as StorageStart;
let seriesCount = 0;
const ports = {
  disk: new NodeDisk(dataDirectory),
  clock: new SystemClock(),
  random: new SystemRandom(),
  log: quietLog,
};
serveWriter(channel, { ...ports, modules, memory, isInterrupted: () => ++seriesCount > 3 && process.exit(1) });
