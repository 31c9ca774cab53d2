// The translation with the kernel must equal that without it, and the kernel must really write the points of known series.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { atMs, attributesOf, type Json, otlpJson } from '../../../test/fixtures/wire/otlp-requests.ts';
import { RandomOtlp } from '../../../test/fixtures/wire/random-otlp.ts';
import { mutated } from '../../../test/support/mutations.ts';
import { casesCount, testRandom } from '../../../test/support/seeds.ts';
import { errorMessage, hasCode, kib, mib } from '../../base/index.ts';
import { otlpKeyBytes } from '../../wasm/index.ts';
import { FieldReader } from '../field-reader.ts';
import { unwrapSnappy } from '../snappy.ts';
import { protobufOfJson } from './json.ts';
import { newOtlpKernel } from './known-points.ts';
import { LabelCache } from './label-cache.ts';
import { type OtlpSettings, usualOtlpSettings } from './settings.ts';
import { translateOtlp } from './translate.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** All that a body says, without the numbers of its symbols. Metadata may be repeated, so each series shows that which is in force. */
function contentOf(body: Uint8Array): string[] {
  const symbols: string[] = [];
  const described = new Map<string, string>();
  const textsOf = (reader: FieldReader): (string | undefined)[] => {
    const references: number[] = [];
    reader.varints(references);
    return references.map((reference) => symbols[reference]);
  };
  const seriesOf = (series: FieldReader): string => {
    const parts: unknown[] = [];
    let name = '';
    while (series.next()) {
      if (series.field === 1) name = String((parts[parts.push(textsOf(series)) - 1] as string[])[1]);
      else if (series.field <= 3) parts.push(series.field, hex(series.bytes()));
      else if (series.field === 4) {
        const exemplar = series.message();
        exemplar.next();
        parts.push(textsOf(exemplar), exemplar.rawText());
      } else {
        const metadata = series.message();
        const fields = [] as unknown[];
        while (metadata.next()) fields.push(metadata.field === 1 ? metadata.unsigned() : symbols[metadata.unsigned()]);
        described.set(name, JSON.stringify(fields));
      }
    }
    return JSON.stringify([...parts, described.get(name)]);
  };
  const all: string[] = [];
  for (const request = FieldReader.of(unwrapSnappy(body, 32 * mib)); request.next();) {
    if (request.field === 4) symbols.push(request.text());
    else all.push(seriesOf(request.message()));
  }
  // The storage finds the metric of metadata by this symbol.
  assert.equal(symbols.lastIndexOf('__name__'), 1);
  return all;
}

/** Counts the points whose labels the translator has looked up. */
class CountingCache extends LabelCache {
  lookupsCount = 0;

  override labelsOf(...given: Parameters<LabelCache['labelsOf']>): ReturnType<LabelCache['labelsOf']> {
    this.lookupsCount++;
    return super.labelsOf(...given);
  }
}

/** Translates each request in both ways. */
class Twins {
  readonly kernel;
  plain = new CountingCache(mib);
  helped = new CountingCache(mib);

  constructor(kernelBytes = 4 * mib) {
    this.kernel = newOtlpKernel(loadTestModule('otlp'), new Uint8Array(otlpKeyBytes).fill(7), kernelBytes);
  }

  reload(changes: Partial<OtlpSettings>): void {
    this.plain = new CountingCache(mib, { ...usualOtlpSettings, ...changes });
    this.helped = new CountingCache(mib, { ...usualOtlpSettings, ...changes });
  }

  /** Returns how many points the translator has looked at beside the kernel, and how many alone. */
  compare(request: Uint8Array): { leftCount: number; pointsCount: number; isRefused: boolean } {
    this.plain.lookupsCount = this.helped.lookupsCount = 0;
    const [expected, found] = [this.plain, this.helped].map((labels) => {
      try {
        const { bodies, ...rest } = translateOtlp(
          request,
          64 * mib,
          labels,
          labels === this.helped ? this.kernel : undefined,
        );
        return { ...rest, bodies: bodies.map(contentOf) };
      } catch (error) {
        assert.ok(hasCode(error, 'WIRE_CORRUPT'), error as Error);
        return errorMessage(error);
      }
    });
    assert.deepEqual(found, expected);
    return {
      leftCount: this.helped.lookupsCount,
      pointsCount: this.plain.lookupsCount,
      isRefused: typeof expected === 'string',
    };
  }
}

const reloads: readonly Partial<OtlpSettings>[] = [
  { derivesInstance: false },
  { derivesInstance: true },
  { translationStrategy: 'NoTranslation', promotedAttributes: ['host.name'] },
  { promotesScope: true },
  { convertsHistograms: true },
  {},
];

