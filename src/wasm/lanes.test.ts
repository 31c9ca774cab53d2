import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSeeds } from '../../test/support/seeds.ts';
import { mib, partitionsCount, SeededRandom } from '../base/index.ts';
import { encodeLabels, Labels } from '../model/index.ts';
import { rejectedRef } from './head-contract.ts';
import { Lanes } from './lanes.ts';
import { LanesReader } from './lanes-reader.ts';
import { PagesKernel } from './pages.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';

const module = loadTestModule('head');
const pages = new PagesKernel(loadTestModule('pages'));
const labelsOf = (series: number, padding = 0): Uint8Array =>
  encodeLabels(Labels.of({ __name__: 'm', series: String(series).padEnd(padding) }));

function registerAll(head: Lanes, all: readonly Uint8Array[]): Uint32Array {
  const registration = head.registration();
  for (const labels of all) registration.add(labels, pages.fingerprint(labels));
  return registration.finish();
}

/** Rows as [reference, timestamps]. A value is its timestamp. */
function stage(head: Lanes, rows: readonly (readonly [number, readonly number[]])[]): void {
  const timestamps = rows.flatMap(([, own]) => own.map(BigInt));
  let end = 0;
  head.stageCopy({
    refs: Uint32Array.from(rows, ([ref]) => ref),
    samplesEnd: Uint32Array.from(rows, ([, own]) => (end += own.length)),
    timestampsMs: BigInt64Array.from(timestamps),
    valueBits: BigUint64Array.from(timestamps),
  });
}

/** What a head answers to random batches, with series by their numbers and lists in order. */
function play(lanesCount: number, seed: number): unknown[] {
  const random = new SeededRandom(seed);
  const head = new Lanes(module, { bytesMax: 64 * mib, lanesCount });
  const slot = head.openGeneration();
  head.setGroups(Uint16Array.from({ length: partitionsCount }, (_, partition) => partition % 7));
  const refs = [
    ...registerAll(
      head,
      Array.from({ length: 60 }, (_, series) => labelsOf(series)),
    ),
  ];
  const seriesOf = (some: Uint32Array): Uint32Array => some.map((ref) => refs.indexOf(ref));
  const answers: unknown[] = [];
  for (let batch = 0; batch < 20; batch++) {
    const times = (): number[] => Array.from({ length: random.below(3) }, () => 1e6 * (batch + random.below(12)));
    stage(
      head,
      Array.from({ length: random.below(40) }, () => [refs[random.below(64)] ?? rejectedRef, times()]),
    );
    const { groups, samplesCount } = head.groupRows();
    const kept = head.keepGroups(Uint16Array.of(0, 2, 3, 5));
    answers.push(groups.sort(), samplesCount, seriesOf(kept.refs), head.fingerprintSum(), head.stagedCells().sort());
    if (batch % 2 === 0) head.markPassing();
    else {
      const { firstUsed, lateRows, ...counts } = head.append(slot);
      answers.push(counts, seriesOf(firstUsed).sort(), lateRows.toSorted());
    }
    answers.push({ ...head.generationStats(slot), bytes: 0 }, head.deadSeriesFraction().toFixed(9));
  }
  return answers;
}

test('a head answers the same with any number of lanes', () => {
  for (const seed of testSeeds(5)) {
    const expected = play(1, seed);
    for (const lanesCount of [2, 32]) assert.deepEqual(play(lanesCount, seed), expected, `seed ${seed}`);
  }
});

test('more series than a queue holds are registered in their order, and bad ones are only left out', () => {
  const head = new Lanes(module, { bytesMax: 64 * mib, lanesCount: 4 });
  const good = Array.from({ length: 100 }, (_, series) => labelsOf(series, 40_000));
  const bad = [Uint8Array.of(5, 1), labelsOf(1, 200_000)];
  const refs = registerAll(head, [...bad, ...good, ...good]);
  const reader = new LanesReader(module, head.memories);
  assert.deepEqual([...refs.subarray(0, 2)], [rejectedRef, rejectedRef]);
  assert.deepEqual(
    Array.from(refs.subarray(2), (ref) => reader.labelBytes(ref)),
    [...good, ...good],
  );
  assert.deepEqual(
    reader.lanes.map((lane) => lane.stats().seriesCount > 10),
    [true, true, true, true],
  );
  assert.equal(head.stats().seriesCount, 100);
  assert.deepEqual([refs[2] as number, 400, rejectedRef].map(head.registered()), [true, false, false]);
});

test('a record gives the references that its series would get one by one, in any order of lanes', () => {
  const all = [
    labelsOf(1, 200_000),
    ...Array.from({ length: 3000 }, (_, at) => labelsOf(at, at % 50 === 0 ? 40_000 : at % 7)),
  ];
  all.splice(1000, 0, Uint8Array.of(5, 1), labelsOf(2, 200_000), labelsOf(3, 131_000));
  const byLane = all.toSorted((a, b) => (pages.fingerprint(a)[1] as number) - (pages.fingerprint(b)[1] as number));
  for (const series of [all, byLane]) {
    const [head, plain] = [0, 1].map(() => new Lanes(module, { bytesMax: 64 * mib, lanesCount: 4 })) as [Lanes, Lanes];
    const entries = series.flatMap((labels) => [
      new Uint8Array(4),
      pages.fingerprint(labels).slice(),
      new Uint8Array(Uint32Array.of(labels.length).buffer),
      labels,
    ]);
    const registration = head.registration();
    registration.addRecord(Buffer.concat(entries));
    const refs = registration.finish();
    assert.deepEqual(refs, registerAll(plain, series));
    const reader = new LanesReader(module, head.memories);
    for (const [at, ref] of refs.entries())
      if (ref !== rejectedRef) assert.deepEqual(reader.labelBytes(ref), series[at]);
    assert.equal(refs.filter((ref) => ref === rejectedRef).length, 3);
  }
});

test('if one lane has no memory, no lane takes its samples', () => {
  const head = new Lanes(module, { bytesMax: 4 * mib, lanesCount: 2 });
  const slot = head.openGeneration();
  const refs = registerAll(
    head,
    Array.from({ length: 10 }, (_, series) => labelsOf(series)),
  );
  const [first = 0, last = 0] = [0, 1].map((lane) => refs.find((ref) => ref % 2 === lane));
  stage(head, [
    [first, [1]],
    [last, Array.from({ length: 300_000 }, (_, i) => i)],
  ]);
  assert.throws(() => head.append(slot), { code: 'HEAD_MEMORY_FULL' });
  stage(head, [[first, [1]]]);
  assert.deepEqual([...head.append(slot).firstUsed], [first]);
});
