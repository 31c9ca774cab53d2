// Scripted scenarios that judge what a wide cluster spends. Each gets a cluster at rest, and returns its counts with their limits.
import { minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import type { WideCluster } from './wide-cluster.ts';

export interface Figure {
  readonly what: string;
  readonly value: number;
  readonly min?: number;
  readonly max?: number;
}

export type CostScenario = (wide: WideCluster) => Promise<Figure[]>;

/** So many series that a write reaches every member. */
const writeSeries = 500;
/** So few series that a member's share of a read is one frame. */
const readSeries = 40;

async function repeat(count: number, step: (index: number) => Promise<unknown>): Promise<void> {
  for (let index = 0; index < count; index++) await step(index);
}

/** Reads until the first member has made its plans, and trusts the marks that it remembers. */
async function warmUp(wide: WideCluster): Promise<void> {
  await repeat(3, async () => {
    await wide.pass(2 * secondMs);
    await wide.read(0);
  });
}

const atRest: CostScenario = async (wide) => {
  const othersCount = wide.membersCount - 1;
  const idle = await wide.spentOn(() => wide.pass(10 * secondMs));
  wide.write(0, readSeries);
  await warmUp(wide);
  const read = await wide.spentOn(() => wide.read(0));
  const write = await wide.spentOn(() => {
    wide.write(0, writeSeries);
    return wide.pass(secondMs);
  });
  return [
    { what: 'requests of an idle member per second', value: idle.otherRequests / 10 / wide.membersCount, max: 3 },
    { what: 'requests per write', value: write.writeRequests, max: othersCount },
    // A long read asks apart for what the coordinator has too, and for the rest.
    { what: 'requests per read', value: read.readRequests, max: 2 * othersCount },
    { what: 'partitions planned per read', value: read.planned, max: 0 },
  ];
};

/** Ten writes, while the last members do nothing. */
async function writeDuringStall(wide: WideCluster, stalledCount: number, stallMs: number): Promise<Figure[]> {
  for (const processor of wide.processors.slice(-stalledCount)) processor.stall(stallMs);
  const { writes, writeRequests, failedWrites } = await wide.spentOn(() => {
    for (let index = 0; index < 10; index++) wide.write(0, writeSeries);
    return wide.pass(11 * secondMs);
  });
  return [
    { what: 'requests per write', value: writeRequests / writes, max: 2 * (wide.membersCount - 1) },
    { what: 'failed writes', value: failedWrites, max: 0 },
  ];
}

const hintsForHours: CostScenario = async (wide) => {
  const spent = await wide.spentOn(() =>
    repeat(3, async () => {
      await repeat(4, async () => {
        for (const processor of wide.processors.slice(-2)) processor.stall(3 * secondMs);
        wide.write(0, writeSeries);
        await wide.pass(15 * minuteMs);
      });
      for (const { process } of wide.processors) process.store.flush();
      await wide.pass(20 * secondMs);
    }),
  );
  return [
    { what: 'hints', value: spent.hints, min: 1 },
    { what: 'flushes caused', value: spent.flushes, max: 0 },
    { what: 'members that keep hints after an ordinary flush', value: wide.cluster.keepingForeign().length, max: 0 },
  ];
};

const lateSamples: CostScenario = async (wide) => {
  const readsCount = 10;
  // Repair leaves a window alone for some minutes after its end, so only the writes change its marks.
  await wide.pass(windowMs - (wide.cluster.nowMs % windowMs) + 5 * secondMs);
  const step = async (seriesCount: number): Promise<void> => {
    wide.write(1, seriesCount, minuteMs);
    await wide.pass(200);
    await wide.read(0);
  };
  await step(3000);
  const spent = await wide.spentOn(() => repeat(readsCount, () => step(1)));
  const unchanged = await wide.spentOn(() => wide.read(0));
  return [
    { what: 'partitions planned per read', value: spent.planned / readsCount, min: 1, max: 1 },
    { what: 'bytes of changed marks per read', value: spent.marksBytes / readsCount - unchanged.marksBytes, max: 100 },
  ];
};

const equalShares: CostScenario = async (wide) => {
  wide.write(0, wide.cluster.size.seriesCount);
  await wide.pass(secondMs);
  await repeat(wide.membersCount, (at) => wide.read(at));
  const served = wide.processors.map(({ servedBytes }) => servedBytes);
  // Chance gives each of 30 members up to an eighth more or less than the mean of these few partitions.
  return [{ what: 'largest share by the smallest', value: Math.max(...served) / Math.min(...served), max: 1.3 }];
};

const slowMember: CostScenario = async (wide) => {
  wide.write(0, readSeries);
  await warmUp(wide);
  const usualMs = await wide.read(0);
  for (const processor of wide.processors.slice(-1)) processor.slowness = 1000;
  await warmUp(wide);
  const timesMs: number[] = [];
  await repeat(100, async () => {
    await wide.pass(250);
    timesMs.push(await wide.read(0));
  });
  const meanMs = timesMs.reduce((sum, each) => sum + each) / timesMs.length;
  return [{ what: 'time of a read by the usual one', value: meanMs / usualMs, max: 3 }];
};

/** Senders do not wait for each other, so only spare capacity ends the queues that a stall leaves behind. */
const stallUnderLoad: CostScenario = async (wide) => {
  const load = (durationMs: number) => () =>
    repeat(durationMs / 50, (index) => {
      wide.write(index, 100);
      return wide.pass(50);
    });
  // The writes then take about half of the capacity.
  for (const processor of wide.processors) processor.slowness = 30;
  const before = await wide.spentOn(load(2 * secondMs));
  for (const processor of wide.processors) processor.stall(3500);
  const during = await wide.spentOn(load(20 * secondMs));
  const after = await wide.spentOn(load(2 * secondMs));
  for (const processor of wide.processors) processor.slowness = 1;
  return [
    { what: 'hints before the stall', value: before.hints, max: 0 },
    { what: 'requests per write', value: during.writeRequests / during.writes, max: 1.5 * (wide.membersCount - 1) },
    { what: 'failed writes', value: during.failedWrites + after.failedWrites, max: 0 },
    { what: 'hints after 20 s', value: after.hints, max: 0 },
  ];
};

export const costScenarios: Readonly<Record<string, CostScenario>> = {
  'at rest': atRest,
  'all others stall for 3.5 s': (wide) => writeDuringStall(wide, wide.membersCount - 1, 3500),
  'two owners hang': (wide) => writeDuringStall(wide, 2, 12 * secondMs),
  'a stall under load': stallUnderLoad,
  'pauses for three hours': hintsForHours,
  'a late sample before each read': lateSamples,
  'reads at every member': equalShares,
  'one slow member': slowMember,
};
