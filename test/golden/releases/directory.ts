// A small data directory with every kind of data, in parts and in the WAL, and the questions that show all of it.
import assert from 'node:assert/strict';
import { hourMs, secondMs } from '../../../src/base/index.ts';
import { customBoundsSchema, Matcher, type NativeHistogram } from '../../../src/model/index.ts';
import { startTestNode } from '../../fixtures/server/node.ts';
import { encodeSelectors } from '../../../src/storage/index.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, wrapSnappy } from '../../../src/wire/index.ts';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { openWorld } from '../../crash/world.ts';

const firstMs = Date.UTC(2025, 2, 4, 5);
const timeOf = (scrape: number): number => firstMs + scrape * 15 * secondMs;
const none = { indexes: [], counts: [] };

/** Integer counts. The seventh scrape has another schema, and follows a reset. */
export function counted(scrape: number): NativeHistogram {
  const n = 1 + (scrape % 6);
  return {
    schema: scrape < 6 ? 3 : -1,
    hasFloatCounts: false,
    isGauge: false,
    isReset: scrape === 6,
    count: 305 * n + 1,
    sum: 18.4 * n,
    zeroThreshold: 0.001,
    zeroCount: 2 * n,
    customBounds: [],
    positive: { indexes: [-3, 4], counts: [3 * n, 300 * n] },
    negative: { indexes: [n > 2 ? 1 : 0], counts: [1] },
  };
}

const histogramsOf: Readonly<Record<string, (scrape: number) => NativeHistogram>> = {
  counted,
  float_gauge: (scrape) => ({
    ...counted(0),
    hasFloatCounts: true,
    isGauge: true,
    count: 20.25 - scrape,
    sum: scrape === 1 ? Number.NaN : -scrape / 7,
    zeroCount: 0.25,
    positive: { indexes: [1, 2], counts: [19.9 - scrape, 0.1] },
    negative: none,
  }),
  custom_bounds: (scrape) => ({
    ...counted(0),
    schema: customBoundsSchema,
    count: 3 + scrape,
    zeroThreshold: 0,
    zeroCount: 0,
    customBounds: [0.05, 2.5],
    positive: { indexes: [0, 2], counts: [2 + scrape, 1] },
    negative: none,
  }),
};

const labelsOf = (name: string): string[] => ['__name__', name, 'job', 'golden', 'place', 'Zürich'];

function floats(name: string, scrapes: readonly number[], valueOf: (scrape: number) => number): SymbolizedSeries {
  return { labels: labelsOf(name), timestampsMs: scrapes.map(timeOf), values: Float64Array.from(scrapes, valueOf) };
}

function everyKind(scrapes: readonly number[]): SymbolizedSeries[] {
  const exemplars = scrapes
    .filter((scrape) => scrape % 4 === 2)
    .map((scrape) => ({ labels: ['trace_id', `t${scrape}`], value: scrape / 3, timestampMs: timeOf(scrape) }));
  const starts = new Map(scrapes.map((scrape) => [timeOf(scrape), timeOf(scrape - (scrape % 5)) - 1234]));
  return [
    { ...floats('requests_total', scrapes, (scrape) => 7 * (scrape % 5)), starts, exemplars },
    floats('corrected', scrapes, (scrape) => 1000 + scrape / 3),
    ...Object.entries(histogramsOf).map(([name, histogramOf]) => ({
      labels: labelsOf(name),
      histograms: scrapes.map((scrape) => encodeHistogramMessage(histogramOf(scrape), timeOf(scrape))),
      exemplars: name === 'counted' ? exemplars : [],
    })),
  ];
}

/** Scrapes 0 to 7 are in a part, and 8 to 11 in the WAL. One delete is settled, and the node ends before it settles another. */
export async function writeDirectory(): Promise<SimDisk> {
  const clock = new SimClock(timeOf(12));
  const disk = new SimDisk();
  let { storage } = await openWorld(disk, { clock });
  const write = async (series: readonly SymbolizedSeries[]): Promise<void> => {
    const { rejections } = await clock.runUntil(storage.ingester.write(wrapSnappy(encodeSymbolizedRequest(series)), 2));
    assert.deepEqual(rejections, []);
  };
  const remove = async (names: string, first: number, last: number): Promise<void> => {
    const selectors = encodeSelectors([[new Matcher('__name__', '=~', names)]]);
    const rule = { id: `from-${first}`, selectors, startMs: timeOf(first), endMs: timeOf(last) };
    await clock.runUntil(storage.compactor.applyDeletes([rule]));
  };
  // Only a node that has run for some time saves the state of retention.
  await clock.advance(hourMs);
  await write(everyKind([0, 1, 2, 3, 4, 5, 6, 7]));
  await clock.runUntil(storage.ingester.flushNow());
  await remove('corrected|custom_bounds', 2, 3);
  await clock.runUntil(storage.close());
  ({ storage } = await openWorld(disk, { clock }));
  await clock.runUntil(storage.ingester.flushNow());
  await write([...everyKind([8, 9, 10, 11]), floats('corrected', [2], () => -1)]);
  await clock.runUntil(storage.ingester.close());
  await remove('corrected|float_gauge', 7, 8);
  return disk.afterCrash(undefined);
}

const seconds = (scrape: number): number => timeOf(scrape) / secondMs;
const headers = { 'x-prometheus-use-start-timestamps': 'true' };
const questions = [
  `query?query={job="golden"}[1h]&time=${seconds(12)}`,
  `query_range?query=start_timestamp(requests_total)&start=${seconds(0)}&end=${seconds(11)}&step=15`,
  `query_range?query=resets(counted[20s])&start=${seconds(0)}&end=${seconds(11)}&step=15`,
  `query_exemplars?query={job="golden"}&start=${seconds(0)}&end=${seconds(12)}`,
];

/** Starts a node on the directory, and returns its answers by question. With `isRewritten`, it first flushes and merges everything. */
export async function answersOf(disk: SimDisk, isRewritten = false): Promise<Record<string, unknown>> {
  const { node, url, log } = await startTestNode(disk, { retention: '100y' });
  try {
    await node.ready;
    for (const path of isRewritten
      ? ['internal/flush', 'api/v1/admin/tsdb/clean_tombstones', 'internal/compact']
      : []) {
      assert.equal((await fetch(`${url}/${path}`, { method: 'POST' })).status, 204);
    }
    const answers: Record<string, unknown> = {};
    for (const question of questions)
      answers[question] = await (await fetch(`${url}/api/v1/${question}`, { headers })).json();
    assert.deepEqual(log.lines, []);
    return answers;
  } finally {
    await node.close();
  }
}
