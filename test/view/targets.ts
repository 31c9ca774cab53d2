// Random targets and what servers send of them: each kind of sample, with and without a pair, at scrape intervals from seconds to hours,
// with failed scrapes, outages and deletes. All are scraped around one moment.
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, secondMs, type SeededRandom } from '../../src/base/index.ts';
import { type NativeHistogram, staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { varintField } from '../fixtures/wasm/wire-requests.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, wrapSnappy } from '../../src/wire/index.ts';
import { postWrite, writeHeaders } from '../fixtures/server/node.ts';
import type { Scrape, Sent } from './model.ts';

export const intervalsMs = [
  15 * secondMs,
  minuteMs,
  3 * minuteMs,
  4 * minuteMs,
  5 * minuteMs,
  10 * minuteMs,
  hourMs,
  3 * hourMs,
];
export const scrapesCount = 16;
/** `changing`: floats first, then histograms. `by-server`: only one server scrapes native histograms yet. */
const kinds = ['float', 'histogram', 'changing', 'by-server'] as const;
const pairings = ['none', '__replica__', 'prometheus_replica'] as const;

export interface Target {
  /** Targets share a metric if they have the same kind and pairing, so that each is the only reason not to aggregate at the owners. */
  readonly labels: { readonly __name__: string; readonly instance: string };
  readonly replicaLabel: string;
  readonly intervalMs: number;
  readonly sent: readonly Sent[];
}

export interface Delete {
  readonly startMs: number;
  readonly endMs: number;
  /** Undefined: all servers. */
  readonly of: readonly { readonly target: Target; readonly server: string | undefined }[];
}

export const pick = <Item>(random: SeededRandom, items: readonly Item[]): Item =>
  items[random.below(items.length)] as Item;

/** One target for each kind, pairing and scrape interval. */
export function randomTargets(random: SeededRandom, prefix: string, middleMs: number): Target[] {
  return kinds.flatMap((kind) =>
    pairings.flatMap((pairing) =>
      intervalsMs.map((intervalMs) => {
        const servers =
          pairing === 'none' ? [''] : pick(random, [['a', 'b'], ['a', 'b'], ['a', 'b', 'c'], ['b'], ['', 'a']]);
        const firstMs = middleMs - (scrapesCount / 2) * intervalMs;
        // The target may disappear for all servers.
        const goneFrom = random.below(2 * scrapesCount);
        return {
          labels: { __name__: `${prefix}_${kind.replace('-', '_')}_${pairing}`, instance: `host.${intervalMs}:80` },
          replicaLabel: pairing === 'none' ? '__replica__' : pairing,
          intervalMs,
          sent: servers.map((server, index) => {
            const kindAt = (scrape: number): Scrape['kind'] => {
              if (kind === 'changing') return scrape < scrapesCount / 2 ? 'float' : 'histogram';
              return kind === 'by-server' ? (index === 1 ? 'float' : 'histogram') : kind;
            };
            return {
              server,
              scrapes: randomScrapes(random, { firstMs, intervalMs, goneFrom, kindAt, base: 100 * index }),
            };
          }),
        };
      }),
    ),
  );
}

interface Schedule {
  readonly firstMs: number;
  readonly intervalMs: number;
  readonly goneFrom: number;
  readonly kindAt: (scrape: number) => Scrape['kind'];
  /** Values and start timestamps show which server has sent them. */
  readonly base: number;
}

function randomScrapes(random: SeededRandom, { firstMs, intervalMs, goneFrom, kindAt, base }: Schedule): Scrape[] {
  const phaseMs = random.below(4) === 0 ? 0 : random.below(intervalMs);
  const jitterMs = pick(random, [1, 500]);
  const troubleCount = pick(random, [0, 2, 4]);
  const startMs = random.below(3) === 0 ? 0 : firstMs - (1 + base) * secondMs;
  const scrapes: Scrape[] = [];
  for (let i = 0; i < scrapesCount; i++) {
    const timeMs = firstMs + i * intervalMs + phaseMs + random.below(jitterMs);
    const isGone = i >= goneFrom && i < goneFrom + 3;
    if (!isGone && random.below(scrapesCount) >= troubleCount) {
      scrapes.push({ timeMs, kind: kindAt(i), value: base + i + 1, startMs });
      continue;
    }
    // A failed scrape leaves a stale marker, a server that is down leaves nothing.
    const isMarked = (isGone || random.below(2) === 0) && scrapes.at(-1)?.kind !== 'stale';
    if (isMarked) scrapes.push({ timeMs, kind: 'stale', value: 0, startMs: 0 });
    if (!isGone) i += pick(random, [0, 0, 1, 5]);
  }
  return scrapes;
}

export function randomDeletes(random: SeededRandom, targets: readonly Target[], middleMs: number): Delete[] {
  return [10 * minuteMs, 4 * hourMs].map((lengthMs) => {
    const startMs = middleMs - random.below(lengthMs);
    const of = targets
      .filter(() => random.below(4) === 0)
      .map((target) => ({ target, server: random.below(3) === 0 ? undefined : pick(random, target.sent).server }));
    return { startMs, endMs: startMs + random.below(lengthMs), of };
  });
}

export function afterDelete(target: Target, { startMs, endMs, of }: Delete): Target {
  const sent = target.sent.map(({ server, scrapes }) => {
    const isHit = of.some((each) => each.target.labels === target.labels && (each.server ?? server) === server);
    return { server, scrapes: scrapes.filter(({ timeMs }) => !isHit || timeMs < startMs || timeMs > endMs) };
  });
  return { ...target, sent };
}

export function selectorOf({ labels, replicaLabel }: Target, server?: string): string {
  return `${labels.__name__}{instance="${labels.instance}"${server === undefined ? '' : `,${replicaLabel}="${server}"`}}`;
}

export function histogramOf(count: number): NativeHistogram {
  const none = { indexes: [], counts: [] };
  const flags = { hasFloatCounts: false, isGauge: false, isReset: false };
  const zero = { zeroThreshold: 0, zeroCount: 0 };
  return {
    schema: 0,
    ...flags,
    ...zero,
    count,
    sum: count,
    customBounds: [],
    positive: { indexes: [0], counts: [count] },
    negative: none,
  };
}

/** A series of remote write 2.0. Each sample has an exemplar, whose trace is the same for all servers. */
export function sentSeries(labels: Readonly<Record<string, string>>, scrapes: readonly Scrape[]): SymbolizedSeries {
  const floats = scrapes.filter(({ kind }) => kind !== 'histogram');
  const values = Float64Array.from(floats, ({ value }) => value);
  for (const [i, { kind }] of floats.entries()) {
    if (kind === 'stale') new Uint32Array(values.buffer).set([staleMarkerLow, staleMarkerHigh], 2 * i);
  }
  const startField = 17;
  return {
    labels: Object.entries(labels).flatMap((pair) => (pair[1] === '' ? [] : pair)),
    timestampsMs: floats.map(({ timeMs }) => timeMs),
    values,
    starts: new Map(floats.filter(({ startMs }) => startMs > 0).map(({ timeMs, startMs }) => [timeMs, startMs])),
    histograms: scrapes
      .filter(({ kind }) => kind === 'histogram')
      .map(({ timeMs, value, startMs }) =>
        Buffer.concat([encodeHistogramMessage(histogramOf(value), timeMs), varintField(startField, startMs)]),
      ),
    exemplars: scrapes
      .filter(({ kind }) => kind !== 'stale')
      .map(({ timeMs, value }) => ({ labels: ['trace_id', String(value % 100)], value: 1, timestampMs: timeMs })),
  };
}

/** Repeats a request that gets 503, as clients must. Returns the body, and throws unless it gets `status` in the end. */
export async function sendUntilAccepted(send: () => Promise<Response>, status = 204): Promise<string> {
  for (let triesLeft = 5; ; triesLeft--) {
    const response = await send();
    const text = await response.text();
    if (response.status === status) return text;
    if (response.status !== 503 || triesLeft === 0) throw new Error(`${response.status} ${text}`);
    await sleep(secondMs);
  }
}

export async function write(url: string, series: readonly SymbolizedSeries[]): Promise<void> {
  const headers = { ...writeHeaders, 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
  await sendUntilAccepted(() => postWrite(url, wrapSnappy(encodeSymbolizedRequest(series)), headers));
}
