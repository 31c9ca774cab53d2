import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commonFormats, type Formats, ownEdition, ownFormats } from './formats.ts';
import { ClusterState } from './cluster-state/index.ts';
import { testMember } from '../../test/fixtures/cluster/member.ts';

const lastRelease: Formats = new Map([['samples', 1]]);
const allFormats = {
  samples: 1,
  record: 1,
  deletes: 1,
  report: 1,
  spans: 1,
  histograms: 1,
  metadata: 1,
  pieces: 1,
  census: 1,
  early: 1,
  documents: 1,
  horizons: 1,
  limits: 1,
  tenants: 1,
  scraping: 1,
  problems: 1,
  scraped: 1,
  generated: 1,
  changes: 1,
  agreement: 1,
  room: 1,
  gaps: 1,
  bitmaps: 1,
  compressed: 1,
  usage: 1,
  selectors: 1,
  vouchers: 1,
  news: 1,
};

test('a format is common when every member reads it, by its last list, else by the cluster state', () => {
  const told = new Map<string, Formats>();
  const common = (formatOfC: number): object => {
    const members = [testMember('a'), testMember('b', { format: ownEdition }), testMember('c', { format: formatOfC })];
    const clusterState = members.reduce((some, each) => some.with(each), ClusterState.empty('c1'));
    return Object.fromEntries(commonFormats(clusterState, 'a', (node) => told.get(node)));
  };
  assert.deepEqual(common(1), { samples: 1 });
  assert.deepEqual(common(ownEdition), allFormats);
  assert.deepEqual(common(ownEdition + 7), allFormats, 'a later version reads all that this one does');
  told.set('b', lastRelease);
  assert.deepEqual(
    common(ownEdition),
    { samples: 1 },
    'it went back to an older version, whatever the cluster state says',
  );
  told.set('b', new Map([...ownFormats, ['samples', 3]]));
  assert.deepEqual(common(ownEdition), allFormats);
});

test('who is no member any more holds up no format', () => {
  const clusterState = ClusterState.empty('c1')
    .with(testMember('a'))
    .with(testMember('b', { state: 'removed', format: 1 }));
  assert.deepEqual(Object.fromEntries(commonFormats(clusterState, 'a', () => undefined)), allFormats);
});
