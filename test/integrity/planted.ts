// Plants faults of faults.ts, once and for good, in the flushes, merges and backups of whole nodes, and in fills. No acknowledged sample is
// lost, no wrong one is answered or reaches another member, and writes go on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hasCode, hourMs, SeededRandom } from '../../src/base/index.ts';
import { histogramScraper } from '../fixtures/model/histograms.ts';
import { BucketSite, windowsMs } from '../bucket/site.ts';
import { histogramSample, labelsOf, readAll } from '../crash/world.ts';
import { Member, oldWindow, wholeWindow } from '../engine/piece-members.ts';
import type { Machine } from '../life/machine.ts';
import type { Sample } from '../life/model.ts';
import { type Fault, PlantedFault } from './faults.ts';
import { modelOf } from './support.ts';

type Kind = readonly [change: Fault['change'], isLasting: boolean];

const nameOf = (change: string, isLasting: boolean): string => `${change}, ${isLasting ? 'always' : 'once'}`;
const keyOf = ({ series, timeMs, value }: Sample): string => `${series} ${timeMs} ${value}`;

async function keysAt(site: BucketSite, machine: Machine): Promise<string[]> {
  return (await site.site.read(machine)).flatMap(({ samples }) => samples.map(keyOf)).sort();
}

/** Samples may be missing, but only with a warning. */
export async function assertNothingWrong(site: BucketSite): Promise<void> {
  await site.warnersCount();
  const written = new Set(site.samples.map(keyOf));
  for (const machine of site.site.running)
    assert.deepEqual([...new Set(await keysAt(site, machine)).difference(written)], []);
}

async function assertWholeAlone(site: BucketSite, machine: Machine): Promise<void> {
  for (const other of site.site.machines) if (other !== machine) await other.stop();
  assert.deepEqual(await keysAt(site, machine), site.samples.map(keyOf).sort());
  await site.site.startAll();
}

const askAll = async (site: BucketSite, action: string): Promise<void> => {
  for (const machine of site.site.running) await site.site.ask(machine, `POST /internal/${action}`);
};

/** Writes into a day that has no samples yet. */
const writeDay = (site: BucketSite): Promise<unknown> =>
  site.write(
    [1, 2].map((hour) => windowsMs[0] + (site.samples.length % 31) * dayMs + hour * hourMs + site.samples.length),
  );

interface Work {
  readonly input: Fault['input'];
  readonly nodesCount: number;
  before(site: BucketSite): Promise<unknown>;
  during(site: BucketSite): Promise<unknown>;
  after?(site: BucketSite): Promise<unknown>;
}

export const writeAndSettle = (site: BucketSite): Promise<void> => writeDay(site).then(() => site.settle());

const works: Readonly<Record<string, Work>> = {
  flush: { input: 'flush', nodesCount: 3, before: writeDay, during: (site) => askAll(site, 'flush') },
  merge: {
    input: 'parts',
    nodesCount: 3,
    before: (site) => writeAndSettle(site).then(() => writeDay(site)),
    during: (site) => askAll(site, 'flush').then(() => askAll(site, 'compact')),
  },
  backup: {
    input: 'parts',
    nodesCount: 1,
    before: writeAndSettle,
    during: (site) => site.site.command(['backup', `--to=${site.backups}`, site.at]),
    async after(site) {
      // It saves only the days that the backup with the fault lacks.
      await site.must('backup', `--to=${site.backups}`, site.at);
      const other = await site.beside({ bucket: 'off' });
      await other.must('restore', `--from=${site.backups}`, other.at);
      other.samples = site.samples;
      assert.equal(await other.warnersCount(), 0);
      await other.node(0).stop();
    },
  },
};

function testWork(
  name: string,
  { input, nodesCount, ...work }: Work,
  side: Fault['side'],
  kinds: readonly Kind[],
): void {
  test(`faults in the ${side} of a ${name}`, async (t) => {
    const site = await BucketSite.empty(t, { nodesCount, bucket: 'off' });
    for (const [change, isLasting] of kinds) {
      await t.test(nameOf(change, isLasting), async () => {
        await work.before(site);
        {
          const victim = change === 'histogram' ? /id="latency"/ : /id="(?:a|b|ledger)"/;
          using fault = new PlantedFault({ input, side, change, isLasting, isVictim: (text) => victim.test(text) });
          await work.during(site);
          assert.ok(fault.hitsCount > 0, 'the fault has struck');
          await site.write([Math.floor(site.around.nowMs)]);
          await site.around.wait(20_000);
          await assertNothingWrong(site);
        }
        // A start writes the samples that were kept aside, and tries the merges again that were given up.
        await site.restart();
        await site.settle();
        assert.equal(await site.warnersCount(), 0);
        await work.after?.(site);
      });
    }
    if (nodesCount === 3) for (const machine of site.site.machines) await assertWholeAlone(site, machine);
  });
}

function testFill(side: Fault['side'], kinds: readonly Kind[]): void {
  test(`faults in the ${side} of a fill`, async (t) => {
    const nextHistogram = histogramScraper(new SeededRandom(1), 9);
    const samples = [1, 2, 3].flatMap((hour) => {
      const timestampMs = oldWindow.startMs + hour * hourMs;
      const floats = [0, 1, 2].map((series) => ({ series, timestampMs, bits: BigInt(hour + series) << 60n }));
      return [...floats, histogramSample(3, timestampMs, nextHistogram())];
    });
    const sender = await Member.start();
    await sender.hold(samples);
    // A whole part would be sent as it is.
    const other = sender.storage.reader.partitionOf(labelsOf(0));
    const extent = { ...wholeWindow, partitions: wholeWindow.partitions.filter((partition) => partition !== other) };
    for (const [change, isLasting] of kinds) {
      await t.test(nameOf(change, isLasting), async () => {
        const receiver = await Member.start();
        const fill = async (): Promise<void> => receiver.take(await sender.make(extent), await receiver.expect(extent));
        const victim = `series="${change === 'histogram' ? 3 : 1}"`;
        {
          using fault = new PlantedFault({
            input: 'parts',
            side,
            change,
            isLasting,
            isVictim: (text) => text.includes(victim),
          });
          await fill().catch(async (error: unknown) => {
            assert.ok(hasCode(error, 'REWRITE_MISMATCH', 'PART_CORRUPT', 'PIECE_INVALID'), String(error));
            assert.equal((await readAll(receiver)).size, 0);
          });
          assert.ok(fault.hitsCount > 0, 'the fault has struck');
        }
        if (receiver.storage.compactor.status().partsCount === 0) await fill();
        assert.deepEqual(await readAll(receiver), modelOf(samples.filter(({ series }) => series !== 0)));
        assert.deepEqual(await readAll(sender), modelOf(samples));
      });
    }
  });
}

/** Registers the tests of every rewrite, each with all of these changes. */
export function testPlantedFaults(changes: readonly Fault['change'][]): void {
  const kinds = changes.flatMap((change) => [false, true].map((isLasting): Kind => [change, isLasting]));
  for (const side of ['reader', 'writer'] as const) {
    for (const [name, work] of Object.entries(works)) testWork(name, work, side, kinds);
    testFill(side, kinds);
  }
}
