// The import restores what a format has written, for any labels, times and bits. src/cli/export.long.test.ts tests this with
// real nodes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { sampleLine, samplesOf } from '../../test/fixtures/import/text-import.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';
import { Labels, SampleBuffer } from '../model/index.ts';
import { TextKernel } from '../wasm/index.ts';
import { guardFormula, unguardFormula } from '../wire/index.ts';
import { csvFormat } from './csv.ts';
import type { ExportedPiece, ExportSource, TextExportFormat } from './format.ts';
import { JsonLines, jsonLinesFormat } from './json-lines.ts';
import { openMetricsFormat } from './openmetrics.ts';
import { TextWriter } from './text.ts';

interface TestSample {
  readonly timeMs: number;
  readonly high: number;
  readonly low: number;
}

type TestSeries = readonly [labels: Labels, samples: readonly TestSample[]];

function sourceOf(series: readonly TestSeries[]): ExportSource & { readonly leftOut: string[] } {
  const leftOut: string[] = [];
  return {
    leftOut,
    range: { startMs: 0, endMs: 2 ** 43 },
    labelNames: async () => [...new Set(series.flatMap(([labels]) => labels.entries().map(([name]) => name)))].sort(),
    async *pieces(): AsyncGenerator<ExportedPiece> {
      const samples = new SampleBuffer(1);
      for (const [labels, given] of series) {
        samples.clear();
        samples.reserve(given.length);
        for (const { timeMs, high, low } of given) {
          samples.timestampsMs[samples.count] = timeMs;
          samples.valueHalves[2 * samples.count] = low;
          samples.valueHalves[2 * samples.count++ + 1] = high;
        }
        yield { labels, samples };
      }
    },
    leaveOut: (count, what) => void leftOut.push(`${count} ${what}`),
  };
}

async function textOf(format: TextExportFormat, source: ExportSource): Promise<string> {
  let all = '';
  for await (const part of format.text(source)) all += Buffer.from(part).toString();
  return all;
}

const textFormats = { openmetrics: openMetricsFormat, jsonl: jsonLinesFormat, csv: csvFormat };

const stale = { high: 0x7ff00000, low: 2 };
const usualNan = { high: 0x7ff80000, low: 1 };
const isNan = ({ high, low }: TestSample): boolean =>
  high % 2 ** 31 > 0x7ff00000 || (high % 2 ** 31 === 0x7ff00000 && low > 0);

// Includes signs with a meaning in one of the formats, and names of CSV columns.
const text = fc.oneof(
  fc.string({ unit: fc.constantFrom(...'\'"=+-@,;\\{}#\t\r\n \0\u00a0aé😀'), minLength: 1, maxLength: 6 }),
  fc.constantFrom('time', 'Value', 'metric', 'label:x', '__proto__', 'null', '1,5', '7'),
);
const labels = fc
  .tuple(text, fc.dictionary(text, text, { maxKeys: 3 }))
  .map(([name, others]) => Labels.of([...Object.entries(others), ['__name__', name]]));
const half = fc.nat(2 ** 32 - 1);
const bits = fc.oneof(
  fc.record({ high: half, low: half }),
  fc.constantFrom(
    stale,
    usualNan,
    ...[0x7ff00000, 0xfff00000, 0x80000000, 0x7ff80000].map((high) => ({ high, low: 0 })),
  ),
);
const firstMs = Date.UTC(1973, 4);
const samples = fc
  .array(fc.tuple(fc.integer({ min: firstMs, max: Date.UTC(2100, 0) }), bits), { minLength: 1, maxLength: 5 })
  .map((given) => given.map(([timeMs, { high, low }]) => ({ timeMs, high, low })));
const series = fc.uniqueArray(fc.tuple(labels, samples), {
  selector: ([each]) => each.key(),
  minLength: 1,
  maxLength: 4,
});

const lineOf = (each: Labels, { timeMs, high, low }: TestSample): string =>
  sampleLine(each.toString(), timeMs, high, low);