test('seeded requests, a tenth of them damaged, give the same translation, also across reloads and the start of derived instances', (t) => {
  const random = testRandom();
  const requests = new RandomOtlp(random);
  const twins = new Twins();
  const totals = { leftCount: 0, pointsCount: 0, refusedCount: 0 };
  for (const changes of reloads) {
    twins.reload(changes);
    for (let count = casesCount(200, 10_000); count > 0; count--) {
      const request = requests.request();
      const { leftCount, pointsCount, isRefused } = twins.compare(
        count % 10 === 0 ? mutated(request, random) : request,
      );
      totals.leftCount += leftCount;
      totals.pointsCount += pointsCount;
      totals.refusedCount += Number(isRefused);
    }
  }
  t.diagnostic(JSON.stringify(totals));
  assert.ok(totals.leftCount < 0.8 * totals.pointsCount && totals.refusedCount > 0);
});

const cumulative = { aggregationTemporality: 2 };
const exemplars = [{ ...atMs(1), asDouble: 1, traceId: 'ab'.repeat(16), filteredAttributes: attributesOf({ a: 'b' }) }];
const pointsOf = (count: number, fields: Json, first = 0): Json[] =>
  Array.from({ length: count }, (_, at) => ({
    attributes: attributesOf({ id: `${first + at}` }),
    ...atMs(1000),
    ...fields,
  }));
const requestOf = (...data: Json[]): Uint8Array =>
  protobufOfJson(
    otlpJson(
      { 'service.name': 'shop' },
      data.map((each, at) => ({ name: `m${at}`, ...each })),
    ),
  ).slice();
const gauges = (count: number, first = 0): Json => ({ gauge: { dataPoints: pointsOf(count, { asInt: 1 }, first) } });

test('of known series, with exemplars and deltas too, the translator looks only at single points', () => {
  const twins = new Twins();
  const buckets = { count: 3, bucketCounts: [1, 2], explicitBounds: [1], exemplars };
  const exponential = { count: 3, positive: { bucketCounts: [1, 2] }, exemplars };
  const requestWith = (...further: Json[]): Uint8Array =>
    requestOf(
      ...[1, 2].flatMap((aggregationTemporality) => [
        {
          sum: {
            aggregationTemporality,
            dataPoints: [...pointsOf(5, { asInt: 1, exemplars }), ...further, ...pointsOf(5, {}, 5)],
          },
        },
        { histogram: { aggregationTemporality, dataPoints: pointsOf(10, buckets) } },
        { exponentialHistogram: { aggregationTemporality, dataPoints: pointsOf(10, exponential) } },
      ]),
    );
  const leftOf = (...further: Json[]): number => twins.compare(requestWith(...further)).leftCount;
  assert.deepEqual([leftOf(), leftOf()], [60, 0]);
  const added = pointsOf(1, { asInt: 1 }, 100);
  assert.deepEqual([leftOf(...added), leftOf(...added)], [2, 0]);
  assert.equal(leftOf(...pointsOf(1, { flags: 1 }, 100)), 2, 'stale points');
});

test('bodies end at the same series, by their number and by the size of their labels', () => {
  const twins = new Twins();
  const bounds = Array.from({ length: 200 }, (_, at) => at);
  const histograms = {
    histogram: { ...cumulative, dataPoints: pointsOf(50, { bucketCounts: bounds, explicitBounds: bounds }) },
  };
  const wide = {
    gauge: {
      dataPoints: pointsOf(600, {}).map((point, at) => ({
        ...point,
        attributes: attributesOf({ a: `${at}`.repeat(2000) }),
      })),
    },
  };
  for (const request of [requestOf(gauges(9000)), requestOf(histograms), requestOf(wide, wide)]) {
    twins.reload({});
    twins.compare(request);
    const { leftCount, pointsCount } = twins.compare(request);
    assert.ok(request.length > mib || leftCount < pointsCount / 10, `${leftCount} of ${pointsCount}`);
  }
});

test('the kernel works on in a request that is larger than its window', () => {
  const twins = new Twins(16 * mib);
  const request = requestOf(
    ...Array.from({ length: 200 }, () => ({ ...gauges(20), description: 'x'.repeat(8000), unit: '' })),
  );
  const large = Buffer.concat([request, request, request, request]);
  twins.compare(request);
  assert.ok(large.length > 6 * mib);
  assert.ok(twins.compare(large).leftCount < 100);
});

test('a full kernel keeps what it knows, and learns again only after it has left many times as much', (t) => {
  const twins = new Twins(64 * kib);
  const learning = t.mock.method(twins.kernel, 'learn');
  const fleet = requestOf(gauges(1000));
  twins.compare(fleet);
  const knownCount = 1000 - twins.compare(fleet).leftCount;
  const lessonsCount = learning.mock.callCount();
  assert.ok(knownCount > 100 && knownCount < 1000, `${knownCount}`);
  assert.deepEqual([1000 - twins.compare(fleet).leftCount, learning.mock.callCount()], [knownCount, lessonsCount]);
  const successors = requestOf(gauges(100, 5000));
  const leftCounts = Array.from({ length: knownCount / 5 }, () => twins.compare(successors).leftCount);
  assert.deepEqual([leftCounts[10], leftCounts.at(-1)], [100, 0]);
});
