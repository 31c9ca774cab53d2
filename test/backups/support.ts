// What the tests of backups on real clusters share: the command, samples of every kind, and queries that show them.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { postWrite, until, writeHeaders } from '../fixtures/server/node.ts';
import {
  encodeExemplarMessage,
  encodeHistogramMessage,
  encodeLabelFields,
  encodeWriteRequest,
  StartRequestBuilder,
  wrapSnappy,
  WriteRequestBuilder,
  type WriteSeries,
} from '../../src/wire/index.ts';
import type { LocalCluster } from '../support/local-cluster.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { repositoryRoot } from '../support/servers.ts';

const todayMs = Math.floor(Date.now() / dayMs) * dayMs;
const shopsCount = 20;

export const daysAgoMs = (count: number): number => todayMs - count * dayMs;
export const dayName = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);
export const urlOf = ({ nodes }: LocalCluster, index = 0): string => nodes[index]?.url ?? assert.fail('no such node');

/** Runs the program, demands this status, and returns what it printed. */
export function timbala(words: readonly string[], status = 0, environment = {}): Promise<string> {
  const program = join(repositoryRoot, 'scripts', 'timbala.mjs');
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [program, ...words], { env: { ...process.env, ...environment } }, (error, out, err) => {
      if ((error ? error.code : 0) === status) resolve(out + err);
      else reject(new Error(`timbala ${words.join(' ')} did not end with status ${status}:\n${out}${err}`));
    });
  });
}

/** Repeats the request after a server error, as Prometheus does. */
async function send(url: string, message: Uint8Array, headers = writeHeaders): Promise<void> {
  for (const endMs = Date.now() + minuteMs; ; await sleep(200)) {
    const answer = await postWrite(url, wrapSnappy(message.slice()), headers);
    const text = await answer.text();
    if (answer.ok) return;
    assert.ok(answer.status >= 500 && Date.now() < endMs, text);
  }
}

export const write = (url: string, ...series: WriteSeries[]): Promise<void> => send(url, encodeWriteRequest(series));

export async function post(url: string, path: string): Promise<void> {
  const answer = await fetch(url + path, { method: 'POST' });
  assert.ok(answer.ok, await answer.text());
}

/** Until the owners have the same samples, except in windows that still get some. */
export async function repaired(cluster: LocalCluster): Promise<void> {
  const isDone = await cluster.until(
    3 * minuteMs,
    (all) =>
      all.every(
        ({ marks, members, fill, partitions }) =>
          marks.dueCount === 0 &&
          !fill &&
          partitions.foreign === 0 &&
          members.length === cluster.nodes.length &&
          members.every(({ mayHoldAlone, state, isAlive }) => !mayHoldAlone && state === 'active' && isAlive !== false),
      ),
    300,
  );
  assert.ok(isDone, JSON.stringify(await cluster.running[0]?.status()));
}

/** Writes samples of every kind, one a minute for an hour. */
export async function writeHour(url: string, startMs: number): Promise<void> {
  const timestampsMs = Array.from({ length: 60 }, (_, minute) => startMs + minute * minuteMs);
  const builder = new WriteRequestBuilder();
  const withStarts = new StartRequestBuilder();
  for (let shop = 0; shop < shopsCount; shop++) {
    const labels = (name: string, more = {}): Uint8Array =>
      encodeLabelFields(Object.entries<string>({ __name__: name, ...more, shop: `${shop}` }));
    const values = Float64Array.from(timestampsMs, (_, minute) => shop + minute / 7);
    const ended = values.slice();
    new Uint32Array(ended.buffer).set([staleMarkerLow, staleMarkerHigh], 2 * 59);
    builder.addSeries(labels('shop_heat'), timestampsMs, ended);
    builder.addSeries(labels('shop_pair', { __replica__: 'a' }), timestampsMs, values, 0, 20);
    builder.addSeries(labels('shop_pair', { __replica__: 'b' }), timestampsMs, values);
    const histograms = countingHistograms(new SeededRandom(shop + 1), 60, 9).map((histogram, minute) =>
      encodeHistogramMessage(histogram, startMs + minute * minuteMs),
    );
    builder.addSeries(labels('shop_latency'), [], values, 0, 0, histograms);
    builder.addExemplar(labels('shop_latency'), encodeExemplarMessage([['trace', `${startMs}-${shop}`]], 1, startMs));
    const floats = {
      timestampsMs: Float64Array.from(timestampsMs),
      valueHalves: new Uint32Array(values.buffer),
      startsMs: new Float64Array(60).fill(startMs - 1000 - shop),
    };
    withStarts.addFloats(labels('shop_orders_total'), floats, 0, 60);
  }
  await send(url, builder.take());
  const type = 'application/x-protobuf;proto=io.prometheus.write.v2.Request';
  await send(url, withStarts.take(), { ...writeHeaders, 'content-type': type });
  await send(url, encodeWriteRequest([], [{ metric: 'shop_heat', type: 'gauge', help: 'How warm.', unit: 'celsius' }]));
}

/** The result of a query, which must be complete. */
async function ask(url: string, path: string, form: Record<string, string>): Promise<unknown[]> {
  const body = new URLSearchParams({ ...form, partial_response: 'false' });
  const headers = { 'x-prometheus-use-start-timestamps': 'true' };
  const answer = await fetch(`${url}/api/v1/${path}`, { method: 'POST', body, headers });
  const text = await answer.text();
  assert.ok(answer.ok, text);
  const { data } = JSON.parse(text) as { data: unknown[] | { result: unknown[] } };
  const result = Array.isArray(data) ? data : data.result;
  return result.map((each) => JSON.stringify(each)).sort();
}

/** What queries show of an hour of `writeHour`. Fails if a kind is missing. */
export async function readHour(url: string, startMs: number): Promise<unknown[][]> {
  const start = `${startMs / 1000}`;
  const end = `${(startMs + hourMs - 1000) / 1000}`;
  const query = (text: string): Promise<unknown[]> => ask(url, 'query', { query: text, time: end });
  const answers = [
    await query('shop_heat[1h]'),
    // Only the stale marker hides the sample before it.
    await query('last_over_time(shop_heat[5m]) unless shop_heat'),
    await query('shop_latency[1h]'),
    await query('shop_pair[1h]'),
    await query('shop_pair{__replica__="a"}[1h]'),
    await query('shop_orders_total[1h]'),
    await query(`start_timestamp(shop_orders_total) > ${startMs / 1000 - 2}`),
    await ask(url, 'query_exemplars', { query: 'shop_latency', start, end }),
  ];
  assert.deepEqual(
    answers.map(({ length }) => length),
    answers.map(() => shopsCount),
  );
  const metadata = async () => (await new PrometheusApi(url).get('metadata', { metric: 'shop_heat' })).data;
  // Members fetch it from each other in the background.
  await until(async () => !isDeepStrictEqual(await metadata(), {}), 'the node has the metadata');
  assert.deepEqual(await metadata(), { shop_heat: [{ type: 'gauge', help: 'How warm.', unit: 'celsius' }] });
  return answers;
}
