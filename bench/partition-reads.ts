// Measures how long a store takes to read all samples of 64 partitions, as it does for a node that lacks them. No route of a single node
// does that, so this process opens the data directory itself.
import { dayMs } from '../src/base/index.ts';
import { SampleBuffer } from '../src/model/index.ts';
import { NodeDisk, SystemClock, SystemRandom } from '../src/node/index.ts';
import { openStorage } from '../src/storage/index.ts';
import { control, modules, quietLog } from '../test/crash/world.ts';

/** CPU time of each round, ms. No node may be running on `directory`. */
export async function partitionReadsMs(directory: string, rounds: number): Promise<number[]> {
  // The clock's timers do not keep the process alive.
  const keepAlive = setInterval(() => undefined, 1000);
  const ports = { disk: new NodeDisk(directory), clock: new SystemClock(), random: new SystemRandom(), log: quietLog };
  const storage = await openStorage({ ...ports, modules, retention: { timeMs: 36_500 * dayMs } });
  await storage.ingester.replayed;
  const session = storage.reader.openSession();
  try {
    const samples = new SampleBuffer();
    const cpuMs: number[] = [];
    // The first round is not counted: files are opened, and code is compiled.
    for (let round = 0; round <= rounds; round++) {
      const before = process.cpuUsage();
      const partitions = Uint32Array.from({ length: 64 }, (_, i) => 64 * round + i);
      for (const series of await session.selectPartitions(partitions, { startMs: 0, endMs: Date.now() }, control)) {
        series.labelBytes();
        series.read(samples);
      }
      const { user, system } = process.cpuUsage(before);
      cpuMs.push((user + system) / 1000);
    }
    return cpuMs.slice(1);
  } finally {
    session.close();
    await storage.close();
    clearInterval(keepAlive);
  }
}