for (const [name, format] of Object.entries(textFormats)) {
  test(`the import restores an export to ${name}`, async () => {
    await fc.assert(
      fc.property(series, async (given) => {
        const source = sourceOf(given);
        const read = await samplesOf(await textOf(format, source), {
          reading: { format: name as keyof typeof textFormats },
        });
        const isHeld = name !== 'openmetrics' && name !== 'csv';
        const held = given.flatMap(([each, its]) =>
          its.flatMap((sample) => {
            if (isHeld || !isNan(sample)) return [lineOf(each, sample)];
            // OpenMetrics and CSV have only one NaN.
            return sample.high === stale.high && sample.low === stale.low
              ? []
              : [lineOf(each, { ...sample, ...usualNan })];
          }),
        );
        assert.deepEqual(read, held.sort());
        assert.equal(
          source.leftOut.length > 0,
          given.some(([, its]) => its.some(({ high, low }) => high === stale.high && low === stale.low)) && !isHeld,
        );
      }),
      { numRuns: 100 },
    );
  });
}

test('the kernel writes the same JSON lines', async () => {
  const kernel = new TextKernel(loadTestModule('text'));
  const round = fc.tuple(fc.integer({ min: -999, max: 999 }), fc.integer({ min: -12, max: 22 }));
  const value = fc.oneof(
    fc.double(),
    fc.maxSafeInteger(),
    round.map(([digits, exponent]) => Number(`${digits}e${exponent}`)),
  );
  await fc.assert(
    fc.property(
      fc.array(value, { minLength: 1, maxLength: 20 }),
      fc.integer({ min: -(2 ** 43), max: 2 ** 43 }),
      (values, timeMs) => {
        const given = new SampleBuffer(2 * kernel.samplesMax);
        given.values.fill(0.1).set(values);
        given.timestampsMs.fill(timeMs);
        const [expected, found] = [undefined, kernel].map((each) => {
          const writer = new TextWriter();
          new JsonLines(writer, each).write(given, 0, given.values.length - 1);
          return Buffer.from(writer.take()).toString();
        });
        assert.equal(found, expected);
      },
    ),
    { numRuns: 100 },
  );
});

test('no cell begins with a sign that a spreadsheet evaluates, wherever it divides the text', async () => {
  await fc.assert(
    fc.property(text, (given) => {
      const guarded = guardFormula(given);
      assert.equal(unguardFormula(guarded), given);
      for (const cell of guarded.split(/[;\t\r\n]/)) assert.doesNotMatch(cell, /^[=+\-@]/);
    }),
    { numRuns: 1000 },
  );
});

test('each format has the form that its other readers expect', async () => {
  const cpu = Labels.of({ __name__: 'cpu', host: 'a,b', mode: '=1+1' });
  const one: TestSeries = [
    cpu,
    [
      { timeMs: 1704067200500, high: 0x3ff80000, low: 0 },
      { timeMs: 1704067201000, ...stale },
    ],
  ];
  const written = await Promise.all(Object.values(textFormats).map((format) => textOf(format, sourceOf([one]))));
  assert.deepEqual(written, [
    'cpu{host="a,b",mode="=1+1"} 1.5 1704067200.500\n# EOF\n',
    '{"metric":{"__name__":"cpu","host":"a,b","mode":"=1+1"},"values":[1.5,null],"timestamps":[1704067200500,1704067201000]}\n',
    `time,value,metric,host,mode\n2024-01-01T00:00:00.500Z,1.5,cpu,"a,b",'=1+1\n`,
  ]);
});

test('CSV counts the samples of a series that has a label without a column, and does not write them without it', async () => {
  const source = sourceOf([[Labels.of({ __name__: 'late', host: 'a' }), [{ timeMs: firstMs, ...usualNan }]]]);
  assert.equal(await textOf(csvFormat, { ...source, labelNames: async () => ['__name__'] }), 'time,value,metric\n');
  assert.deepEqual(source.leftOut, ['1 newly labelled sample']);
});
