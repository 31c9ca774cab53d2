// What a store holds after years beside a Kubernetes cluster, and a year of dense counters. Deterministic from the seed, and made while it
// is sent. Bodies are not compressed, because that would take longer than storing them.
import { dayMs, hourMs, secondMs, SeededRandom } from '../../src/base/index.ts';
import { encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';

const denseMs = 15 * secondMs;
/** At the end, all active series are scraped every 15 s for this long, for panels over the last hour. */
const recentMs = 2 * hourMs;
const samplesPerBody = 50_000;
const namespacesCount = 10;
const podMetrics = ['cpu_seconds', 'received_bytes', 'sent_bytes', 'read_bytes', 'written_bytes', 'faults'];

export interface AgedLoad {
  readonly seed: number;
  readonly daysCount: number;
  readonly endMs: number;
  /** Each has six series with a sample an hour, and is replaced after a day. */
  readonly podsCount: number;
  /** Series that stay, with two samples a day. One more is scraped every 15 s, and one four times a day. */
  readonly lastingCount: number;
}

export function seriesEverSeen({ daysCount, podsCount, lastingCount }: AgedLoad): number {
  return (daysCount + 1) * podsCount * podMetrics.length + lastingCount + 2;
}

class Counter {
  readonly labelFields: Uint8Array;
  value = 0;

  constructor(labels: Readonly<Record<string, string>>) {
    this.labelFields = encodeLabelFields(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)));
  }
}

class Bodies {
  readonly #builder = new WriteRequestBuilder();
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** Adds samples to counters, and yields the bodies that become full. */
  *add(counters: readonly Counter[], timestampsMs: Float64Array): Generator<Uint8Array> {
    if (timestampsMs.length === 0) return;
    const values = new Float64Array(timestampsMs.length);
    for (const counter of counters) {
      for (let i = 0; i < values.length; i++) values[i] = counter.value += this.#random.below(40);
      this.#builder.addSeries(counter.labelFields, timestampsMs, values);
      if (this.#builder.samplesCount >= samplesPerBody) yield this.take();
    }
  }

  take(): Uint8Array {
    return wrapSnappy(this.#builder.take());
  }
}

/** The times of a target's scrapes from `fromMs` to before `toMs`. */
function scrapesMs(fromMs: number, toMs: number, intervalMs: number, phaseMs: number): Float64Array {
  const firstMs = Math.ceil((fromMs - phaseMs) / intervalMs) * intervalMs + phaseMs;
  const length = Math.max(0, Math.ceil((toMs - firstMs) / intervalMs));
  return Float64Array.from({ length }, (_, i) => firstMs + i * intervalMs);
}

/** Each pod is replaced at its own time of the day, and scraped at its own moment. Bodies must be acknowledged in their order. */
export function* agedBodies({ seed, daysCount, endMs, podsCount, lastingCount }: AgedLoad): Generator<Uint8Array> {
  const random = new SeededRandom(seed + 1);
  const bodies = new Bodies(seed);
  const startMs = endMs - daysCount * dayMs;
  const recentFromMs = endMs - recentMs;
  function* scrape(counters: Counter[], fromMs: number, toMs: number, intervalMs: number, phaseMs: number) {
    yield* bodies.add(
      counters,
      scrapesMs(Math.max(fromMs, startMs), Math.min(toMs, recentFromMs), intervalMs, phaseMs),
    );
    yield* bodies.add(counters, scrapesMs(Math.max(fromMs, recentFromMs), Math.min(toMs, endMs), denseMs, phaseMs));
  }
  const dense = [new Counter({ __name__: 'orders_total', job: 'shop' })];
  const sparse = [new Counter({ __name__: 'backups_total', job: 'shop' })];
  const lasting = Array.from(
    { length: lastingCount },
    (_, i) =>
      new Counter({ __name__: `node_${i % 17}_total`, job: 'node', instance: `node-${Math.floor(i / 17)}:9100` }),
  );
  for (let fromMs = startMs - dayMs; fromMs < endMs; fromMs += dayMs) {
    yield* scrape(dense, fromMs, fromMs + dayMs, denseMs, 1000);
    yield* scrape(sparse, fromMs, fromMs + dayMs, dayMs / 4, 3000);
    yield* scrape(lasting, fromMs, fromMs + dayMs, dayMs / 2, 2000);
    for (let slot = 0; slot < podsCount; slot++) {
      const pod = `app-${slot}-${random.uint32().toString(16)}-${random.below(36 ** 5).toString(36)}`;
      const labels = { job: 'kubelet', namespace: `team-${slot % namespacesCount}`, container: `app-${slot}`, pod };
      const counters = podMetrics.map((name) => new Counter({ __name__: `container_${name}_total`, ...labels }));
      const bornMs = fromMs + Math.floor((slot * dayMs) / podsCount);
      yield* scrape(counters, bornMs, bornMs + dayMs, hourMs, random.below(hourMs));
    }
  }
  yield bodies.take();
}

/** A year of counters at 15 s, ten for each target. */
export function* denseBodies(seed: number, seriesCount: number, endMs: number): Generator<Uint8Array> {
  const bodies = new Bodies(seed);
  const counters = Array.from({ length: seriesCount }, (_, i) => {
    const target = Math.floor(i / 10);
    const labels = { instance: `host-${target}:9100`, job: 'shop', path: `/${i % 10}`, site: `site-${target % 5}` };
    return new Counter({ __name__: 'requests_total', ...labels });
  });
  for (let fromMs = endMs - 365 * dayMs; fromMs < endMs; fromMs += dayMs) {
    for (let first = 0; first < seriesCount; first += 10) {
      const phaseMs = (1 + 47 * first) % denseMs;
      yield* bodies.add(counters.slice(first, first + 10), scrapesMs(fromMs, fromMs + dayMs, denseMs, phaseMs));
    }
  }
  yield bodies.take();
}
