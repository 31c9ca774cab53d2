// A selection chooses partitions first, and decodes only the labels that its query uses.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addPartition, holdsPartition, partitionsBytes, partitionsCount, present } from '../../src/base/index.ts';
import { answerDigests } from '../../src/distributed/read/digest-answer.ts';
import { SegmentSession } from '../../src/distributed/read/segment-session.ts';
import { columnOf, factOf, fingerprintsOf, Labels, Matcher, valueIn } from '../../src/model/index.ts';
import {
  evaluateFragment,
  type FragmentRequest,
  LimitedQueryControl,
  PromqlEngine,
  ReplicaLabels,
  seriesView,
} from '../../src/promql/index.ts';
import { MemoryQueryable } from '../../src/promql/memory-queryable.ts';
import { HeadIndex } from '../../src/storage/head/head-postings.ts';
import { ListLabels } from '../../src/storage/reader/list-labels.ts';
import { openWorld } from '../crash/world.ts';
import { playedFragments } from '../fixtures/promql/share.ts';
import { allPods, inSession, openPods, places, pods } from './pods.ts';

const control = new LimitedQueryControl();
const engine = new PromqlEngine();
const timeMs = allPods.endMs;
const byZone = 'sum by (zone, app) (irate(work_total[1m]))';

function everyNth(step: number): Uint8Array {
  const bitmap = new Uint8Array(partitionsBytes);
  for (let partition = 0; partition < partitionsCount; partition += step) addPartition(bitmap, partition);
  return bitmap;
}

for (const place of places) {
  test(`a share of ${place} has the series of its partitions, and keeps its own facts`, async () => {
    const world = await openPods(place);
    const { reader } = world.storage;
    const made: number[] = [];
    // For few partitions, a part reads the stored ones. For many, it hashes its series.
    for (const step of [1, 3, 200, 3, 200, 1]) {
      await inSession(world, async (session) => {
        const bitmap = everyNth(step);
        const series = (await session.select([allPods], control, bitmap))[0]?.series ?? [];
        const expected = pods
          .filter((labels) => holdsPartition(bitmap, reader.partitionOf(labels)))
          .sort(Labels.compare);
        for (const name of ['kind', 'pod', 'zone', 'none'])
          assert.deepEqual(
            series.map((_, i) => valueIn(columnOf(series, name), i)),
            expected.map((labels) => labels.get(name)),
          );
        assert.deepEqual(
          Buffer.from(fingerprintsOf(series).buffer),
          Buffer.concat(expected.map((labels) => reader.fingerprint(labels))),
        );
        assert.deepEqual(
          series.map(({ labels }) => labels),
          expected,
        );
        factOf(series, 'seen', () => made.push(step));
      });
    }
    assert.deepEqual(made, [1, 3, 200]);
  });

  for (const tenant of ['default', 'shop']) {
    test(`aggregations of ${place} read no label set for each series, for the tenant ${tenant}`, async ({ mock }) => {
      const world = await openPods(place, tenant);
      const read = mock.method(ListLabels.prototype, 'of').mock;
      for (const [text, expected] of [
        ['count(work_total)', [3000]],
        [byZone, Array(10).fill(300)],
      ] as const) {
        const { value } = await inSession(world, (session) => {
          const view = seriesView(session, { replicaLabels: new ReplicaLabels(), tenants: [tenant] });
          return engine.instantQuery({ text, timeMs }, view, control);
        });
        assert.deepEqual('values' in value && [...value.values], expected);
      }
      assert.ok(read.callCount() <= 2, `${read.callCount()} label sets`);
    });
  }
}

test('digests read no labels, and a repeated fragment only those of the first series in each group', async ({
  mock,
}) => {
  let asked: FragmentRequest | undefined;
  const fragments = playedFragments((request) => void (asked = request));
  await engine.instantQuery({ text: byZone, timeMs }, Object.assign(new MemoryQueryable(), { fragments }), control);
  const world = await openPods('both');
  const { reader } = world.storage;
  const range = { fromMs: allPods.startMs, toMs: timeMs };
  const segments = () => [{ ...range, partitions: everyNth(3) }];
  const spies = [mock.method(ListLabels.prototype, 'of').mock, mock.method(HeadIndex.prototype, 'pairsOf').mock];
  const counts = (): number[] => spies.map((spy) => spy.callCount());
  await inSession(world, (session) =>
    answerDigests(reader, session, { selectors: [allPods.matchers], sliceMs: timeMs }, segments(), control),
  );
  assert.deepEqual(counts(), [0, 0]);
  const { encoded } = present(asked, 'the request');
  const evaluate = () =>
    inSession(world, (session) =>
      evaluateFragment(encoded, range, new SegmentSession(session, segments(), reader), control),
    );
  const first = await evaluate();
  for (const spy of spies) spy.resetCalls();
  assert.deepEqual(await evaluate(), first);
  assert.deepEqual(counts(), [10, 0]);
});

test('the digests of several selectors have each of their series once, and no other', async () => {
  const world = await openPods('both');
  const segments = [{ fromMs: allPods.startMs, toMs: timeMs, partitions: everyNth(1) }];
  const digestsOf = (...patterns: string[]) => {
    const selectors = patterns.map((pattern) => [new Matcher('pod', '=~', pattern)]);
    return inSession(world, (session) =>
      answerDigests(world.storage.reader, session, { selectors, sliceMs: timeMs }, segments, control),
    );
  };
  const overlapping = await digestsOf('none', '.*[12]', '.*[23]', '.*2');
  assert.deepEqual(overlapping, await digestsOf('.*[123]'));
  for (const other of ['.*[12]', '.+']) assert.notDeepEqual(overlapping, await digestsOf(other));
});

test('damage anywhere in an index is found before labels are read, also for a cached list', async () => {
  const { disk, clock, storage } = await openPods('a part');
  await clock.runUntil(storage.close());
  const directory = `parts/${disk.list('parts')[0]?.name}/`;
  const sizeBytes = disk.open(`${directory}index`, 'read').sizeBytes();
  let warningsCount = 0;
  for (let at = 16; at < sizeBytes; at = Math.ceil(1.6 * at)) {
    for (const isCached of [false, true]) {
      const world = await openWorld(disk.afterCrash(undefined), { clock });
      if (isCached) await inSession(world, (session) => session.select([allPods], control));
      // The reader then opens the part again, without its cached blocks.
      world.storage.reader.suspect(directory);
      world.disk.open(`${directory}index`, 'write').write(Uint8Array.of(0xde, 0xad), at);
      await inSession(world, async (session) => {
        const found = (await session.select([allPods], control))[0]?.series.map(({ labels }) => labels);
        assert.equal(found?.length === pods.length, session.warnings().length === 0);
        warningsCount += session.warnings().length;
      });
      await clock.runUntil(world.storage.close());
    }
  }
  assert.ok(warningsCount > 4, `${warningsCount} warnings`);
});
