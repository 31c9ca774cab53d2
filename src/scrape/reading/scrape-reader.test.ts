// The kernel and the parsers together. Without a layout, JavaScript reads every line; with one, the kernel does. So each checks the other.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writtenSamples } from '../../../sim/scrape/written.ts';
import { contentTypes, damaged, RandomExporter, randomNumber } from '../../../test/scrape/random-answers.ts';
import { randomJob } from '../../../test/scrape/random-jobs.ts';
import { testRandom } from '../../../test/support/seeds.ts';
import { Labels } from '../../model/index.ts';
import { layoutEntries } from '../../wasm/index.ts';
import { StaleMarkers } from '../markers.ts';
import { readingOf } from '../../../test/fixtures/scrape/reading.ts';

const typesWithBounds = (answer: Buffer): string =>
  String(answer.toString('latin1').match(/^# TYPE .*(?:histogram|summary)$/gm));

/** The spelling of a bound depends on the type that its series had when it was first read. */
function withBoundsAsNumbers({ labels, ...sample }: ReturnType<typeof writtenSamples>[number]) {
  const pairs = labels.entries().map(([name, value]) => {
    const isBound = (name === 'le' || name === 'quantile') && Number.isFinite(Number(value));
    return [name, isBound ? Number(value) : value];
  });
  return { ...sample, pairs };
}

for (const [stream, format] of (['text', 'openmetrics', 'protobuf'] as const).entries()) {
  test(`${format}, also damaged, gives the same with the layout of an earlier answer as without`, async () => {
    const random = testRandom(stream + 1);
    const outcomes = new Set<boolean>();
    for (let round = 0; round < 12; round++) {
      const exporter = new RandomExporter(random, 't', 1e12, format);
      const read = readingOf(randomJob(random));
      const { layout } = await read(exporter.next(), undefined, contentTypes[format]);
      for (let count = 0; count < 15; count++) {
        const whole = exporter.next();
        const answer = count % 4 === 0 ? whole : damaged(random, whole);
        const fresh = await read(answer, undefined, contentTypes[format]);
        const known = await read(answer, layout, contentTypes[format]);
        const values = known.samples.filter(({ value }) => value !== 'stale');
        assert.equal(known.failure, fresh.failure, String(answer));
        if (typesWithBounds(answer) === typesWithBounds(whole))
          assert.deepEqual([known.seriesHash, values], [fresh.seriesHash, fresh.samples], String(answer));
        else assert.deepEqual(values.map(withBoundsAsNumbers), fresh.samples.map(withBoundsAsNumbers), String(answer));
        assert.match(known.failure, /^$|^line \d+: |^"#|^the response |^at or after the metric |_limit of /);
        assert.ok(known.failure === '' || values.length === 0);
        outcomes.add(known.failure === '');
      }
    }
    assert.equal(outcomes.size, 2);
  });
}

test('as in Prometheus, a known series keeps the spelling of its bound when its type goes', async () => {
  const read = readingOf();
  const untyped = 'a{quantile="0.50"} 1\n';
  const { layout } = await read(`# TYPE a summary\n${untyped}`);
  assert.deepEqual((await read(untyped, layout)).lines, ['a{instance="i", job="j", quantile="0.5"} 1']);
  assert.deepEqual((await read(untyped)).lines, ['a{instance="i", job="j", quantile="0.50"} 1']);
});

test('the kernel reads numbers to the last bit, in an answer of many chunks', async () => {
  const random = testRandom(4);
  const read = readingOf();
  const numbers = Array.from({ length: 6000 }, () => randomNumber(random).replace(/inf$/i, 'Infinity'));
  const { layout } = await read(numbers.map((_, at) => `m${at} 0\n`).join(''));
  const { samples, batch, layout: next } = await read(numbers.map((text, at) => `m${at} ${text}\n`).join(''), layout);
  assert.deepEqual(
    samples.map(({ value }) => value),
    numbers.map(Number),
  );
  assert.ok(batch.chunks.length > 1 && next === layout);
  for (const text of ['1e', '1e999', '0x10', '1_0', '-', '.', '+nan', '1 -5', '1 2 3', '1\r'])
    assert.match((await read(`m0 ${text}\n`, layout)).failure, /^line 1: /, text);
});

test('a series is marked once: when it ends, when a scrape fails, and when new settings drop it', async () => {
  const read = readingOf();
  const first = await read('a{b="1",c="2"} 1\nb 2\nown 3 5\n');
  const second = await read('a{c="2",b="1"} 3\na{b="1",c="2",d=""} 4\n', first.layout);
  assert.deepEqual(second.lines, ['a{b="1", c="2"} 3', 'b stale']);
  const failed = await read('a{c="2",b="1"} 3\nbroken\n', second.layout);
  assert.deepEqual(failed.lines, ['a{b="1", c="2"} stale']);
  assert.deepEqual((await read('', failed.layout)).lines, []);
  const dropping = readingOf({ metric_relabel_configs: [{ source_labels: ['__name__'], regex: 'b', action: 'drop' }] });
  assert.deepEqual((await dropping('a{b="1",c="2"} 1\nb 2\n', first.layout)).lines, ['a{b="1", c="2"} 1', 'b stale']);
});

test('external labels yield to those of a series, and nothing in a scrape chooses the tenant', async () => {
  const steps = [{ source_labels: ['a'], regex: '(.+)', target_label: '__tenant__' }];
  const read = readingOf({ metric_relabel_configs: steps }, Labels.of({ a: 'site' }));
  assert.deepEqual((await read('m{__tenant__="bank"} 1\nn{a="bank"} 2\n')).lines, ['m{a="site"} 1', 'n{a="bank"} 2']);
});

test('a series that lacks some labels of its target does not hold the others in the layout', async () => {
  const common = Labels.of({ a: 'first', m: 'x'.repeat(1000), z: 'last' });
  const read = readingOf({ honor_labels: true }, common);
  const text = 'm{a="1"} 1\nm{z="2",job=""} 2\nm{a="3",instance="own",z="3"} 3\n';
  const { layout, samples } = await read(text);
  const expected = [
    common.with('a', '1').with('instance', 'i').with('job', 'j'),
    common.with('z', '2').with('instance', 'i'),
    common.with('a', '3').with('z', '3').with('instance', 'own').with('job', 'j'),
  ].map((labels) => String(labels.with('__name__', 'm')));
  const markers = new StaleMarkers(common.with('instance', 'i').with('job', 'j'), 1);
  Array.from(markers.mark(layoutEntries(layout)));
  const marked = markers.finish().chunks.flatMap(({ request }) => writtenSamples(request));
  for (const written of [samples, (await read(text, layout)).samples, marked.slice(0, 3)])
    assert.deepEqual(
      written.map(({ labels }) => String(labels)),
      expected,
    );
  assert.ok(layout.length < 1000);
});

test('lines longer than the key of the hash are told apart, and longer than a node stores fail', async () => {
  const read = readingOf();
  const line = (length: number, end: string): string => `m{a="${'x'.repeat(length)}${end}"} 1\n`;
  assert.deepEqual(
    (await read(line(5000, '2'), (await read(line(5000, '1'))).layout)).samples.map(({ value }) => value),
    [1, 'stale'],
  );
  assert.match((await read(line(300_000, ''))).failure, /^line 1: .* more than a node stores/);
});
