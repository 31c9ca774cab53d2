// The second load: what suits a store less well than the targets of generator.ts. Values compress badly and differ in kind between
// neighbouring series, answers are large, and there are few labels to save work on. Deterministic from its seed.
//
// Three targets have 1,000 series each, of the ten metrics that the queries of Q1 name. A request holds one scrape: of two targets on
// the first connection, and of the third on the second.
import { SeededRandom } from '../../src/base/index.ts';
import type { LoadBody } from './generator.ts';
import { encodeLabelFields, WriteRequestBuilder } from './write-request.ts';

const seriesPerMetric = 100;
const bucketMetric = 'http_request_duration_seconds_bucket';
const bucketBounds = ['0.005', '0.01', '0.025', '0.05', '0.1', '0.25', '0.5', '1', '2.5', '+Inf'];
const metrics = [
  'http_requests_total',
  'http_request_errors_total',
  'http_response_bytes_total',
  bucketMetric,
  'http_requests_in_flight',
  'container_memory_working_set_bytes',
  'node_cpu_seconds_total',
  'node_hwmon_temp_celsius',
  'queue_utilization_ratio',
  'build_info',
];
const pageBytes = 4096;

interface Kind {
  readonly first: number;
  readonly next: (value: number, random: SeededRandom) => number;
}

/** Dealt to the series of a target in turn. */
const kinds: readonly Kind[] = [
  // A busy counter, and a quiet one.
  { first: 0, next: (value, random) => value + random.below(200) },
  { first: 0, next: (value, random) => value + (random.below(4) === 0 ? random.below(5) : 0) },
  // Seconds, and bytes of memory.
  { first: 0, next: (value, random) => Math.round((value + 0.35 * random.float()) * 100) / 100 },
  { first: 50_000 * pageBytes, next: (value, random) => value + (random.below(65) - 32) * pageBytes },
  // A ratio with all its digits, and a constant.
  { first: 0, next: (_, random) => random.float() },
  { first: 1, next: (value) => value },
];

function labelFieldsOf(target: number, metric: string, index: number): Uint8Array {
  const isBucket = metric === bucketMetric;
  const labels = {
    __name__: metric,
    cluster: 'production',
    handler: `/api/v1/resource/${isBucket ? Math.floor(index / bucketBounds.length) : index}`,
    instance: `10.0.0.${target}:9100`,
    job: 'node-exporter',
    ...(isBucket ? { le: bucketBounds[index % bucketBounds.length] ?? '' } : { method: index % 2 ? 'POST' : 'GET' }),
    namespace: 'shop',
    pod: `web-frontend-${target}`,
  };
  return encodeLabelFields(Object.entries(labels));
}

class Target {
  readonly #random: SeededRandom;
  readonly #offsetMs: number;
  readonly #series: readonly { readonly labelFields: Uint8Array; readonly kind: Kind }[];
  readonly #values: Float64Array;

  constructor({ seed, intervalMs }: SecondLoadOptions, index: number) {
    this.#random = new SeededRandom(Math.imul(seed, 0x9e3779b1) ^ index);
    this.#offsetMs = this.#random.below(intervalMs);
    this.#series = metrics
      .flatMap((metric) => Array.from({ length: seriesPerMetric }, (_, i) => labelFieldsOf(index, metric, i)))
      .map((labelFields, i) => ({ labelFields, kind: kinds[i % kinds.length] as Kind }));
    this.#values = Float64Array.from(this.#series, ({ kind }) => kind.first);
  }

  scrape(tickMs: number, into: WriteRequestBuilder): void {
    const halves = new Uint32Array(this.#values.buffer);
    for (const [i, { labelFields, kind }] of this.#series.entries()) {
      this.#values[i] = kind.next(this.#values[i] as number, this.#random);
      into.add(labelFields, 0, labelFields.length, tickMs + this.#offsetMs, halves, i);
    }
  }
}

export interface SecondLoadOptions {
  readonly seed: number;
  readonly startMs: number;
  readonly intervalMs: number;
  readonly scrapesCount: number;
}

/** All bodies, in time order. A cluster gets each scrape at other nodes than the one before, as behind a load balancer. */
export function* secondLoadBodies(options: SecondLoadOptions): Generator<LoadBody> {
  const shards = [[0, 1], [2]].map((indexes) => indexes.map((index) => new Target(options, index)));
  const builder = new WriteRequestBuilder();
  for (let scrape = 0; scrape < options.scrapesCount; scrape++) {
    for (const [shard, targets] of shards.entries()) {
      for (const target of targets) target.scrape(options.startMs + scrape * options.intervalMs, builder);
      yield { shard, node: shard + scrape, samplesCount: builder.samplesCount, body: builder.finish() };
    }
  }
}
