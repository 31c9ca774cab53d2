// A storage whose flushes fail for series 1.
import { hourMs } from '../../src/base/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { body, openWorld, type Sample, type World } from '../crash/world.ts';
import { PlantedFault } from './faults.ts';
import { changingZeros, oldDayMs } from './support.ts';

const floatsOf = (series: number): Sample[] =>
  [1, 2, 3].map((hour) => ({ series, timestampMs: oldDayMs + hour * hourMs, bits: BigInt(hour) << 60n }));

export const keptSamples = floatsOf(1);
export const otherSamples = [...floatsOf(0), ...floatsOf(2), ...changingZeros(3)];

export const failingFlushes = (isVictim = (series: string) => series.includes('series="1"')): PlantedFault =>
  new PlantedFault({ input: 'flush', side: 'writer', change: 'value', isLasting: true, isVictim });

export async function withKeptSeries(beforeFlush?: (world: World) => void): Promise<World> {
  const world = await openWorld(new SimDisk());
  await world.clock.runUntil(world.storage.ingester.write(body([...keptSamples, ...otherSamples])));
  beforeFlush?.(world);
  await world.clock.runUntil(world.storage.ingester.flushNow());
  return world;
}

export async function restarted({ disk, clock }: World): Promise<World> {
  const world = await openWorld(disk.afterCrash(undefined), { clock: new SimClock(clock.nowMs()) });
  await world.clock.advance(1000);
  return world;
}
