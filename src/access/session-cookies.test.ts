import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeHashes } from '../node/index.ts';
import type { HttpRequest } from '../ports/index.ts';
import { noSession, replaceSession, sessionCookiesOf } from './session-cookies.ts';

const requestWith = (headers: Record<string, string>) => ({ header: (name: string) => headers[name] }) as HttpRequest;
const node = { hashes: new NodeHashes(), isOwn: (value: string) => value === 'own' };
const session = { value: 'new', lifeMs: 1000 };

test('sites on other ports or paths of one host get other cookies, and the browser chooses their path', () => {
  const sites = [['a:9080'], ['a:9081'], ['a', 'https://a/one/'], ['a', 'https://a/two/']] as const;
  const cookies = sites.flatMap(([host, url]) =>
    replaceSession(requestWith({ host }), session, { url: url && new URL(url), isSecure: true }, node),
  );
  assert.equal(new Set(cookies).size, sites.length);
  for (const each of cookies)
    assert.match(each, /^timbala-session-\w+=new; Max-Age=1; HttpOnly; SameSite=Lax; Secure$/);
});

test('a logout ends every session of this installation, also one without a suffix, and none of another', () => {
  const request = requestWith({
    cookie: 'timbala-session-1=foreign; other=own; timbala-session=own; timbala-session-2=own',
  });
  assert.deepEqual(
    sessionCookiesOf(request).map(({ value }) => value),
    ['foreign', 'own', 'own'],
  );
  const removed = replaceSession(request, noSession, { url: undefined, isSecure: false }, node);
  assert.deepEqual(
    removed.slice(0, -1).map((each) => each.replace(/; Max-Age=0;.*/, '')),
    ['timbala-session=', 'timbala-session=; Path=/', 'timbala-session-2=', 'timbala-session-2=; Path=/'],
  );
});
