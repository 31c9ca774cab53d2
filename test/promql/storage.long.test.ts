// The same scripts over the real storage engine on a simulated disk: every load goes through the wire format, the log and the
// head. Every second time the samples are flushed to parts before they are queried, so that answers come from both.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib, yearMs } from '../../src/base/index.ts';
import { decodeHistogram } from '../../src/model/index.ts';
import { KindsQueryable, type Queryable } from '../../src/promql/index.ts';
import type { ReadSession } from '../../src/storage/index.ts';
import { varintField } from '../fixtures/wasm/wire-requests.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../../src/wire/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { SimClock } from '../../sim/clock.ts';
import { openWorld, type World } from '../crash/world.ts';
import { skipReason } from '../support/promql-scripts.ts';
import type { ScriptStorage } from './runner.ts';
import { checkScript, scriptFiles } from './scripts.ts';

/** Scripts begin at the epoch; with the clock beside it, all that they load is inside the retention. */
const nowMs = yearMs;
/** A load is one request. */
const wire = { bodyBytesMax: mib, decompressedBytesMax: mib, cacheBytesMax: mib };

type Loaded = Parameters<ScriptStorage['load']>[0];

function histogramMessages({ histograms, starts }: Loaded[number]): Uint8Array[] {
  return (histograms?.encoded ?? []).map((bytes, i) => {
    const timestampMs = histograms?.timestampsMs[i] as number;
    const message = encodeHistogramMessage(decodeHistogram(bytes), timestampMs);
    const startMs = starts?.get(timestampMs);
    return startMs === undefined ? message : Buffer.concat([message, varintField(17, startMs)]);
  });
}

/** By remote write 1.0. */
function plain(loaded: Loaded): Uint8Array {
  const request = new WriteRequestBuilder();
  for (const each of loaded) {
    const { labels, timestampsMs, values } = each;
    const fields = encodeLabelFields(labels.entries());
    request.addSeries(fields, timestampsMs, values, 0, timestampsMs.length, histogramMessages(each));
  }
  return wrapSnappy(request.take().slice());
}

/** By 2.0, which has start timestamps. */
function symbolized(loaded: Loaded): Uint8Array {
  const series = loaded.map((each) => {
    const { labels, timestampsMs, values, starts } = each;
    return { labels: labels.pairs, timestampsMs, values, starts, histograms: histogramMessages(each) };
  });
  return wrapSnappy(encodeSymbolizedRequest(series));
}

class RealStorage implements ScriptStorage {
  readonly queryable: Queryable;
  #world: World | undefined;
  #session: ReadSession | undefined;
  #loadsCount = 0;

  constructor() {
    this.queryable = {
      select: (requests, control) => this.#query((session) => session.select(requests, control)),
      series: (request, control) => this.#query((session) => session.series(request, control)),
      labelNames: (request, control) => this.#query((session) => session.labelNames(request, control)),
      labelValues: (name, request, control) => this.#query((session) => session.labelValues(name, request, control)),
    };
  }

  async load(loaded: Loaded): Promise<void> {
    const world = await this.#open();
    const hasStarts = loaded.some(({ starts }) => starts);
    const write = world.storage.ingester.write(hasStarts ? symbolized(loaded) : plain(loaded), hasStarts ? 2 : 1);
    const { rejections } = await world.clock.runUntil(write);
    assert.deepEqual(rejections, []);
    if (this.#loadsCount++ % 2 === 1) await world.clock.runUntil(world.storage.ingester.flushNow());
  }

  async clear(): Promise<void> {
    this.#session?.close();
    this.#session = undefined;
    const world = this.#world;
    this.#world = undefined;
    if (world) await world.clock.runUntil(world.storage.close());
  }

  async #open(): Promise<World> {
    if (this.#world) return this.#world;
    const clock = new SimClock(nowMs);
    this.#world = await openWorld(new SimDisk(), {
      clock,
      retentionMs: 2 * yearMs,
      limits: { futureMs: 100 * yearMs, wire },
    });
    await clock.runUntil(this.#world.storage.ingester.replayed);
    return this.#world;
  }

  /** One query at a time: the session of the last ends when the next begins. */
  async #query<Value>(ask: (session: Queryable) => Promise<Value>): Promise<Value> {
    const { clock, storage } = await this.#open();
    this.#session?.close();
    this.#session = storage.reader.openSession();
    return clock.runUntil(ask(new KindsQueryable(this.#session)));
  }
}

/** Scripts of arithmetic and syntax. */
const asksLittleOfStorage: ReadonlySet<string> = new Set(
  ['duration_expression extended_vectors fill-modifier histograms info literals', 'native_histograms trig_functions']
    .join(' ')
    .split(' ')
    .map((name) => `${name}.test`),
);

if (scriptFiles.length === 0) test('promqltest scripts on the storage engine', { skip: skipReason }, () => {});
for (const file of scriptFiles.filter((name) => !asksLittleOfStorage.has(name))) {
  test(`promqltest ${file} on the storage engine`, async (context) => {
    const storage = new RealStorage();
    context.after(() => storage.clear());
    await checkScript(file, storage, context);
  });
}
