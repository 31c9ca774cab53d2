import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../ports/index.ts';
import { interfaceAssetHandler, interfacePageHandler, interfacePages } from './web-interface.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const files = new Map([
  ['index.html', bytes('<html>')],
  ['index.html.gz', bytes('gz')],
  ['pages.json', bytes('["query","status"]')],
  ['assets/main-ABCD1234.js', bytes('run()')],
  ['assets/main-ABCD1234.js.gz', bytes('gz')],
  ['assets/licences.txt', bytes('MIT')],
]);

async function ask(
  handler: HttpHandler,
  headers: Readonly<Record<string, string>> = {},
  file = '',
): Promise<HttpAnswer> {
  return handler({ parameters: { file }, header: (name: string) => headers[name] } as unknown as HttpRequest);
}

const textOf = ({ body }: HttpAnswer): string => (body instanceof Uint8Array ? new TextDecoder().decode(body) : '');

test('browsers revalidate the page each time, and get it again if it has changed', async () => {
  const page = interfacePageHandler(files);
  const first = await ask(page);
  assert.equal(textOf(first), '<html>');
  assert.equal(first.headers['cache-control'], 'no-cache');
  assert.match(first.headers['content-security-policy'] ?? '', /default-src 'none'; script-src 'self';/);
  const { etag = '' } = first.headers;
  const again = await ask(page, { 'if-none-match': `"other", ${etag}` });
  assert.deepEqual([again.status, again.body], [304, undefined]);
  const newer = interfacePageHandler(new Map([...files, ['index.html', bytes('<htm2>')]]));
  assert.equal((await ask(newer, { 'if-none-match': etag })).status, 200);
});

test('assets are cached for ever, in an encoding that the browser accepts', async () => {
  const assets = interfaceAssetHandler(files);
  const answer = await ask(assets, {}, 'main-ABCD1234.js');
  assert.equal(answer.headers['cache-control'], 'public, max-age=31536000, immutable');
  assert.equal(answer.headers['content-type'], 'text/javascript; charset=utf-8');
  const encodings: [string, string | undefined][] = [
    ['gzip, deflate, br', 'gzip'],
    ['br;q=1.0, gzip;q=0.8', 'gzip'],
    ['gzip;q=0, identity', undefined],
    ['br', undefined],
    ['', undefined],
  ];
  for (const [accepted, encoding] of encodings) {
    const { headers, body } = await ask(assets, { 'accept-encoding': accepted }, 'main-ABCD1234.js');
    assert.equal(headers['content-encoding'], encoding, accepted);
    assert.equal(headers['vary'], 'accept-encoding');
    assert.equal(textOf({ status: 200, headers: {}, ...(body ? { body } : {}) }), encoding ? 'gz' : 'run()');
  }
  assert.equal((await ask(assets, {}, 'licences.txt')).headers['cache-control'], 'no-store');
  for (const file of ['', '../index.html', 'main-ABCD1234.js.gz', 'main-OLD12345.js']) {
    assert.equal((await ask(assets, {}, file)).status, 404, file);
  }
});

test('a node without the interface says how to build it', async () => {
  const answer = await ask(interfacePageHandler(new Map()));
  assert.equal(answer.status, 404);
  assert.match(String(answer.body), /INTERFACE_MISSING: .*npm ci/);
  assert.deepEqual([interfacePages(new Map()), interfacePages(files)], [[], ['query', 'status']]);
});
