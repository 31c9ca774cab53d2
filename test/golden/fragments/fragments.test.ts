// The format `census` of docs/formats/fragments.md. The bytes were written from that page, and never change.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimbalaError } from '../../../src/base/index.ts';
import { Labels } from '../../../src/model/index.ts';
import { decodeCensus, encodeCensus } from '../../../src/promql/fragments/census.ts';
import {
  decodeFragment,
  decodeNamingFragment,
  encodeFragment,
  type Fragment,
  encodeNamingFragment,
} from '../../../src/promql/fragments/fragment-frame.ts';
import { decodeFragmentRequest, encodeFragmentRequest } from '../../../src/promql/fragments/fragment-request.ts';
import { LimitedQueryControl } from '../../../src/promql/index.ts';

const serverA = { labels: Labels.of({ r: 'a' }), hex: '04 0172 0161' };
const request = {
  query: { text: 'sum(m)', startMs: 1, endMs: 1, stepMs: 0, subqueryStepMs: 2 },
  lookbackDeltaMs: 4,
  positionStart: 0,
  positionEnd: 6,
  reach: { startMs: 1, stepMs: 1, stepsCount: 1, beforeMs: 3, afterMs: 0 },
  replicaLabels: ['r'],
};
const small = (...numbers: number[]): string => numbers.map((each) => `0${each}00000000000000`).join(' ');
const requestHex = `02 03 06 73756d286d29 ${small(1, 1, 0, 2, 4)} 00 06 ${small(1, 1, 3, 0)} 01 01 0172`;

function holds<T>(
  name: string,
  hex: string,
  value: T,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
): void {
  const bytes = new Uint8Array(Buffer.from(hex.replaceAll(/\s/g, ''), 'hex'));
  test(`${name} is written and read as the page says`, () => {
    assert.deepEqual(encode(value), bytes);
    assert.deepEqual(decode(bytes), value);
  });
  test(`${name} that is cut or has a flipped bit is read, or gives an error with a code`, () => {
    const flipped = (bit: number): Uint8Array => bytes.with(bit >> 3, (bytes[bit >> 3] as number) ^ (1 << (bit & 7)));
    const damaged = Array.from({ length: 8 * bytes.length }, (_, bit) => [flipped(bit), bytes.subarray(0, bit >> 3)]);
    for (const each of damaged.flat()) {
      try {
        decode(each);
      } catch (error) {
        assert.ok(error instanceof TimbalaError && error.code !== 'ASSERTION_FAILED', String(error));
      }
    }
  });
}

for (const [task, hex] of [
  ['summary', '00'],
  ['list', '01'],
  ['alike', '03'],
] as const) {
  holds(
    `a request with the task ${task}`,
    `${requestHex} ${hex}`,
    { ...request, task },
    encodeFragmentRequest,
    decodeFragmentRequest,
  );
}

holds(
  'a request with leads',
  `${requestHex} 02 ${serverA.hex} 01 00 01 ${small(7)} 02 ${small(8)} ffffffffffffffff`,
  {
    ...request,
    task: { usual: serverA.labels, others: [{ variant: Labels.of({}), ids: [7n] }], leadless: [8n, 2n ** 64n - 1n] },
  },
  encodeFragmentRequest,
  decodeFragmentRequest,
);

holds(
  'a census',
  `01 01 ${serverA.hex} 000000000000f07f 000000000000f0ff 0000000000001040 000000000000f03f 0000000000002040 0000000000000040
   02 ${small(5, 6)}`,
  [
    {
      variant: serverA.labels,
      coverage: {
        coveredFromMs: Infinity,
        coveredToMs: -Infinity,
        gapMaxMs: 4,
        neededFromMs: 1,
        neededToMs: 8,
        intervalMinMs: 2,
      },
      ids: [5n, 6n],
    },
  ],
  encodeCensus,
  decodeCensus,
);

holds(
  'an answer to leads',
  '01 04 0169 0131 01 00 01 00 00 00 00 00',
  { named: [Labels.of({ i: '1' })], frame: Uint8Array.of(1, 0, 1, 0, 0, 0, 0, 0) },
  encodeNamingFragment,
  decodeNamingFragment,
);

const zero = '0000000000000000';
const two = '0000000000000040';
const half = '000000000000e03f';
holds<Fragment>(
  'a fragment with histograms',
  `02 00 03 09 02 00 00 00
   01 05 06 ${half} 00 02 01 04 01 00
   00 04 0169 0131 00 03 01 05
   00 ${two} 02 03 ac02 01 ${half} ${two} 00 ${zero} 02 01 00 02 00 a902 00 ${two}`,
  {
    firstStep: 0,
    stepsCount: 3,
    samplesLoadedCount: 9,
    seriesLoadedCount: 2,
    namesTaken: '',
    annotations: [],
    series: [],
    histograms: [
      {
        layout: { hints: 5, schema: 3, zeroThreshold: 0.5, customBounds: [], positive: [-1, 2], negative: [0] },
        series: {
          labels: Labels.of({}),
          first: Labels.of({ i: '1' }),
          runs: [0, 1, 2, 3],
          columns: [
            [2, 2],
            [3, 300],
            [0.5, 2],
            [0, 0],
            [1, 0],
            [0, 297],
            [2, 2],
          ].map((values) => Float64Array.from(values)),
        },
      },
    ],
  },
  encodeFragment,
  (bytes) => decodeFragment(bytes, { firstStep: 0, stepsCount: 3, columnsCount: 2 }, new LimitedQueryControl()),
);

const ofTenantsHex = requestHex.replace('02 03', '02 04');
holds(
  'a request for all tenants',
  `${ofTenantsHex} 00 03`,
  { ...request, tenants: 'all', task: 'alike' },
  encodeFragmentRequest,
  decodeFragmentRequest,
);
holds(
  'a request for two tenants',
  `${ofTenantsHex} 02 0161 0162 03`,
  { ...request, tenants: ['a', 'b'], task: 'alike' },
  encodeFragmentRequest,
  decodeFragmentRequest,
);
