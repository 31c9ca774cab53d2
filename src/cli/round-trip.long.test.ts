// An export, imported into an empty node, gives back all that its format holds, and the export counts the rest. The
// nodes are asked by remote read, without the code of the export.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { importPorts } from '../../test/fixtures/import/ports.ts';
import { SimDisk } from '../../sim/disk.ts';
import { hourMs, SeededRandom } from '../base/index.ts';
import { directorySource } from '../import/index.ts';
import { sampleLine } from '../../test/fixtures/import/text-import.ts';
import { isStaleMarker, Labels, SampleBuffer } from '../model/index.ts';
import { countingHistograms } from '../../test/fixtures/model/histograms.ts';
import { SystemClock } from '../node/index.ts';
import { postWrite, startTestNode, type TestNode, writeHeaders } from '../../test/fixtures/server/node.ts';
import {
  encodeHistogramMessage,
  encodeLabelFields,
  encodeReadRequest,
  readChunkFrames,
  WriteRequestBuilder,
  wrapSnappy,
} from '../wire/index.ts';
import { chunkEncoding, FloatChunkDecoder } from '../wire/prometheus-chunks/index.ts';
import { parseArguments } from './arguments.ts';
import { runExportCommand } from './export.ts';
import { runImportCommand } from './import.ts';
import { runTextImport } from './import-text.ts';

const startMs = Date.UTC(2024, 0, 1);
/** Before the nodes' own metrics. */
const endMs = startMs + 5 * hourMs;

// Signs with a meaning in one of the formats, or for a decoder, and names of CSV columns.
const text = fc.oneof(
  fc.string({
    unit: fc.constantFrom(...'\'"=+-@,;|\\{}#\t\r\n \0\u00a0\u2028\ufefftxé😀'),
    minLength: 1,
    maxLength: 5,
  }),
  fc.constantFrom(
    'time',
    'Value',
    'Value #A',
    'metric',
    'label:x',
    '__proto__',
    'null',
    '1,5',
    'a{b="c"}',
    'a',
    '\ufeffa',
  ),
);
const half = fc.nat(2 ** 32 - 1);
const specials = [
  [0x7ff00000, 2],
  [0x7ff80000, 1],
  [0x7ff80000, 0],
  [0xfff00000, 0],
  [0x80000000, 0],
] as const;
const samples = fc.uniqueArray(
  fc.tuple(fc.integer({ min: startMs, max: endMs }), fc.oneof(fc.tuple(half, half), fc.constantFrom(...specials))),
  { selector: ([timeMs]) => timeMs, minLength: 1, maxLength: 4 },
);
const servers = fc.constantFrom<Record<string, string>[]>(
  [{}],
  [{ __replica__: 'a' }, { __replica__: 'b\n' }],
  [{ replica: 'a' }, { replica: 'b' }, {}],
);
const target = fc.record({
  labels: fc
    .tuple(text, fc.dictionary(text, text, { maxKeys: 3 }))
    .map(([name, others]) => Labels.of([...Object.entries(others), ['__name__', name]])),
  servers,
  samples: fc.array(samples, { minLength: 3, maxLength: 3 }),
  hasHistogram: fc.boolean(),
});
const targets = fc.uniqueArray(target, { selector: ({ labels }) => labels.key(), minLength: 25, maxLength: 40 });
type Targets = typeof targets extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns the number of samples. */
async function fill({ url }: TestNode, given: Targets): Promise<number> {
  const builder = new WriteRequestBuilder();
  const histograms = countingHistograms(new SeededRandom(1), 1, 5).map((each) =>
    encodeHistogramMessage(each, startMs - 1),
  );
  for (const each of given) {
    for (const [index, server] of each.servers.entries()) {
      const fields = encodeLabelFields(Labels.of([...each.labels.entries(), ...Object.entries(server)]).entries());
      const own = (each.samples[index] ?? []).toSorted(([a], [b]) => a - b);
      const values = new Float64Array(Uint32Array.from(own.flatMap(([, [high, low]]) => [low, high])).buffer);
      const timesMs = own.map(([timeMs]) => timeMs);
      builder.addSeries(fields, timesMs, values, 0, own.length, each.hasHistogram ? histograms : []);
    }
  }
  const { samplesCount } = builder;
  const answer = await postWrite(url, wrapSnappy(builder.take()));
  assert.deepEqual([answer.status, answer.headers.get('x-timbala-skipped-samples')], [204, null]);
  return samplesCount;
}

interface Stored {
  readonly line: string;
  readonly kind: 'native histogram' | 'stale marker' | 'NaN' | 'number';
}

