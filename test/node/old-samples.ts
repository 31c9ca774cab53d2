// For tests of retention by selector: old samples in a node, and all the ways to look for them.
import assert from 'node:assert/strict';
import type { ShownEntry, StorageStatusPage } from '../../src/api/index.ts';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import {
  oneSample,
  postWrite,
  streamedSeries,
  type TestNode,
  writeBody,
  writeHeaders,
} from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';

export const nowMs = Date.now();
export const oldMs = Math.floor(nowMs / dayMs) * dayMs - 40 * dayMs;
export const short = `retention: [{match: '{env="test"}', keep: 30d}]`;

export async function data<Data>(url: string, path: string, parameters: Record<string, string> = {}): Promise<Data> {
  const response = await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text).data;
}

export const setLimits = (url: string, text: string): Promise<Response> =>
  fetch(`${url}/api/v1/documents`, { method: 'POST', body: JSON.stringify({ documents: [{ name: 'limits', text }] }) });
export const entriesAt = async (url: string): Promise<readonly ShownEntry[]> =>
  (await data<StorageStatusPage>(url, 'status/storage')).retention.entries;

/** Two old days of a pair of servers in `test` and of a series in `prod`, with exemplars, and one recent sample of each. */
export async function fill(url: string): Promise<void> {
  const timestampsMs = [...Array.from({ length: 2 * 288 }, (_, index) => oldMs + index * 5 * minuteMs), nowMs];
  const values = Float64Array.from(timestampsMs, () => 1);
  const series = [
    ['__replica__', 'a', 'env', 'test'],
    ['__replica__', 'b', 'env', 'test'],
    ['env', 'prod'],
  ];
  const exemplars = [{ labels: ['trace_id', '1'], value: 1, timestampMs: oldMs }];
  const request = series.map((labels) => ({ labels: ['__name__', 'm', ...labels], timestampsMs, values, exemplars }));
  const headers = { ...writeHeaders, 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
  assert.equal((await postWrite(url, wrapSnappy(encodeSymbolizedRequest(request)), headers)).status, 204);
}

/** Sends a sample that the entry hides, and returns what the log says of it. Its sender must not repeat it. */
export async function skippedAt({ url, log }: Pick<TestNode, 'url' | 'log'>): Promise<string> {
  assert.equal((await postWrite(url, writeBody([oneSample({ __name__: 'm', env: 'test' }, oldMs, 1)]))).status, 204);
  const { reason, example } = log.lines.find(({ event }) => event === 'samples-skipped')?.fields ?? {};
  return `${reason} ${example}`;
}

/** The values of `env` that each way to read finds in the old days. */
export async function oldEnvs(url: string): Promise<string[]> {
  const range = { 'match[]': 'm', start: `${oldMs / 1000}`, end: `${(oldMs + 2 * dayMs) / 1000}` };
  type Result = { result: { metric: { env: string } }[] };
  const query = async (text: string): Promise<string[]> =>
    (await data<Result>(url, 'query', { query: text, time: range.end })).result.map(({ metric }) => metric.env);
  const exemplars = await data<{ seriesLabels: { env: string } }[]>(url, 'query_exemplars', { query: 'm' });
  const found = [
    exemplars.map(({ seriesLabels }) => seriesLabels.env),
    await query('sum by (env) (max_over_time(m[2d]))'),
    await query('m offset 1d'),
    await data<string[]>(url, 'label/env/values', range),
    (await data<{ env: string }[]>(url, 'series', range)).map(({ env }) => env),
    (await streamedSeries(url, 'm', oldMs, oldMs + 2 * dayMs)).map((text) => /env=(\w+)/.exec(text)?.[1] ?? ''),
  ];
  return [...new Set(found.map((envs) => envs.toSorted().join()))];
}
