// Whatever form a sender gives its request, forwarding finds the samples in it that storage accepts, and no others.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  type ReferenceBatch,
  referenceRequest,
  referenceSymbolizedRequest,
} from '../../test/fixtures/wasm/wire-reference.ts';
import { bytesField, maxMs, minMs, writeRequest } from '../../test/fixtures/wasm/wire-requests.ts';
import { symbolizedRequest } from '../../test/fixtures/wasm/wire-symbols.ts';
import { packRequest, wrapSnappy } from '../wire/index.ts';
import { readersOf } from './batch-points.ts';
import { sourceLabelsOf } from './source-labels.ts';
import { SnappyKernel } from '../wasm/index.ts';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';

const snappy = new SnappyKernel(loadTestModule('snappy'));

const bounds = [BigInt(minMs), BigInt(maxMs)] as const;

/** Sorted, because the reference decoder keeps floats and histograms apart. */
const storedOf = ({ rows }: ReferenceBatch): string[] =>
  rows
    .flatMap(({ labels, samples, histograms }) =>
      labels ? [...samples, ...histograms].map((sample) => `${labels} ${sample.join(' ')}`) : [],
    )
    .sort();

for (const [version, requests, decode] of [
  [1, writeRequest, referenceRequest],
  [2, symbolizedRequest, referenceSymbolizedRequest],
] as const) {
  test(`the points of any request of remote write ${version}.0 are those of the reference decoder`, async () => {
    const property = fc.property(requests, (request) => {
      const pushed = { version, times: { fromMs: minMs, toMs: maxMs } };
      const batch = { tenant: '', isOfRules: false, queuedMs: 0, pushed, packed: packRequest(wrapSnappy(request)) };
      const found: string[] = [];
      for (const point of readersOf(batch, snappy)) {
        while (point.next()) {
          if (point.kind === 'metadata' || point.kind === 'exemplar') continue;
          const { buffer, byteOffset } = point.view;
          const labels = new Uint8Array(buffer, byteOffset + point.labelsStart, point.start - point.labelsStart);
          const alone = referenceRequest(bytesField(1, Buffer.concat([labels, point.field()])), ...bounds);
          const [row] = alone.rows;
          if (!row) continue;
          assert.equal(sourceLabelsOf(labels, true) !== undefined, row.labels !== undefined);
          if (point.kind !== 'malformed')
            assert.equal(point.timeMs, Number([...row.samples, ...row.histograms][0]?.[0] ?? point.timeMs));
          found.push(...storedOf(alone));
        }
      }
      assert.deepEqual(found.sort(), storedOf(decode(request, ...bounds)));
    });
    await fc.assert(property, { numRuns: 300 });
  });
}
