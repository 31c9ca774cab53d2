// One counter of CPU time for each container of a large site, with the labels that the kubelet gives it.
import { secondMs } from '../../src/base/index.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import type { LoadBody } from './generator.ts';
import { encodeLabelFields, WriteRequestBuilder } from './write-request.ts';

export const containersMetric = 'container_cpu_usage_seconds_total';
export const namespacesCount = 20;

export class Containers {
  readonly #labelFields: readonly Uint8Array[];

  constructor(count: number, metric = containersMetric) {
    this.#labelFields = Array.from({ length: count }, (_, index) =>
      encodeLabelFields([
        ['__name__', metric],
        ['container', 'server'],
        ['image', `registry.example/shop/service-${index % 200}:2.7.1`],
        ['job', 'kubelet'],
        ['metrics_path', '/metrics/cadvisor'],
        ['namespace', `team-${index % namespacesCount}`],
        ['node', `machine-${index >> 6}`],
        ['pod', Containers.podOf(index)],
      ]),
    );
  }

  static podOf(index: number): string {
    return `service-${index % 200}-5c8b7f9d64-${index.toString(36)}`;
  }

  static valueAt(index: number, timeMs: number): number {
    return (1 + (index % 89)) * Math.floor(timeMs / secondMs);
  }

  /** The series from `fromIndex` on, at these times. The bodies are not compressed, so that making them takes little from the servers. */
  *bodies(timesMs: readonly number[], seriesPerBody: number, fromIndex = 0): Generator<LoadBody> {
    const builder = new WriteRequestBuilder();
    const values = new Float64Array(timesMs.length);
    for (let first = fromIndex; first < this.#labelFields.length; first += seriesPerBody) {
      for (const [offset, fields] of this.#labelFields.slice(first, first + seriesPerBody).entries()) {
        timesMs.forEach((timeMs, at) => (values[at] = Containers.valueAt(first + offset, timeMs)));
        builder.addSeries(fields, timesMs, values);
      }
      yield { shard: 0, samplesCount: builder.samplesCount, body: wrapSnappy(builder.take()) };
    }
  }
}
