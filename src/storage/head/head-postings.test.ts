import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeLabels, Labels, Matcher, type MatchOperator } from '../../model/index.ts';
import { Head, HeadReader } from '../../wasm/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { HeadIndex } from './head-postings.ts';

const module = loadTestModule('head');

function fingerprintOf(bytes: Uint8Array): Uint8Array {
  // Any function of the labels will do, because the head resolves collisions.
  const fingerprint = new Uint8Array(16);
  for (const [i, byte] of bytes.entries()) fingerprint[i % 16] = (fingerprint[i % 16] as number) * 31 + byte;
  return fingerprint;
}

function register(head: Head, labels: Labels): number {
  const bytes = encodeLabels(labels);
  return head.register(bytes, fingerprintOf(bytes));
}

const names = ['__name__', 'job', 'instance', 'é'];
const values = ['a', 'b', 'ab', 'abc', 'x\ny', 'é', '\u{1f600}'];
const labelsArbitrary = fc
  .array(fc.tuple(fc.constantFrom(...names), fc.constantFrom(...values, '')), { maxLength: 5, size: 'max' })
  .map((entries) => Labels.of([['always', 'm'] as const, ...entries]));
const matcherArbitrary = fc
  .tuple(
    fc.constantFrom(...names, 'unknown'),
    fc.constantFrom<MatchOperator>('=', '!=', '=~', '!~'),
    fc.constantFrom(...values, '', 'a|b', 'a|', '.*', '.+', 'a.*', 'a.+', '(a|x).*', '[^a]*', 'zzz'),
  )
  .map(([name, operator, value]) => new Matcher(name, operator, value));

test('select returns exactly the series that the matchers match, also after more series were added', async () => {
  await fc.assert(
    fc.property(
      fc.array(labelsArbitrary, { maxLength: 40, size: 'max' }),
      fc.array(labelsArbitrary, { maxLength: 40, size: 'max' }),
      fc.array(fc.array(matcherArbitrary, { maxLength: 3 }), { minLength: 1, maxLength: 6 }),
      (before, after, selectors) => {
        const head = Head.create(module, { bytesMax: 8 * 1024 * 1024 });
        const index = new HeadIndex(HeadReader.attach(module, head.memory));
        const byRef: Labels[] = [];
        for (const batch of [before, after]) {
          for (const labels of batch) byRef[register(head, labels)] = labels;
          for (const [ref, labels] of byRef.entries()) assert.ok(index.labels(ref).equals(labels));
          // More than a batch, with a cache that has room for them and with one that has not.
          const refs = Uint32Array.from([...byRef.keys(), ...byRef.keys(), ...byRef.keys()]);
          for (const cacheBytes of [1, undefined]) {
            const labelsAt = new HeadIndex(HeadReader.attach(module, head.memory), cacheBytes).labelsOf(refs);
            for (const [i, ref] of [...refs.entries(), ...refs.entries()]) assert.deepEqual(labelsAt(i), byRef[ref]);
          }
          for (const matchers of selectors) {
            const expected = [...byRef.keys()].filter((ref) =>
              matchers.every((matcher) => matcher.matchesLabels(byRef[ref] as Labels)),
            );
            assert.deepEqual(Array.from(index.select(matchers)), expected, matchers.join());
          }
          const matching = byRef.filter((labels) =>
            selectors.some((matchers) => matchers.every((matcher) => matcher.matchesLabels(labels))),
          );
          const expectedNames = new Set(matching.flatMap((labels) => labels.entries().map(([name]) => name)));
          assert.deepEqual(new Set(index.labelNames(selectors)), expectedNames);
          for (const name of names) {
            const expectedValues = new Set(matching.map((labels) => labels.get(name)).filter(Boolean));
            assert.deepEqual(new Set(index.labelValues(name, selectors)), expectedValues);
          }
        }
        const allNames = new Set(byRef.flatMap((labels) => labels.entries().map(([name]) => name)));
        assert.deepEqual(new Set(index.labelNames([])), allNames);
      },
    ),
    { numRuns: 60 },
  );
});

test('a few series are tested by their labels against a pair that many have', () => {
  const head = Head.create(module, { bytesMax: 8 * 1024 * 1024 });
  const index = new HeadIndex(HeadReader.attach(module, head.memory));
  const all = Array.from({ length: 900 }, (_, at) =>
    Labels.of({ id: `${at}`, instance: `${at % 151}`, job: `${at % 2}`, zone: `${at % 3}` }),
  );
  const refs = all.map((labels) => register(head, labels));
  for (const operator of ['=', '!='] as const) {
    const matchers = [
      new Matcher('instance', '=', '7'),
      new Matcher('job', operator, '0'),
      new Matcher('zone', '!=', '1'),
    ];
    const expected = refs.filter((_, at) => matchers.every((matcher) => matcher.matchesLabels(all[at] as Labels)));
    assert.equal(expected.length, 2);
    assert.deepEqual([...index.select(matchers)], expected);
  }
});

test('with slots, only series with samples in one of them are selected', () => {
  const head = Head.create(module, { bytesMax: 8 * 1024 * 1024 });
  const index = new HeadIndex(HeadReader.attach(module, head.memory));
  const refs = Array.from({ length: 100 }, (_, i) => register(head, Labels.of({ __name__: 'm', i: String(i) })));
  const slots = [head.openGeneration(), head.openGeneration()];
  for (const [i, slot] of slots.entries()) {
    const batch = head.stage(1, 1);
    batch.refs[0] = refs[i * 70] as number;
    batch.samplesEnd[0] = 1;
    batch.timestampsMs[0] = 1n;
    batch.valueBits[0] = 1n;
    head.append(slot);
  }
  assert.deepEqual(Array.from(index.select([], { slots })), [0, 70]);
  assert.deepEqual(Array.from(index.select([], { slots: [slots[1] as number] })), [70]);
  assert.deepEqual(index.labelValues('i', [], { slots: [slots[1] as number] }), ['70']);
  assert.equal(head.deadSeriesFraction(), 0.98);
});

test('a repeated list or column of label values decodes none again, unless the list would displace the cache', (t) => {
  const head = Head.create(module, { bytesMax: 8 * 1024 * 1024 });
  const refs = Uint32Array.from({ length: 100 }, (_, i) => register(head, Labels.of({ __name__: 'm', pod: `p${i}` })));
  const reader = HeadReader.attach(module, head.memory);
  const { mock } = t.mock.method(reader, 'pairValue');
  const decodedAgainCount = (read: (index: HeadIndex) => unknown, cacheBytes?: number): number => {
    const index = new HeadIndex(reader, cacheBytes);
    const first = read(index);
    mock.resetCalls();
    assert.deepEqual(read(index), first);
    return mock.callCount();
  };
  const list = (index: HeadIndex) => index.labelValues('pod', []);
  const column = (index: HeadIndex) => [...refs.keys()].map(index.valuesOf(refs, 'pod') ?? assert.fail());
  assert.equal(decodedAgainCount(list), 0);
  assert.equal(decodedAgainCount(column), 0);
  assert.equal(decodedAgainCount(list, 40_000), refs.length);
});
