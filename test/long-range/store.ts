// The real storage on a simulated disk, filled with a history in the way that leaves samples in every kind of place: in merged parts of
// 32 d, 8 d and 1 d, in parts of 2 h, in late parts beside them, and in the head. Some deletes are merged, and some only hide samples.
import { hourMs, minuteMs, type SeededRandom } from '../../src/base/index.ts';
import { type Labels, Matcher } from '../../src/model/index.ts';
import { type Queryable, ReplicaLabels, seriesView } from '../../src/promql/index.ts';
import { setStale } from '../../src/promql/memory-queryable.ts';
import { encodeSelectors } from '../../src/storage/index.ts';
import { bytesField } from '../fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage, encodeLabelFields, encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { openWorld, type World } from '../crash/world.ts';
import { pick } from '../view/targets.ts';
import { bordersMs, nowMs, type Point, type SeriesHistory, todayMs } from './history.ts';

const pointsPerBody = 1000;
const headFromMs = todayMs + 6 * hourMs;

/** An empty storage at the end of the history. */
export function openStore(): Promise<World> {
  return openWorld(new SimDisk(), { clock: new SimClock(nowMs), retentionMs: nowMs });
}

function bodyOf(labels: Labels, points: readonly Point[]): Uint8Array {
  const floats = points.filter(({ value }) => typeof value !== 'object');
  const values = Float64Array.from(floats, ({ value }) => (typeof value === 'number' ? value : 0));
  for (const [index, { value }] of floats.entries()) if (value === 'stale') setStale(values, index);
  const timestampsMs = Float64Array.from(floats, ({ timeMs }) => timeMs);
  const histograms = points.flatMap(({ timeMs, value }) =>
    typeof value === 'object' ? bytesField(4, encodeHistogramMessage(value, timeMs)) : [],
  );
  // Messages one after another are one message with the fields of all.
  return wrapSnappy(
    Buffer.concat([
      encodeWriteRequest(floats.length > 0 ? [{ labels: labels.pairs, timestampsMs, values }] : []),
      ...(histograms.length > 0
        ? [bytesField(1, Buffer.concat([encodeLabelFields(labels.entries()), ...histograms]))]
        : []),
    ]),
  );
}

export function* bodiesOf(history: readonly SeriesHistory[]): Generator<Uint8Array> {
  for (const { labels, points } of history) {
    for (let first = 0; first < points.length; first += pointsPerBody) {
      yield bodyOf(labels, points.slice(first, first + pointsPerBody));
    }
  }
}

export async function writeHistory({ storage, clock }: World, history: readonly SeriesHistory[]): Promise<void> {
  for (const body of bodiesOf(history)) await clock.runUntil(storage.ingester.write(body));
}

/** Calls `ask` with the view that a query has of the storage. */
export async function withView<Result>(
  { storage, clock }: World,
  ask: (view: Queryable) => Promise<Result>,
): Promise<Result> {
  const session = storage.reader.openSession();
  try {
    return await clock.runUntil(ask(seriesView(session, { replicaLabels: new ReplicaLabels([]) })));
  } finally {
    session.close();
  }
}

type Arrival = 'first' | 'second' | 'today' | 'late' | 'head';

export interface FilledStore {
  readonly world: World;
  /** Times at which something special happened: borders of parts, late samples, deletes. */
  readonly eventsMs: readonly number[];
}

export async function fillStore(random: SeededRandom, history: readonly SeriesHistory[]): Promise<FilledStore> {
  const world = await openStore();
  const { ingester, compactor } = world.storage;
  const nearBorder = (borderMs: number): number => Math.min(nowMs, borderMs - 12 * hourMs + random.below(24 * hourMs));
  const lateMs = [...bordersMs.map(nearBorder), pick(random, bordersMs) - 10 * minuteMs];
  const arrivalOf = (series: number, timeMs: number): Arrival => {
    const late = lateMs.findIndex((fromMs) => timeMs >= fromMs && timeMs < fromMs + 20 * minuteMs);
    if (late >= 0 && (series + late) % 2 === 0) return late === 1 ? 'head' : 'late';
    if (timeMs >= todayMs) return timeMs < headFromMs ? 'today' : 'head';
    return Math.floor(timeMs / (5 * hourMs)) % 2 === 0 ? 'first' : 'second';
  };
  const arrive = async (arrival: Arrival): Promise<void> => {
    const arriving = history.map(({ labels, points }, series) => ({
      labels,
      points: points.filter(({ timeMs }) => arrivalOf(series, timeMs) === arrival),
    }));
    await writeHistory(world, arriving);
    if (arrival !== 'head') await world.clock.runUntil(ingester.flushNow());
  };
  const deletedMs: number[] = [];
  const deleteSome = async (): Promise<void> => {
    for (const borderMs of bordersMs) {
      const startMs = nearBorder(borderMs);
      const endMs = startMs + pick(random, [0, 10 * minuteMs, 25 * minuteMs, 3 * hourMs]);
      const selectors = encodeSelectors([[new Matcher('job', '!=', `job${random.below(3)}`)]]);
      const id = String(deletedMs.push(startMs)).padStart(32, '0');
      await world.clock.runUntil(ingester.delete([{ id, selectors, startMs, endMs }]));
    }
  };
  await arrive('first');
  await arrive('second');
  await deleteSome();
  await world.clock.runUntil(compactor.compactNow());
  await world.clock.runUntil(compactor.cleanDeleted());
  await arrive('today');
  await arrive('late');
  await arrive('head');
  await deleteSome();
  return { world, eventsMs: [...bordersMs, headFromMs, nowMs, ...lateMs, ...deletedMs] };
}
