import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { hourMs, mib } from '../../base/index.ts';
import { compareUtf8, Labels, Matcher, type MatchOperator } from '../../model/index.ts';
import { type Part, PartCaches } from '../part/index.ts';
import { partOf } from '../../../test/fixtures/storage/parts.ts';

const window = { startMs: 0, endMs: 2 * hourMs };

function partOfLabels(
  labelSets: readonly Labels[],
  caches?: PartCaches,
): { readonly part: Part; readonly sorted: readonly Labels[] } {
  const unique = new Map(labelSets.map((labels) => [labels.key(), labels]));
  const sorted = [...unique.values()].sort(Labels.compare);
  return {
    part: partOf(
      sorted.map((labels) => ({ labels, samples: [[0, 0n]] })),
      window,
      caches,
    ),
    sorted,
  };
}

function checkSelect(part: Part, sorted: readonly Labels[], matchers: readonly Matcher[]): void {
  const expected = sorted.flatMap((labels, i) =>
    matchers.every((matcher) => matcher.matchesLabels(labels)) ? [i] : [],
  );
  assert.deepEqual([...part.select(matchers)], expected, matchers.join(','));
  const chosen = expected.map((i) => sorted[i] as Labels);
  const names = new Set(chosen.flatMap((labels) => labels.entries().map(([name]) => name)));
  assert.deepEqual(part.labelNames(matchers), [...names].sort(compareUtf8));
  for (const name of ['a', '__name__', 'missing']) {
    const values = new Set(chosen.map((labels) => labels.get(name)).filter((value) => value !== ''));
    assert.deepEqual(part.labelValues(name, matchers), [...values].sort(compareUtf8));
  }
}

const someName = fc.constantFrom('__name__', 'a', 'b', 'Z', '\u{1f600}', '\uffff');
const someValue = fc.constantFrom('', 'x', 'xy', 'xyz', 'y', 'yx', 'ü', '\u{1f600}', '\uffff', 'x'.repeat(300));
const someLabels = fc.dictionary(someName, someValue, { maxKeys: 5 }).map((entries) => Labels.of(entries));
const someRegex = fc.constantFrom(
  '',
  '.*',
  '.+',
  'x.*',
  'x.+',
  'x|y',
  'x|',
  '(x|yx)',
  '[xy]+',
  'xy?z?',
  '\u{1f600}|ü',
  'none',
  'x*',
);
const someMatcher = fc.oneof(
  fc.tuple(fc.oneof(someName, fc.constant('missing')), fc.constantFrom<MatchOperator>('=', '!='), someValue),
  fc.tuple(fc.oneof(someName, fc.constant('missing')), fc.constantFrom<MatchOperator>('=~', '!~'), someRegex),
);

test('select, labelNames and labelValues agree with a test of every series', async () => {
  await fc.assert(
    fc.property(
      fc.array(someLabels, { minLength: 1, maxLength: 60 }),
      fc.array(fc.array(someMatcher, { maxLength: 4 }), { minLength: 1, maxLength: 8 }),
      (labelSets, selectors) => {
        const { part, sorted } = partOfLabels(labelSets);
        for (const [position, labels] of sorted.entries()) {
          assert.deepEqual(part.labels(position).pairs, labels.pairs);
        }
        for (const selector of selectors) {
          checkSelect(
            part,
            sorted,
            selector.map(([name, operator, value]) => new Matcher(name, operator, value)),
          );
        }
        part.close();
      },
    ),
    { numRuns: 150 },
  );
});

