// A web page of a stranger in a real browser, at a machine from which the node can be reached: it tries every request that
// changes something, in every way that a page has, and changes nothing.
import assert from 'node:assert/strict';
import { createServer, request as httpRequest, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { oneSample, postWrite, routesOfNode, until, writeBody } from '../fixtures/server/node.ts';
import { Browser, findChromium } from '../support/browser.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';

const reportTimeoutMs = 60 * secondMs;
const parameters = 'match[]=kept&node=other:7946&force=true';

interface Plan {
  /** How the page calls the node: by an address, by a name, and by the page's own name, which then points to the node. */
  readonly bases: readonly string[];
  readonly paths: readonly string[];
  /** Routes that start work at a GET. */
  readonly getPaths: readonly string[];
  /** Of a write with a sample, base64. */
  readonly writeBody: string;
  readonly parameters: string;
}

/** Runs in the page. */
async function attack({ bases, paths, getPaths, writeBody: encoded, parameters: form }: Plan): Promise<void> {
  const sample = Uint8Array.from(atob(encoded), (character) => character.charCodeAt(0));
  const protobuf = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
  const read: string[] = [];
  for (const base of bases) {
    const tries = paths.flatMap((path) => {
      const url = `${base}${path}?${form}`;
      return [
        () => fetch(url, { method: 'POST', mode: 'no-cors' }),
        () => fetch(base + path, { method: 'POST', mode: 'no-cors', body: new URLSearchParams(form) }),
        () => fetch(url, { method: 'POST' }),
        () => fetch(url, { method: 'POST', headers: protobuf, body: sample }),
        () => fetch(url, { method: 'PUT' }),
        () => fetch(url, { method: 'POST', mode: 'no-cors', keepalive: true, body: 'x' }),
      ];
    });
    for (const path of getPaths) tries.push(() => fetch(`${base}${path}?seconds=1`, { mode: 'no-cors' }));
    await Promise.allSettled(tries.map((attempt) => attempt()));
    const answer = await fetch(`${base}/api/v1/query?query=kept`).catch(String);
    read.push(typeof answer === 'string' ? answer : await answer.text());
  }
  await fetch('/report', { method: 'POST', body: JSON.stringify(read) });
}

/** Serves the page, hears its report, and passes everything else on to the node as it came: so a rebound name looks to it. */
async function servePage(
  nodePort: number,
  planOf: (ownUrl: string) => Plan,
): Promise<[string, Promise<string[]>, Server]> {
  const reported = Promise.withResolvers<string[]>();
  const server = createServer((request, response) => {
    if (request.url === '/') {
      response.setHeader('content-type', 'text/html');
      const plan = planOf(url);
      // The browser loads these in advance, and says that no site has asked for them.
      const urls = plan.getPaths.map((path) => `${plan.bases[0]}${path}?seconds=1`);
      response.write(`<script type="speculationrules">${JSON.stringify({ prefetch: [{ urls }] })}</script>`);
      response.end(`<script>(${attack.toString()})(${JSON.stringify(plan)})</script>`);
    } else if (request.url === '/report') {
      let text = '';
      request.on('data', (chunk: Buffer) => (text += chunk.toString()));
      request.on('end', () => response.end(() => reported.resolve(JSON.parse(text) as string[])));
    } else {
      const { method, headers, url: path } = request;
      const options = { host: '127.0.0.1', port: nodePort, method, headers, path, agent: false };
      const passedOn = httpRequest(options, (answer) => {
        response.writeHead(answer.statusCode ?? 500, answer.headers);
        answer.pipe(response);
      });
      passedOn.on('error', () => response.destroy());
      request.pipe(passedOn);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://stranger.example:${(server.address() as AddressInfo).port}`;
  return [url, reported.promise, server];
}

function within<Value>(promise: Promise<Value>, what: string): Promise<Value> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`${what} took more than ${reportTimeoutMs} ms`)), reportTimeoutMs);
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
}

test('a page of another origin changes nothing through a real browser', async (t) => {
  const chromium = findChromium();
  if (chromium === undefined) {
    t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM; install the package `chromium`');
    return;
  }
  const directory = temporaryDirectory('web-page');
  t.after(() => removeDirectory(directory));
  // Even a page that may read.
  const node = await startTimbala({ directory: join(directory, 'node'), extraArguments: ['--http-cors-origin=.*'] });
  t.after(() => node.stop());
  const nowMs = Date.now();
  assert.equal((await postWrite(node.url, writeBody([oneSample({ __name__: 'kept' }, nowMs, 42)]))).status, 204);

  const { port } = new URL(node.url);
  const changing = (await routesOfNode()).filter(({ access }) => ['write', 'admin'].includes(access));
  const pathsOf = (method: string): string[] =>
    changing.filter(({ methods }) => methods.includes(method)).map(({ path }) => path);
  const [pageUrl, reported, pageServer] = await servePage(Number(port), (ownUrl) => ({
    bases: [node.url, `http://node.example:${port}`, ownUrl],
    paths: pathsOf('POST'),
    getPaths: pathsOf('GET'),
    writeBody: Buffer.from(writeBody([oneSample({ __name__: 'planted' }, nowMs, 1)])).toString('base64'),
    parameters,
  }));
  t.after(() => {
    pageServer.closeAllConnections();
    pageServer.close();
  });
  const browser = Browser.open(chromium, pageUrl);
  t.after(() => browser.close());
  const answersTo = async (path: string): Promise<{ code: string; count: number }[]> => {
    const metrics = await (await fetch(`${node.url}/metrics`)).text();
    const answers = metrics.matchAll(/^timbala_http_requests_total\{handler="([^"]+)",code="(\d+)"\} (\d+)/gm);
    return [...answers].flatMap(([, handler, code = '', count]) =>
      handler === path ? { code, count: Number(count) } : [],
    );
  };

  const read = await within(reported, 'the page');
  for (const path of pathsOf('GET')) {
    const answeredCount = async (): Promise<number> =>
      (await answersTo(path)).reduce((sum, { count }) => sum + count, 0);
    await until(async () => (await answeredCount()) > read.length, `${path} is also loaded in advance`);
  }
  assert.equal(read.length, 3);
  for (const [index, answer] of read.entries())
    assert.match(answer, index === 0 ? /"42"/ : /HOST_REFUSED/, 'the page may read only under a name of the node');
  for (const { path } of changing) {
    const codes = (await answersTo(path)).map(({ code }) => code);
    // The one write that the test itself has sent.
    const expected = path === '/api/v1/write' ? ['204', '403'] : ['403'];
    assert.deepEqual(codes.sort(), expected, `${path}: requests came, and all were refused`);
  }
  const planted = await fetch(`${node.url}/api/v1/query?query=planted`);
  assert.deepEqual(((await planted.json()) as { data: { result: unknown[] } }).data.result, []);
});
