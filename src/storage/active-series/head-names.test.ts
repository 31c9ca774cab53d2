import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { mib } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { Lanes, LanesReader, PagesKernel } from '../../wasm/index.ts';
import { HeadNames } from './head-names.ts';
import { SeriesName } from './series-name.ts';

const module = loadTestModule('head');
const pages = new PagesKernel(loadTestModule('pages'));
const head = new Lanes(module, { lanesCount: 4, bytesMax: 64 * mib });
const reader = new LanesReader(module, head.memories);
const register = (labels: Uint8Array): number => head.register(labels, pages.fingerprint(labels));

test('each series has the name that its labels give, whichever were asked before', async () => {
  const names = new HeadNames(reader);
  const labelSets = fc.record({
    Zone: fc.constantFrom('', '', 'a', 'z'.repeat(300)),
    __name__: fc.constantFrom('up', 'upper', 'timbala_x', 'm'),
    __replica__: fc.constantFrom('', '', 'a'),
    __tenant__: fc.constantFrom('', '', 'shop', 'bank'),
    __value_kind__: fc.constantFrom('', '', 'histogram', 'start'),
    job: fc.constantFrom('', 'timbala', 'node'),
  });
  await fc.assert(
    fc.property(labelSets, (given) => {
      const labels = encodeLabels(Labels.of(given));
      const { tenant, metric, isCounted } = new SeriesName().read(labels);
      assert.deepEqual(names.of(register(labels)), { tenant, metric, isCounted });
    }),
    { numRuns: 2000 },
  );
});

test('the labels of a metric are read once in each lane', ({ mock }) => {
  const names = new HeadNames(reader);
  const identity = mock.method(reader, 'identity');
  for (let pod = 0; pod < 300; pod++) {
    names.of(register(encodeLabels(Labels.of({ __name__: `m${pod % 3}`, __tenant__: 'shop', pod: `${pod}` }))));
  }
  assert.equal(identity.mock.callCount(), 3 * head.lanesCount);
});
