// Traces of requests through a cluster, at a collector and in the node's own API. Real nodes, real HTTP.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { freePorts } from '../../../test/support/ports.ts';
import type { TopQueries } from '../../api/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { TestCluster } from '../../../test/fixtures/server/cluster.ts';
import {
  oneSample,
  postWrite,
  startTestNode,
  until,
  writeBody,
  writeHeaders,
} from '../../../test/fixtures/server/node.ts';
import { traceContextOf } from './trace-context.ts';

interface SentSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly name: string;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
}

interface Sent {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly { key: string; value: { stringValue?: string } }[] };
    readonly scopeSpans: readonly { readonly spans: readonly SentSpan[] }[];
  }[];
}

/** Accepts traces like a collector, and returns the spans of a trace with their nodes. */
async function startCollector() {
  const spans: (SentSpan & { readonly node: string })[] = [];
  const server = createServer((request, response) => {
    let text = '';
    request.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    request.on('end', () => {
      for (const { resource, scopeSpans } of (JSON.parse(text) as Sent).resourceSpans) {
        const node = resource.attributes.find(({ key }) => key === 'service.instance.id')?.value.stringValue ?? '';
        for (const span of scopeSpans.flatMap((scope) => scope.spans)) spans.push({ ...span, node });
      }
      response.end('{}');
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}/v1/traces`,
    of: (traceId: string) => spans.filter((span) => span.traceId === traceId),
    close: () => server.close(),
  };
}

const traceId = (digit: string): string => digit.repeat(32);
const traceparent = (id: string): string => `00-${id}-00f067aa0ba902b7-01`;

test('a collector gets one trace per query with spans of all three nodes, and one per write', async () => {
  const collector = await startCollector();
  const cluster = new TestCluster(await freePorts(3), [], { 'trace-url': collector.url });
  try {
    await cluster.start();
    await cluster.ready();
    const first = cluster.at(0);
    // A node asks for spans only after a connection has shown that the other one can send them.
    const write = traceId('a');
    const query = traceId('b');
    const body = writeBody([oneSample({ __name__: 'traced' }, Date.now(), 1)]);
    const written = await postWrite(first.url, body, { ...writeHeaders, traceparent: traceparent(write) });
    assert.equal(written.status, 204);
    const headers = { traceparent: traceparent(query) };
    assert.equal((await fetch(`${first.url}/api/v1/query?query=traced`, { headers })).status, 200);
    for (const [id, name, nodesMin] of [
      // Two stores have acknowledged the write. The third may not be done yet.
      [write, 'POST /api/v1/write', 2],
      [query, 'GET /api/v1/query', 3],
    ] as const) {
      await until(() => collector.of(id).length > 0, `the trace of ${name}`);
      const spans = collector.of(id);
      const nodes = new Set(spans.map(({ node }) => node));
      assert.ok(nodes.size >= nodesMin, JSON.stringify(spans, undefined, 1));
      const [root, ...others] = spans.filter(({ parentSpanId }) => parentSpanId === '00f067aa0ba902b7');
      assert.deepEqual([root?.name, others], [name, []]);
      const ids = new Set(spans.map(({ spanId }) => spanId));
      for (const span of spans) {
        assert.ok(span === root || ids.has(span.parentSpanId), `${span.name} has its place`);
        assert.ok(BigInt(span.endTimeUnixNano) >= BigInt(span.startTimeUnixNano));
      }
    }
    const told = await fetch(`${first.url}/api/v1/status/trace/${query}`);
    const { data } = (await told.json()) as { data: { spans: { node: string }[] } };
    assert.equal(data.spans.length, collector.of(query).length);
    assert.equal((await fetch(`${first.url}/api/v1/status/trace/${traceId('c')}`)).status, 404);
  } finally {
    await cluster.close();
    collector.close();
  }
});

test('all requests of one trace are kept, and a slow query leads to its own', async (t) => {
  const { node, url } = await startTestNode();
  t.after(() => node.close());
  await node.ready;
  const id = traceId('d');
  const get = async <Data>(path: string): Promise<Data> => {
    const answer = await fetch(`${url}/api/v1/${path}`, { headers: { traceparent: traceparent(id) } });
    return ((await answer.json()) as { data: Data }).data;
  };
  await get('query_range?query=11&start=0&end=10&step=1');
  await get('query?query=22');
  const spansOf = async (query: string) =>
    (await get<{ spans: { name: string; parent: number | null }[] }>(`status/trace/${id}${query}`)).spans;
  const requestsOf = async (query: string): Promise<string[]> =>
    (await spansOf(query)).filter(({ parent }) => parent === null).map(({ name }) => name);
  assert.deepEqual(await requestsOf(''), ['GET /api/v1/query_range', 'GET /api/v1/query']);
  const spans = await spansOf('');
  const second = spans.findLastIndex(({ parent }) => parent === null);
  assert.equal(spans[second + 1]?.parent, second);
  const { queries } = await get<TopQueries>('status/top_queries');
  const slow = queries.find(({ longest }) => 'step' in longest.params)?.longest;
  assert.equal(slow?.traceId, id);
  assert.deepEqual(await requestsOf(`?spanId=${slow.spanId}`), ['GET /api/v1/query_range']);
});

test('an invalid traceparent counts as a missing one', () => {
  const parsed = (text: string) => traceContextOf({ header: () => text } as unknown as HttpRequest);
  const id = traceId('4');
  assert.deepEqual(parsed(traceparent(id)), { traceId: id, parentId: '00f067aa0ba902b7', isSampled: true });
  assert.equal(parsed(`00-${id}-00f067aa0ba902b7-00`)?.isSampled, false);
  assert.equal(parsed(`cc-${id}-00f067aa0ba902b7-03-of-later`)?.isSampled, true);
  const wrong = [
    '',
    'x',
    `ff-${id}-00f067aa0ba902b7-01`,
    `00-${traceId('0')}-00f067aa0ba902b7-01`,
    `00-${id}-0000000000000000-01`,
    `00-${id}-00f067aa0ba902b7-01-more`,
    `00-${id.toUpperCase().replaceAll('4', 'F')}-00f067aa0ba902b7-01`,
  ];
  for (const text of wrong) assert.equal(parsed(text), undefined, text);
});
