// For tests of limits in whole nodes: writing many series, setting limits, and reading the pages.
import assert from 'node:assert/strict';
import type { LimitsPage, NodeStatusPage } from '../../src/api/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import type { WriteSeries } from '../../src/wire/index.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';

type Reached = { readonly url: string };

export const many = (metric: string, count: number, first = 0): WriteSeries[] =>
  Array.from({ length: count }, (_, i) => oneSample({ __name__: metric, id: `${first + i}` }, Date.now(), 1));

/** Resolves with the number of accepted series. */
export async function write({ url }: Reached, series: readonly WriteSeries[]): Promise<number> {
  const response = await postWrite(url, writeBody(series));
  assert.equal(response.status, 204, await response.text());
  return series.length - Number(response.headers.get('x-timbala-skipped-samples'));
}

export async function dataOf<Data>({ url }: Reached, path: string): Promise<Data> {
  return (await new PrometheusApi(url).get<Data>(path, {})).data ?? assert.fail(path);
}
export const limitsOf = (node: Reached): Promise<LimitsPage> => dataOf(node, 'status/limits');
export const problemsOf = async (node: Reached): Promise<NodeStatusPage['problems']> =>
  (await dataOf<NodeStatusPage>(node, 'status/node')).problems;

export async function countOf({ url }: Reached, selector: string): Promise<number> {
  const { data } = await new PrometheusApi(url).query({ query: `count(${selector})`, timeMs: Date.now() });
  return Number(data?.resultType === 'vector' && (data.result[0]?.value?.[1] ?? 0));
}

/** `text` must limit `probe` to `probeLimit`, which shows that a node applies it. */
export async function setLimits(nodes: readonly Reached[], text: string, probeLimit: number): Promise<void> {
  const [first = assert.fail()] = nodes;
  const body = JSON.stringify({ documents: [{ name: 'limits', text }] });
  const response = await fetch(`${first.url}/api/v1/documents`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  assert(response.ok, await response.text());
  await write(first, many('probe', 20));
  for (const node of nodes) {
    await until(
      async () => (await limitsOf(node)).largest.some(({ limit }) => limit === probeLimit),
      'the limits apply',
    );
  }
}