test('an index of many blocks works with thousands of series, values and names', () => {
  const labelSets: Labels[] = [];
  for (let i = 0; i < 12_000; i++) {
    labelSets.push(
      Labels.of({
        __name__: `metric_${i % 40}`,
        a: `host-${Math.floor(i / 40) % 30}`,
        pod: `pod-${i}-${(i * 2654435761) % 4294967296}`,
        [`label_${i % 1500}`]: 'set',
        job: i % 3 === 0 ? 'node' : 'api',
      }),
    );
  }
  const { part, sorted } = partOfLabels(labelSets);
  assert.equal(part.labelNames().length, 1504);
  assert.equal(part.labelValues('pod').length, 12_000);
  assert.equal(part.labelValueCounts('job').get('node'), 4000);
  const selectors: [string, MatchOperator, string][][] = [
    [['__name__', '=', 'metric_7']],
    [['pod', '=~', 'pod-11.*']],
    [['pod', '!~', 'pod-1.*']],
    [['pod', '=~', '.*9']],
    [['a', '=~', 'host-1|host-2|none']],
    [
      ['__name__', '=', 'metric_7'],
      ['a', '!=', 'host-3'],
      ['job', '=~', 'n.*'],
    ],
    [
      ['__name__', '=', 'metric_7'],
      ['pod', '=~', '.*1.*'],
    ],
    [['label_700', '!=', '']],
    [
      ['job', '=', 'node'],
      ['label_3', '=', ''],
    ],
    [],
  ];
  for (const selector of selectors) {
    checkSelect(
      part,
      sorted,
      selector.map(([name, operator, value]) => new Matcher(name, operator, value)),
    );
  }
  for (let i = 0; i < 500; i++) {
    const position = (i * 7919) % sorted.length;
    assert.deepEqual(part.labels(position).pairs, (sorted[position] as Labels).pairs);
  }
  part.verify();
});

test('label sets with hundreds of labels and long values are read back', () => {
  const wide = Labels.of(Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`name_${i}`, `value_${i % 7}`])));
  const long = Labels.of({ __name__: 'long', text: 'é'.repeat(100_000) });
  const { part, sorted } = partOfLabels([wide, long, Labels.empty, Labels.of({ __name__: 'up' })]);
  for (const [position, labels] of sorted.entries()) assert.deepEqual(part.labels(position).pairs, labels.pairs);
  checkSelect(part, sorted, [new Matcher('text', '=~', 'é+')]);
  checkSelect(part, sorted, [new Matcher('name_299', '=', 'value_5')]);
});

test('posting lists are complete if they are built in several passes', () => {
  // 2.2 million positions; a pass takes 2.1 million.
  const names = Array.from({ length: 200 }, (_, number) => `l${1000 + number}`);
  const common = names.map((name) => [name, 'x']);
  const labelSets = Array.from({ length: 11_000 }, (_, i) =>
    Labels.of(Object.fromEntries([['a', `${i}`], ...common, ['z', `${i % 7}`]])),
  );
  const { part, sorted } = partOfLabels(labelSets);
  for (const name of names)
    assert.deepEqual(part.select([new Matcher(name, '=', 'x')]), Uint32Array.from(sorted.keys()));
  checkSelect(part, sorted, [new Matcher('z', '=', '6')]);
});

test('long values that differ only at their ends are told apart', () => {
  const urls = Array.from({ length: 800 }, (_, i) => `${'/path'.repeat(400)}?id=${(i * 7919) % 10_000}`);
  const { part, sorted } = partOfLabels(urls.map((url) => Labels.of({ __name__: 'm', url })));
  for (const url of [...urls.filter((_, i) => i % 100 === 0), `${urls[0]}0`, '/path', '/q', '']) {
    checkSelect(part, sorted, [new Matcher('url', '=', url)]);
  }
  checkSelect(part, sorted, [new Matcher('url', '=~', `${'/path'.repeat(400)}.id=12.*`)]);
});

test('cached long labels stay within the cache limit', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const usedBytes = (): number => {
    // The first collection finds unused buffers, the second frees them.
    collect();
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const textBytes = 10_000;
  const count = 1000;
  const cacheBytes = 2 * mib;
  const labelsOf = (i: number): Labels => Labels.of({ __name__: 'm', text: `${i}`.padStart(textBytes, 'x') });
  const open = (): Part => {
    const caches = new PartCaches({ bytesMax: cacheBytes });
    return partOfLabels(
      Array.from({ length: count }, (_, i) => labelsOf(i)),
      caches,
    ).part;
  };
  const part = open();
  const before = usedBytes();
  for (let position = 0; position < count; position++)
    assert.equal(part.labels(position).get('text').length, textBytes);
  const keptBytes = usedBytes() - before;
  assert.ok(keptBytes < 2 * cacheBytes, `${keptBytes / mib} MiB of ${(count * textBytes) / mib}`);
});
