import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../model/index.ts';
import { redirectedUrl } from '../targets/client/written-host.ts';
import { shownUrlOf, targetUrlOf } from './target-url.ts';

const urlOf = (address: string) =>
  targetUrlOf(
    Labels.of({ __address__: address, __scheme__: 'http', __metrics_path__: '/m', __param_a: 'b' }),
    new Map(),
  );

test('a host is taken as it is written', () => {
  const hosts = {
    'web.1:9300': 'web.1:9300',
    '[fe80::1%lo]:9300': '[fe80::1%lo]:9300',
    'xn--a:80': 'xn--a',
    'Web_1.:': 'web_1.',
    ':9100': 'localhost:9100',
    '192.168.001.005:1': '192.168.1.5:1',
    '[0::1]': '[::1]',
  };
  for (const [address, host] of Object.entries(hosts)) {
    const { url, mistake } = urlOf(address);
    assert.deepEqual([url.href, mistake], [`http://${host}/m?a=b`, '']);
    assert.equal(redirectedUrl('other', url)?.href, `http://${host}/other`);
    assert.equal(redirectedUrl('//far/', url)?.href, 'http://far/');
  }
});

test('a port is shown if the address has one, also the default of its scheme', () => {
  for (const address of ['a', 'a:80', 'a:443', 'a:8080', 'web.1:80', '[::80]', '[::1]:80'])
    assert.equal(shownUrlOf(urlOf(address)), `http://${address}/m?a=<secret>`);
});

test('a host that could be read as another is a mistake, and no password is shown', () => {
  for (const address of ['127.0.0.010:1', '127.0.8:1', '0x7f.0.0.8:1']) {
    const { url, mistake } = urlOf(address);
    assert.equal(url.host, address);
    assert.match(mistake, /some programs read this as 127\.0\.0\.8; write four numbers/);
  }
  const { url, address, mistake } = urlOf('user:hush@host:1');
  assert.match(mistake, /expected one HOST:PORT/);
  assert.doesNotMatch(`${url.href} ${address} ${mistake}`, /hush/);
  for (const dropped of ['', 'http://a:1']) assert.throws(() => urlOf(dropped), /expected HOST:PORT/);
});
