// The labels that Prometheus does not give: a derived `instance`, and that of deltas.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atMs, attributesOf, otlpJson, samplesIn, translated } from '../../../test/fixtures/wire/otlp-requests.ts';
import { type OtlpSettings, usualOtlpSettings } from './settings.ts';

type Attributes = Record<string, string>;

function samplesOf(resource: Attributes, settings: Partial<OtlpSettings> = {}, own: Attributes = {}): string[] {
  const dataPoints = [{ ...atMs(1000), asInt: 1, attributes: attributesOf(own) }];
  const request = otlpJson(resource, [{ name: 'g', gauge: { dataPoints } }]);
  return samplesIn(translated(request, undefined, { ...usualOtlpSettings, ...settings }));
}

const instanceOf = (...given: Parameters<typeof samplesOf>): string | undefined =>
  /\binstance="(.*?)"/.exec(samplesOf(...given)[0] ?? '')?.[1];

const web = { 'service.name': 'shop', 'host.name': 'web-1' };
// Stored series have these values, and docs/formats/labels.md lists them.
const ofWeb = 'resource-e2fa0dbdf584842e';
const ofProcess = 'resource-5149590c3007afb4';

test('the hash never changes, and depends only on the attributes that become no label', () => {
  assert.equal(instanceOf(web), ofWeb);
  assert.equal(instanceOf({ 'process.pid': '7', 'host.name': 'größe' }), ofProcess);
  assert.equal(instanceOf({ 'host.name': 'größe', 'process.pid': '7' }), ofProcess);
  const more = { 'service.namespace': 'n', 'service.instance.id': '', 'telemetry.sdk.version': '2', zone: 'a' };
  assert.equal(instanceOf({ ...web, ...more }, { promotedAttributes: ['zone'] }), ofWeb);
});

test('different resources get different instances, and each its own target_info', () => {
  const resources = [{ a: 'bc' }, { ab: 'c' }, { a: 'b', c: '' }, { a: 'b' }, { a: 'b', 'service.namespace': 'n' }];
  assert.equal(new Set(resources.map((resource) => instanceOf(resource))).size, resources.length);
  assert.deepEqual(samplesOf({ 'host.name': 'web-1' }), [
    `g{instance="${ofWeb}"} 1 @1000`,
    `target_info{host_name="web-1",instance="${ofWeb}"} 1 @1000`,
  ]);
});

test('an id, a named instance, a plain resource and the settings each leave no room for a hash', () => {
  assert.equal(instanceOf({ ...web, 'service.instance.id': 'id' }, {}, { instance: 'own' }), 'id');
  assert.equal(instanceOf(web, {}, { instance: 'own' }), 'own');
  assert.equal(instanceOf({ ...web, instance: 'named' }, { promotedAttributes: ['instance'] }), 'named');
  assert.equal(instanceOf({ 'service.name': 'shop', 'telemetry.sdk.language': 'go' }), undefined);
  assert.equal(instanceOf(web, { unpromotedAttributes: ['host.name'] }), undefined);
  assert.equal(instanceOf(web, { derivesInstance: false }), undefined);
});

test('all series of deltas are marked and have no start, and no attribute can mark another', () => {
  const point = { ...atMs(1000), startTimeUnixNano: 5e8, asInt: 1, count: 1 };
  const data = { aggregationTemporality: 1, dataPoints: [point] };
  const request = otlpJson({}, [
    { name: 'up_down', sum: data },
    { name: 'h', histogram: data },
    { name: 'total', sum: { ...data, aggregationTemporality: 2 } },
  ]);
  assert.deepEqual(samplesIn(translated(request)), [
    'up_down{__temporality__="delta"} 1 @1000',
    'h_count{__temporality__="delta"} 1 @1000',
    'h_bucket{__temporality__="delta",le="+Inf"} 1 @1000',
    'total{} 1 @1000 since 500',
  ]);
  assert.deepEqual(samplesOf({}, {}, { __temporality__: 'delta' }), ['g{} 1 @1000']);
});
