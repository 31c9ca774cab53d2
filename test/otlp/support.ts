// What the tests of OTLP on real processes share.
import assert from 'node:assert/strict';
import { secondMs } from '../../src/base/index.ts';
import { type Json, otlpJson } from '../fixtures/wire/otlp-requests.ts';

export interface QueryAnswer {
  readonly result: readonly {
    readonly metric: Readonly<Record<string, string>>;
    readonly value?: readonly [number, string];
    readonly values?: readonly (readonly [number, string])[];
  }[];
  readonly explain?: unknown;
}

/** Fails at a warning. */
export async function ask(url: string, path: string, parameters: Record<string, string>): Promise<QueryAnswer> {
  const response = await fetch(`${url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(parameters) });
  const { data, error, warnings } = (await response.json()) as {
    data: QueryAnswer;
    error?: string;
    warnings?: string[];
  };
  assert.deepEqual([error, warnings], [undefined, undefined], parameters['query']);
  return data;
}

/** The value for each `job`, or for '' if the result has none. */
export async function byJob(url: string, query: string, timeMs = Date.now()): Promise<Record<string, number>> {
  const { result } = await ask(url, 'query', { query, time: String(timeMs / secondMs) });
  return Object.fromEntries(result.map(({ metric, value }) => [metric['job'] ?? '', Number(value?.[1])]));
}

/** At the path that the last release has too. */
export async function exportTo(url: string, resource: Record<string, string>, metrics: readonly Json[]): Promise<void> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: otlpJson(resource, metrics),
  };
  assert.equal(await (await fetch(`${url}/api/v1/otlp/v1/metrics`, request)).text(), '{}');
}
