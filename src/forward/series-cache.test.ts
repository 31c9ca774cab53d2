import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, kib, mib, minuteMs } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import type { Relabeling } from '../relabel/index.ts';
import { encodeLabelFields } from '../wire/index.ts';
import { OutgoingCache } from './series-cache.ts';

const fieldsOf = (labels: Record<string, string>) => encodeLabelFields(Labels.of(labels).entries());

/** Its relabeling drops every tenth pod, and gives the copies of a pod the same labels. */
function openCache(bytesMax: number) {
  let missesCount = 0;
  const relabel: Relabeling = (labels) => {
    missesCount++;
    return labels.get('pod').endsWith('0') ? undefined : labels.with('copy', '');
  };
  const cache = new OutgoingCache(Labels.of({ site: 'north' }), relabel, bytesMax);
  /** Gives each pod a time of its own. Returns how many were relabeled, and how many had that time already. */
  function visit(first: number, end: number, copy = 'a'): [number, number] {
    let knownCount = (missesCount = 0);
    for (let pod = first; pod < end; pod++) {
      const labels = { __name__: 'up', pod: String(pod) };
      const { buffer, length } = fieldsOf({ ...labels, copy });
      const series = cache.find(new DataView(buffer), 0, length);
      assert.equal(typeof series === 'string' && series, pod % 10 === 0 && 'filtered');
      if (typeof series === 'string') continue;
      assert.deepEqual(series.records.bytes(series.start, series.end), fieldsOf({ ...labels, site: 'north' }));
      if (series.newestMs === pod) knownCount++;
      else assert.equal(series.newestMs, -Infinity);
      series.newestMs = pod;
    }
    return [missesCount, knownCount];
  }
  return { cache, visit };
}

test('series keep their labels and times through growth and sweeps, until they have been away for a whole period', () => {
  const { cache, visit } = openCache(mib);
  assert.deepEqual(visit(0, 1000), [1000, 0]);
  assert.deepEqual(visit(0, 1000, 'b'), [1000, 900]);
  cache.sweep(0);
  assert.deepEqual(visit(500, 1000), [0, 450]);
  cache.sweep(hourMs);
  assert.deepEqual(visit(0, 1000), [500, 450]);
  assert.deepEqual(visit(0, 1000, 'b'), [1000, 900]);
});

test('a full cache keeps its first series, relabels the others each time, and soon replaces those that have ended', () => {
  const { cache, visit } = openCache(20 * kib);
  visit(0, 1000);
  assert.deepEqual(visit(0, 100), [0, 90]);
  assert.deepEqual(visit(900, 1000), [100, 0]);
  cache.sweep(0);
  cache.sweep(2 * minuteMs);
  visit(900, 1000);
  assert.deepEqual(visit(900, 1000), [0, 90]);
});
