// A real issuer on loopback, and a clock that the test moves.
import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { jobsOf } from '../../../sim/scrape/written.ts';
import { serve } from '../../../test/scrape/support.ts';
import { dayMs, secondMs } from '../../base/index.ts';
import { NodeHttpClient } from '../../node/index.ts';
import type { HttpClient } from '../../ports/index.ts';
import { SharedToken } from './oauth2.ts';

type Reply = [status: number, body: string | object, headers?: Record<string, string>];

async function tokenFrom(t: TestContext, reply: (request: IncomingMessage, form: string) => Reply) {
  const address = await serve(t, async (request, response) => {
    const [status, body, headers] = reply(request, await text(request));
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  const [job] = jobsOf(
    `scrape_configs: [{job_name: a, oauth2: {client_id: shop, token_url: "http://${address}/token"}}]`,
  );
  const clock = new SimClock(0);
  const client = new NodeHttpClient();
  const requests: Promise<unknown>[] = [];
  const post = client.post.bind(client);
  client.post = ((...all) => requests[requests.push(post(...all)) - 1]) as HttpClient['post'];
  const read = async () => ({ secret: 'hush', settings: { headers: {}, tls: undefined, proxy: undefined } });
  const token = new SharedToken(job?.oauth2 ?? assert.fail(), { clock, client, userAgent: 'Timbala/1', read });
  /** First lets the requests in the background end. */
  const advance = async (ms: number): Promise<void> => {
    do await Promise.allSettled(requests.splice(0)).then(() => clock.advance(0));
    while (requests.length > 0);
    await clock.advance(ms);
  };
  return { token, advance };
}

test('a target that refuses every token costs a few a day, and the first refusal renews at once', async (t) => {
  let count = 0;
  const { token, advance } = await tokenFrom(t, () => [200, { access_token: `t${++count}` }]);
  assert.deepEqual(await Promise.all([token.header(), token.header()]), ['Bearer t1', 'Bearer t1']);
  for (let atMs = 0; atMs < dayMs; atMs += 30 * secondMs) {
    token.noteRefusal(await token.header());
    await advance(30 * secondMs);
    if (atMs === 0) assert.equal(await token.header(), 'Bearer t2');
  }
  assert.equal(count, 30);
});

test('a token stays in use until it expires, while the issuer refuses a new one', async (t) => {
  let count = 0;
  const { token, advance } = await tokenFrom(t, () =>
    ++count === 1 ? [200, { access_token: 'old', expires_in: '1000' }] : [429, { error: 'slow_down' }],
  );
  token.noteRefusal(await token.header());
  await advance(950 * secondMs);
  assert.equal(await token.header(), 'Bearer old');
  await advance(45 * secondMs);
  await assert.rejects(token.header(), /no token from http:\S+: server returned HTTP status 429 \(slow_down\)/);
});

test('the status 201, redirects and forms work, and the request names the program', async (t) => {
  const { token } = await tokenFrom(t, ({ url, headers }, form) => {
    if (url === '/token') return [307, '', { location: '/moved' }];
    const isRight = form.includes('client_secret=hush') && headers['user-agent'] === 'Timbala/1';
    return isRight ? [201, 'access_token=a%2Bb&expires_in=60\n'] : [401, ''];
  });
  assert.equal(await token.header(), 'Bearer a+b');
});

test("an error has the issuer's reason and no secret, and the secret follows no redirect to another host", async (t) => {
  const { token } = await tokenFrom(t, ({ headers }) =>
    headers.authorization
      ? [400, { error: 'invalid_scope', error_description: 'not\nfor hush' }]
      : [401, { error: 'invalid_client' }],
  );
  await assert.rejects(token.header(), /status 400 \(invalid_scope: not for <secret>\); check the settings of oauth2$/);
  const moved = await tokenFrom(t, ({ socket }) => [307, '', { location: `http://localhost:${socket.localPort}/` }]);
  await assert.rejects(moved.token.header(), /redirects to another host/);
});
