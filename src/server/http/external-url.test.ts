import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../common/config.ts';
import { browserUrl } from './external-url.ts';
import { startTestNode } from '../../../test/fixtures/server/node.ts';

test('behind a proxy, every route works with the proxy’s path and without it', async () => {
  const { node, url } = await startTestNode(undefined, { 'web-external-url': 'https://metrics.example/timbala/' });
  try {
    await node.ready;
    for (const path of ['/api/v1/query?query=1', '/-/healthy', '/metrics']) {
      for (const prefix of ['', '/timbala'])
        assert.equal((await fetch(url + prefix + path)).status, 200, prefix + path);
    }
    const folder = await fetch(`${url}/timbala`, { redirect: 'manual' });
    assert.deepEqual([folder.status, folder.headers.get('location')], [302, '/timbala/']);
    const flush = (headers: Record<string, string>) =>
      fetch(`${url}/timbala/internal/flush`, { method: 'POST', headers });
    assert.equal((await flush({ origin: 'https://metrics.example' })).status, 204, 'its pages may change something');
    assert.equal((await flush({ origin: 'https://evil.example' })).status, 403);
  } finally {
    await node.close();
  }
});

test('the log shows an address that a browser can open', () => {
  const openedOf = (given: Parameters<typeof parseConfig>[0], host: string) =>
    browserUrl(parseConfig(given, 'box'), { host, port: 9080 }, false);
  assert.equal(openedOf({}, '::'), 'http://localhost:9080/');
  assert.equal(openedOf({}, '0.0.0.0'), 'http://localhost:9080/');
  assert.equal(openedOf({}, '::1'), 'http://[::1]:9080/');
  assert.equal(openedOf({ 'http-advertise-addr': 'node-1:80' }, '::'), 'http://node-1:80/');
  assert.equal(openedOf({ 'web-external-url': 'https://a.example/b' }, '::'), 'https://a.example/b');
});