async function storedIn({ url }: TestNode): Promise<Stored[]> {
  const matchers = [
    { name: '__name__', operator: '!=', value: '' },
    { name: '__replica__', operator: '!=', value: 'none' },
  ] as const;
  const body = wrapSnappy(encodeReadRequest([{ startMs: 0, endMs, matchers }], 'chunks'));
  const answer = await fetch(`${url}/api/v1/read`, { method: 'POST', headers: writeHeaders, body });
  const stored: Stored[] = [];
  for await (const { labels, chunks } of readChunkFrames(answer.body ?? assert.fail())) {
    const series = JSON.stringify(labels.flat().map((bytes) => Buffer.from(bytes).toString()));
    const floats = new SampleBuffer();
    for (const { encoding, data } of chunks) {
      if (encoding === chunkEncoding.xor) new FloatChunkDecoder().decode(encoding, data, floats);
      else {
        // A chunk begins with the number of its samples. A stale marker that ends histograms is one of them.
        const line = `${series} ${Buffer.from(data).toString('hex')}`;
        for (let i = 0; i < (data[1] as number); i++) stored.push({ line, kind: 'native histogram' });
      }
    }
    for (let i = 0; i < floats.count; i++) {
      const [low = 0, high = 0] = floats.valueHalves.subarray(2 * i);
      const nan = isStaleMarker(high, low) ? 'stale marker' : 'NaN';
      const line = sampleLine(series, floats.timestampsMs[i] as number, high, low);
      stored.push({ line, kind: Number.isNaN(floats.values[i]) ? nan : 'number' });
    }
  }
  return stored;
}

/** Returns what the export says. */
async function transfer(from: TestNode, to: TestNode, format: string): Promise<string> {
  const exporting = parseArguments(
    ['export', '--partial', `--format=${format}`, '--output=x', `--end=${endMs}`, `--http-addr=${from.url}`],
    {},
  );
  const importing = parseArguments(['import', 'x', `--http-addr=${to.url}`], {});
  assert.ok(exporting.kind === 'export' && importing.kind === 'import');
  let told = '';
  let written = '';
  const disk = new SimDisk();
  const ports = { clock: new SystemClock(), isTerminal: false, tell: () => {}, print: () => {} };
  await runExportCommand(exporting, {
    ...ports,
    tell: (said) => void (told += said),
    writeText: async (parts) => {
      written = Buffer.concat(await Array.fromAsync(parts)).toString();
    },
    openDirectory: () => disk,
  });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(written);
  }
  if (format === 'tsdb') await runImportCommand(importing, importPorts(directorySource(disk), ports.tell));
  else
    await runTextImport(importing, {
      ...ports,
      tell: assert.fail,
      file: { name: 'x', sizeBytes: undefined, chunks: chunks() },
    });
  return told;
}

async function withNode(use: (node: TestNode) => Promise<void>): Promise<void> {
  const started = await startTestNode(undefined, { retention: '100y', 'replica-labels': 'replica' });
  await use(started).finally(() => started.node.close());
}

const notHeld: Readonly<Record<string, readonly Stored['kind'][]>> = {
  openmetrics: ['native histogram', 'stale marker'],
  jsonl: ['native histogram'],
  csv: ['native histogram', 'stale marker'],
  tsdb: [],
};

async function checkFormat(
  source: TestNode,
  stored: readonly Stored[],
  format: string,
  empty: TestNode,
): Promise<void> {
  const told = await transfer(source, empty, format);
  const held = stored.filter(({ kind }) => !notHeld[format]?.includes(kind));
  // OpenMetrics and CSV have only one NaN.
  const lines = held.map(({ line, kind }) =>
    ['openmetrics', 'csv'].includes(format) && kind === 'NaN' ? `${line.slice(0, -16)}7ff8000000000001` : line,
  );
  assert.deepEqual((await storedIn(empty)).map(({ line }) => line).sort(), lines.sort(), format);
  assert.match(told, new RegExp(`^Exported: ${held.length} samples`));
  for (const left of notHeld[format] ?? []) {
    const count = stored.filter(({ kind }) => kind === left).length;
    assert.equal(told.includes(`Left out: ${count} ${left}`), count > 0, told);
  }
}

test('each format gives back what it holds of hostile labels and of pairs, and the export counts the rest', async () => {
  await fc.assert(
    fc.property(targets, (given) =>
      withNode(async (source) => {
        const samplesCount = await fill(source, given);
        const stored = await storedIn(source);
        assert.equal(stored.length, samplesCount);
        for (const format of Object.keys(notHeld))
          await withNode((empty) => checkFormat(source, stored, format, empty));
      }),
    ),
    // Shrinking would start thousands of nodes.
    { numRuns: 2, endOnFailure: true },
  );
});
