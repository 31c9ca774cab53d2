import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor, type Variables } from './proxies.ts';

const chosen = (url: string, variables: Variables): string | undefined =>
  proxyFor(new URL(url), {}, variables, 'HTTP_NOT_SENT')?.origin;

test('each scheme has its own variable, and upper case wins unless it is empty', () => {
  const variables = { HTTP_PROXY: 'upper:1', http_proxy: 'lower:2', HTTPS_PROXY: '', https_proxy: 'https://lower:3/' };
  assert.equal(chosen('http://a', variables), 'http://upper:1');
  assert.equal(chosen('https://a', variables), 'https://lower:3');
  assert.equal(chosen('https://a', { HTTP_PROXY: 'p', ALL_PROXY: 'p' }), undefined);
  assert.equal(chosen('http://a', { ...variables, no_proxy: 'a' }), undefined);
  assert.equal(chosen('http://a', { ...variables, no_proxy: 'a', NO_PROXY: 'b' }), 'http://upper:1');
});

const exceptions: [list: string, direct: string, proxied: string][] = [
  ['', 'localhost 127.0.0.1 127.9.9.9:1 [::1] [::ffff:127.0.0.1]', 'a.test 128.0.0.1 a.localhost [::2]'],
  ['*', 'a.test 10.0.0.1', ''],
  ['b.test , A.Test,,', 'a.test x.a.test y.x.A.test:1 b.test', 'xa.test test a.test.org'],
  ['.a.test,*.b.test', 'x.a.test x.b.test', 'a.test b.test'],
  ['a.test:443,b.test:9000', 'a.test x.a.test b.test:9000', 'a.test:80 b.test'],
  ['10.1.2.3,10.1.2.4:9000,.5', '10.1.2.3:1 10.1.2.4:9000', '10.1.2.30 10.1.2.4 10.1.2.5'],
  ['10.9.9.9/8,fd00::/8', '10.200.0.1 [fd12::1]', '11.0.0.1 [fe00::1] a.test'],
  ['fd00:0::1,[fd00::2]:9000', '[fd00::1]:1 [fd00::2]:9000', '[fd00::2] [fd00::3]'],
  ['bücher.test', 'xn--bcher-kva.test', 'bucher.test'],
  ['10.0.0.0/33,:443,.,a.test/8,http://a.test,a*.test', '', '10.0.0.0 a.test a.test. ab.test'],
];

test('NO_PROXY names hosts, domains, networks and ports', () => {
  for (const [list, direct, proxied] of exceptions) {
    const hosts = `${direct} ${proxied}`.trim().split(' ');
    const found = hosts.filter((host) => !chosen(`https://${host}`, { HTTPS_PROXY: 'p', NO_PROXY: list }));
    assert.equal(found.join(' '), direct, list);
  }
});

test('an address that is unfit is refused without being shown, and only where it would be used', () => {
  for (const address of [
    'socks5://me:HIDDEN@p',
    'http://me:HIDDEN/x@p',
    'http://HIDDEN:1#x@p',
    'HIDDEN:port',
    'http://',
  ]) {
    assert.throws(() => chosen('http://a', { http_proxy: address }), /: http_proxy is not of the form (?!.*HIDDEN)/);
    assert.equal(chosen('http://a', { http_proxy: address, no_proxy: 'a' }), undefined);
  }
});
