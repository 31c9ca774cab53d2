// Exports from a node that answers with errors.
import assert from 'node:assert/strict';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import type { ExportNode } from '../export/index.ts';
import { nodeAt } from './asked-node.ts';
import { exportNodeAt } from './export-node.ts';

type Answer = (response: ServerResponse, url: string) => void;

/** A node that gives these answers one after the other. Waiting takes no time. */
async function startNode(t: TestContext, answers: Answer[], isPartial = false): Promise<[ExportNode, string[]]> {
  const warnings: string[] = [];
  const server = createServer((request, response) => answers.shift()?.(response, request.url ?? ''));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  let nowMs = 0;
  const clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimer: (delayMs: number, callback: () => void) => {
      nowMs += delayMs;
      setImmediate(callback);
      return { cancel: () => undefined };
    },
  };
  const warn = (warning: string): void => void warnings.push(warning);
  return [exportNodeAt(nodeAt(`127.0.0.1:${port}`, { TIMBALA_TOKEN: 'any' }), { clock, isPartial, warn }), warnings];
}

const fail =
  (status: number, error: string): Answer =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ status: 'error', error }));
const give =
  (body: string): Answer =>
  (response) =>
    response.end(body);

const request = new Uint8Array(1);
const incomplete = fail(503, 'READ_INCOMPLETE: node b is down');

async function textOf(answer: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const part of answer) parts.push(part);
  return Buffer.concat(parts).toString();
}

test('if a node has returned samples before, the export waits for it', async (t) => {
  const [node] = await startNode(t, [give('one'), incomplete, fail(500, 'x'), give('two'), fail(422, 'too much')]);
  assert.equal(await textOf(await node.stream(request)), 'one');
  assert.equal(await textOf(await node.stream(request)), 'two');
  await assert.rejects(node.stream(request), { code: 'EXPORT_TOO_LARGE' });
});

test('missing samples are an error, or a warning with --partial', async (t) => {
  const [strict] = await startNode(t, [incomplete]);
  await assert.rejects(strict.ask('series', new URLSearchParams()), /EXPORT_REFUSED: .*node b is down; .*--partial/);
  const urls: string[] = [];
  const warned: Answer = (response, url) => {
    urls.push(url);
    give('{"data":["up"],"warnings":["node b is down"]}')(response, url);
  };
  const [partial, warnings] = await startNode(t, [warned], true);
  assert.deepEqual(await partial.ask('labels', new URLSearchParams({ start: '1' })), ['up']);
  assert.deepEqual([urls, warnings], [['/api/v1/labels?start=1&partial_response=true'], ['node b is down']]);
});
