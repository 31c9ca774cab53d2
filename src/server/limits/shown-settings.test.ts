import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../base/index.ts';
import { parseLimits } from '../../limits/index.ts';
import { parseConfig } from '../common/config.ts';
import { bucketGroup } from '../bucket/section.ts';
import type { FileInForce } from '../common/feature.ts';
import { type SettingsInForce, limitGroups } from './shown-settings.ts';

const file: FileInForce = {
  path: 'node.yml',
  mistake: '',
  limitsSource: 'none',
  otherLimitsFile: undefined,
  declined: [],
  has: () => true,
  placeOf: (keys) => keys.join('/'),
  offer: () => assert.fail(),
};
const pageOf = (sources: Partial<SettingsInForce>) =>
  limitGroups({ file, limits: undefined, config: parseConfig({}, 'host'), clusterRetentionMs: undefined, ...sources });

test('limits name the file only if they come from it, and the command only if it would work', () => {
  const limits = parseLimits(`tenants: {shop: {drop: ['{a="b"}']}}`, 'limits');
  const cases = [
    ['own-file', 'file', 'timbala/limits/tenants/shop/drop/0', /^Edit `drop` .* in `node.yml`/],
    ['other-file', 'file', null, /give all members the same file/],
    ['api', 'api', null, /timbala config set limits/],
  ] as const;
  for (const [limitsSource, source, place, change] of cases) {
    const { drops } = pageOf({ limits, file: { ...file, limitsSource } });
    assert.deepEqual(drops.settings, [{ name: 'drop', tenant: 'shop', match: null, value: '{a="b"}', source, place }]);
    assert.match(drops.change, change);
    assert.equal(drops.change.includes('timbala config'), source === 'api');
  }
});

test("retention is that of the cluster, also if this node's option says otherwise", () => {
  const config = parseConfig({ retention: '500GB,30d' }, 'host');
  const shown = (clusterRetentionMs: number): unknown[] =>
    pageOf({ config, clusterRetentionMs }).retention.settings.map(({ value, place }) => [value, place]);
  const size = ['500GB', '--retention'];
  assert.deepEqual(shown(30 * dayMs), [['30d', '--retention'], size]);
  assert.deepEqual(shown(90 * dayMs), [['90d', null], size]);
});

test("the variable of an option is named, and so is another member's file", () => {
  const config = parseConfig({ retention: '30d' }, 'host', [], ['retention']);
  const otherLimitsFile = { path: 'b.yml', lines: { '["timbala","limits","series"]': 7 }, member: 'b:7946' };
  const limits = parseLimits('series: 5', 'limits');
  const page = pageOf({ config, limits, file: { ...file, limitsSource: 'other-file', otherLimitsFile } });
  assert.equal(page.retention.settings[0]?.place, 'TIMBALA_RETENTION');
  assert.match(page.retention.change, /another `TIMBALA_RETENTION`/);
  assert.equal(page.limits.settings[0]?.place, 'b.yml, line 7, on the member b:7946');
});

test('no password in an address is shown', () => {
  for (const url of ['s3://key:secret@metrics/a', 's3:key:sec/secret@metrics', 'https://metrics/?token=secret']) {
    const bucket = { place: { url, endpoint: url }, afterMs: Infinity };
    const text = JSON.stringify(bucketGroup(file, bucket).settings);
    assert.ok(text.includes('metrics') && !text.includes('secret'), text);
  }
});
