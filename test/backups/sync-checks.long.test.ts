// `timbala sync` between sites with external labels, and with tokens.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import { newKeyFile, oneSample, startTestNode } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { ask } from '../view/readers.ts';
import { timbala, write } from './support.ts';

const scratch = new Scratch();
const timeMs = Date.now() - hourMs;
const up = (more: object = {}, atMs = timeMs) =>
  oneSample({ __name__: 'up', instance: 'a', job: 'shop', ...more }, atMs, 1);

async function site(t: TestContext, externalLabels: object = {}, given: object = {}): Promise<string> {
  const file = scratch.write(`${crypto.randomUUID()}.yml`, { global: { external_labels: externalLabels } });
  const { node, url } = await startTestNode(undefined, { 'config-file': file, ...given });
  t.after(() => node.close());
  await node.ready;
  return url;
}

const seriesCountAt = async (url: string): Promise<number> =>
  (await ask<object[]>(url, 'series', { 'match[]': '{job="shop"}' })).length;

test('a sync that would double forwarded series is refused, and one that has run before goes on', async (t) => {
  const edge = await site(t, { site: 'north', __replica__: 'a' });
  const hub = await site(t);
  await write(edge, up());
  await write(hub, up({ site: 'north' }));
  assert.match(
    await timbala(['sync', edge, hub], 1),
    /LABELS_DIFFER: .* \{site="north"\}[^]*timbala forward.*--mirror/,
  );
  assert.match(await timbala(['sync', edge, hub, '{job="shop"}'], 1), /LABELS_DIFFER/);
  assert.equal(await seriesCountAt(hub), 1);
  const mirror = await site(t);
  await timbala(['sync', edge, mirror, '--mirror']);
  await write(edge, up({}, timeMs + 1));
  assert.match(await timbala(['sync', edge, mirror]), /^Stored 2 samples/);
});

test('with equal external labels, a series that has more or fewer of them stops a sync in both directions', async (t) => {
  const external = { cluster: 'eu', region: 'west' };
  const first = await site(t, external);
  const second = await site(t, external);
  const pushed = (more: object = {}) => oneSample({ __name__: 'orders', job: 'shop', ...more }, timeMs, 1);
  // Scraped series are stored with the labels, and only pushed ones get them on the way.
  await write(first, up(external), pushed());
  await write(second, up(external), pushed(external));
  assert.match(
    await timbala(['sync', first, second], 1),
    /LABELS_DIFFER: .* has orders\{job="shop"\}, and .* as orders\{cluster="eu"/,
  );
  assert.match(await timbala(['sync', second, first], 1), /LABELS_DIFFER: .* as orders\{job="shop"\}/);
  assert.equal(await seriesCountAt(second), 2);
  await timbala(['sync', first, second, 'up']);
});

test('a site with the same external labels is a mirror, and stored ones keep sites apart', async (t) => {
  const first = await site(t, { site: 'north' });
  const mirror = await site(t, { site: 'north' });
  const south = await site(t, { site: 'south' });
  await write(first, up());
  await write(south, up({ site: 'south' }));
  for (const source of [first, south])
    assert.match(await timbala(['sync', source, mirror]), /^Stored 1 sample[^\n]*\n$/);
  assert.equal(await seriesCountAt(mirror), 2);
});

test('a sync names the tokens that the second site lacks', async (t) => {
  const keyFile = newKeyFile();
  const given = { 'key-file': keyFile, 'allow-anonymous': 'write' };
  const first = await site(t, {}, given);
  const second = await site(t, {}, given);
  await timbala(['token', 'create', 'grafana', '--role=read', `--key-file=${keyFile}`, `--http-addr=${first}`]);
  await write(first, up());
  assert.match(
    await timbala(['sync', first, second, `--key-file=${keyFile}`]),
    /has not stored these: grafana\..*timbala token list --yaml/,
  );
});
