import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hourMs, mib, minuteMs, yearMs } from '../../base/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';
import { defaultIngesterLimits } from './limits.ts';
import { keyOf } from './metadata-entries.ts';
import { MetadataStore } from './metadata-store.ts';

const entry = (metric: string, help: string): MetricMetadata => ({ metric, type: 'counter', help, unit: '' });
const names = (store: MetadataStore): string[] => store.page().entries.map(({ metric }) => metric);
const helpOf = (store: MetadataStore): string | undefined => store.page('a').entries[0]?.help;
const newStore = (): MetadataStore => new MetadataStore(defaultIngesterLimits);

/** Returns the sizes of the replies. */
function pull(into: MetadataStore, from: MetadataStore): number[] {
  const sizes: number[] = [];
  for (let group: number | undefined = 0; group !== undefined;) {
    const { entries, nextGroup } = from.difference(into.digests(), group);
    into.merge(entries);
    sizes.push(entries.length);
    group = nextGroup;
  }
  return sizes;
}

test('the latest help of a metric wins', () => {
  const store = newStore();
  for (const help of ['first', 'third', 'second']) store.add([entry('a', help)], 0);
  assert.deepEqual(store.page('a'), { entries: [entry('a', 'second')], isIncomplete: false });
  assert.deepEqual(store.page('b'), { entries: [], isIncomplete: false });
});

test('metadata that says nothing does not replace a type and a help', () => {
  const store = newStore();
  store.add([entry('a', 'known')], 0);
  store.add([{ metric: 'a', type: 'unknown', help: '', unit: '' }], yearMs);
  assert.deepEqual(store.of(['a']), [entry('a', 'known')]);
});

test('beyond the limits, the entries that were sent longest ago are removed, and the page is marked incomplete', () => {
  const few = new MetadataStore({ metadataEntriesMax: 2, metadataBytesMax: mib });
  for (const [i, metric] of ['a', 'b', 'a', 'c'].entries()) few.add([entry(metric, '')], i * hourMs);
  assert.deepEqual(names(few), ['a', 'c']);
  assert.equal(few.page().isIncomplete, true);
  assert.equal(few.page('b').isIncomplete, true);
  assert.equal(few.page('a').isIncomplete, false, 'it is there');

  const small = new MetadataStore({ metadataEntriesMax: 100, metadataBytesMax: 10_000 });
  for (const [i, metric] of ['a', 'b', 'c', 'd'].entries()) small.add([entry(metric, 'x'.repeat(2000))], i);
  assert.deepEqual(names(small), ['c', 'd']);
  assert.ok(small.bytes <= 10_000);
});

test('long help texts never take more than the limit in bytes', () => {
  const store = newStore();
  const help = 'é'.repeat(mib);
  for (let request = 0; request < 200; request++) {
    store.add(
      Array.from({ length: 100 }, (_, i) => entry(`metric_${100 * request + i}`, help)),
      request,
    );
    assert.ok(store.bytes <= defaultIngesterLimits.metadataBytesMax);
  }
  assert.ok(names(store).length > 1000);
  const [last] = store.page('metric_19999').entries;
  assert.equal(last?.help, `${'é'.repeat(4095)}…`);
  store.add([entry('x'.repeat(mib), 'no series has such a name')], 200);
  assert.equal(names(store).at(-1), 'metric_19999');
});

for (const where of ['one node', 'two nodes']) {
  test(`of two senders that disagree at ${where}, the later one stays until it stops`, () => {
    const first = newStore();
    const second = newStore();
    const ofNew = where === 'one node' ? first : second;
    let changesCount = 0;
    first.onChange = () => changesCount++;
    const minute = (number: number, isNewSent: boolean): (string | undefined)[] => {
      first.add([entry('a', 'old')], number * minuteMs);
      if (isNewSent) ofNew.add([entry('a', 'new')], number * minuteMs + 1);
      pull(first, second);
      pull(second, first);
      return [helpOf(first), helpOf(second)];
    };
    for (let number = 0; number < 600; number++) assert.deepEqual(minute(number, true), ['new', 'new']);
    assert.equal(changesCount, 2 + 9, 'both helps, and a new time in each further hour');
    for (let number = 600; number < 720; number++) minute(number, false);
    assert.deepEqual(minute(720, false), ['old', 'old']);
  });
}

test('a new help replaces one from a node whose clock is ahead', () => {
  const ahead = newStore();
  const right = newStore();
  ahead.add([entry('a', 'old')], yearMs);
  pull(right, ahead);
  right.add([entry('a', 'new')], 0);
  pull(ahead, right);
  assert.equal(helpOf(ahead), 'new');
});

test('members send each other little beyond what differs, in replies of limited size', () => {
  const full = newStore();
  const empty = newStore();
  full.add(
    Array.from({ length: 6400 }, (_, i) => entry(`metric_${i}`, 'x'.repeat(500))),
    0,
  );
  const sizes = pull(empty, full);
  assert.ok(sizes.length > 1 && sizes.every((size) => size < mib), sizes.join());
  assert.deepEqual(empty.page(), full.page());
  assert.deepEqual(pull(empty, full), [2]);
  full.add([entry('a', 'one more')], 1);
  assert.ok((pull(empty, full)[0] as number) < full.encode().length / 50);
  assert.equal(helpOf(empty), 'one more');
});

test('stores become equal after any writes and exchanges, also at their limits', async () => {
  const step = fc.record({
    node: fc.nat(2),
    pulled: fc.option(fc.nat(2), { freq: 3 }),
    metric: fc.constantFrom(...'abcdefgh'),
    help: fc.constantFrom('', 'x', 'y', '\uFEFFé', 'z'.repeat(300)),
    hour: fc.nat(5),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const stores = [0, 1, 2].map(() => new MetadataStore({ metadataEntriesMax: 5, metadataBytesMax: 1800 }));
      const at = (node: number): MetadataStore => stores[node] as MetadataStore;
      for (const { node, pulled, metric, help, hour } of steps) {
        if (pulled === null) at(node).add([entry(metric, help)], hour * hourMs);
        else pull(at(node), at(pulled));
      }
      for (let round = 0; round < 3; round++) for (const into of stores) for (const from of stores) pull(into, from);
      for (const store of stores) assert.deepEqual([store.page(), store.digests()], [at(0).page(), at(0).digests()]);
    }),
    { numRuns: 200 },
  );
});

test('the tenant default does not get the entry of another tenant by asking for its key', () => {
  const store = newStore();
  store.add([entry('a', 'of team-a')], 0, 'team-a');
  assert.deepEqual(store.page('a', ['team-a']).entries, [entry('a', 'of team-a')]);
  assert.deepEqual(store.page(keyOf('team-a', 'a')).entries, []);
  assert.deepEqual(store.of([keyOf('team-a', 'a')], ['default', 'team-b']), []);
});
