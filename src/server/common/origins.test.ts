import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpRequest } from '../../ports/index.ts';
import { Origins } from './origins.ts';

type Headers = Readonly<Record<string, string>>;

function verdict(origins: Origins, headers: Headers, method = 'POST'): string {
  const request = { method, header: (name: string) => headers[name] } as HttpRequest;
  return /^\w+/.exec(origins.refusal(request) ?? 'taken')?.[0] ?? '';
}

const byDefault = new Origins('.*', ['node-1', 'Timbala.Example.']);

test('programs and the node’s own pages may change something', () => {
  const taken: Headers[] = [
    { host: 'anything.example' },
    { host: 'node-1:9080', origin: 'http://node-1:9080' },
    { host: 'NODE-1:9080', origin: 'http://node-1:9080', 'sec-fetch-site': 'same-origin' },
    { host: 'timbala.example', origin: 'https://timbala.example', 'sec-fetch-site': 'same-origin' },
    { host: '10.0.0.1:9080', origin: 'http://10.0.0.1:9080' },
    { host: '[::1]:9080', origin: 'http://[::1]:9080' },
    { host: 'localhost:9080', origin: 'http://localhost:9080', 'sec-fetch-site': 'same-origin' },
    // Behind a proxy with TLS, which uses the node's IP address.
    { host: '127.0.0.1:9080', origin: 'https://metrics.example', 'sec-fetch-site': 'same-origin' },
    { host: 'node-1:9080', 'sec-fetch-site': 'none' },
    { host: 'node-1:9080', origin: '', 'sec-fetch-site': '' },
  ];
  for (const headers of taken) assert.equal(verdict(byDefault, headers), 'taken', JSON.stringify(headers));
});

test('pages of other origins may not change anything', () => {
  const refused: Headers[] = [
    { host: 'node-1:9080', origin: 'https://evil.example' },
    { host: 'node-1:9080', origin: 'http://node-1:9081' },
    { host: 'node-1:9080', origin: 'null' },
    { host: 'node-1:9080', origin: 'http://node-1:9080, http://evil.example' },
    { host: '', origin: 'null' },
    { host: 'localhost:9080', 'sec-fetch-site': 'cross-site' },
    { host: 'localhost:9080', origin: 'http://localhost:9080', 'sec-fetch-site': 'cross-site' },
    { host: 'localhost:9080', origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' },
  ];
  for (const headers of refused) assert.equal(verdict(byDefault, headers), 'ORIGIN_REFUSED', JSON.stringify(headers));
});

test('a browser starts nothing by GET unless it says which page has asked', () => {
  const browser = { host: 'node-1:9080', 'user-agent': 'Mozilla/5.0 (X11; Linux x86_64)' };
  assert.equal(verdict(byDefault, browser, 'GET'), 'ORIGIN_REFUSED');
  assert.equal(verdict(byDefault, { ...browser, 'sec-fetch-site': 'none' }, 'GET'), 'taken');
  assert.equal(verdict(byDefault, { host: 'node-1:9080', 'user-agent': 'Go-http-client/1.1' }, 'GET'), 'taken');
  const inAdvance = { ...browser, 'sec-fetch-site': 'none', 'sec-purpose': 'prefetch' };
  assert.equal(verdict(byDefault, inAdvance, 'GET'), 'ORIGIN_REFUSED');
  const disguised = { host: 'evil.example:9080', 'user-agent': 'curl/8.5.0', 'accept-language': '' };
  assert.equal(verdict(byDefault, disguised, 'GET'), 'ORIGIN_REFUSED');
  const ofNode = { host: 'alias.example', 'user-agent': 'node', 'accept-language': '*', 'sec-fetch-mode': 'cors' };
  assert.equal(verdict(byDefault, ofNode, 'GET'), 'taken');
  assert.equal(verdict(byDefault, { ...browser, 'sec-fetch-site': 'same-origin' }, 'GET'), 'taken');
  // PowerShell has a browser's name too.
  assert.equal(verdict(byDefault, browser, 'POST'), 'taken');
});

test('a page whose host name points to the node (DNS rebinding) may not change anything', () => {
  const names = ['evil.example:9080', '10.0.0.1.evil.example:9080', 'localhost.evil.example', 'node-1.evil.example'];
  for (const host of names) {
    const headers = { host, origin: `http://${host}` };
    assert.equal(verdict(byDefault, headers), 'HOST_REFUSED', host);
    assert.equal(verdict(byDefault, { ...headers, 'sec-fetch-site': 'same-origin' }), 'HOST_REFUSED', host);
  }
});

test('an origin that the expression names may read and change, others neither', () => {
  const named = new Origins(String.raw`https?://(grafana|ops)\.example(:3000)?`, []);
  const headers = { host: 'timbala:9080', 'sec-fetch-site': 'cross-site' };
  for (const origin of ['https://grafana.example', 'http://ops.example:3000']) {
    assert.ok(named.mayRead(origin));
    assert.equal(verdict(named, { ...headers, origin }), 'taken', origin);
  }
  for (const origin of ['https://grafana.example.evil.test', 'https://evil.test/https://ops.example', 'null']) {
    assert.equal(named.mayRead(origin), false);
    assert.equal(verdict(named, { ...headers, origin }), 'ORIGIN_REFUSED', origin);
  }
});

test('an expression that matches any host allows no changes', () => {
  for (const pattern of ['.*', '.+', 'https?://.*', 'http://[^/]+:3000', '(https://ops.example|.*)']) {
    const origins = new Origins(pattern, []);
    assert.ok(origins.mayRead('http://evil.example:3000'), pattern);
    const headers = { host: 'node-1', origin: 'http://evil.example:3000' };
    assert.equal(verdict(origins, headers), 'ORIGIN_REFUSED', pattern);
  }
});
