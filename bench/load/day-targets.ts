// The targets of an ordinary day, their last hour, and the files that name them. A third are pods, which are replaced. All have one
// address and give the same response, so that serving them costs little beside the servers that are measured.
import { gzipSync } from 'node:zlib';
import { hourMs, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { parseSelector } from '../../src/promql/parse/index.ts';
import type { Files, LoadSize } from '../../test/day/load.ts';
import { type Ending, serve, textType } from '../../test/scrape/support.ts';
import type { LoadBody } from './generator.ts';
import { encodeLabelFields, WriteRequestBuilder } from './write-request.ts';

const samplesIn = (text: string): RegExpExecArray[] => [...text.matchAll(/^(\w.*) (\S+)$/gm)];

export class DayTargets {
  readonly size: LoadSize;
  readonly #bootMs = Date.now() - 2 * hourMs;
  #address = '';
  #firstPod = 0;
  #response = { seconds: 0, body: Buffer.alloc(0) };

  private constructor(size: LoadSize) {
    this.size = size;
  }

  static async start(t: Ending, size: LoadSize): Promise<DayTargets> {
    const targets = new DayTargets(size);
    targets.#address = await serve(t, (_, response) =>
      response.writeHead(200, { ...textType, 'content-encoding': 'gzip' }).end(targets.#body()),
    );
    return targets;
  }

  #secondsAt(timeMs: number): number {
    return Math.round((timeMs - this.#bootMs) / secondMs);
  }

  #body(): Buffer {
    const seconds = this.#secondsAt(Date.now());
    if (seconds !== this.#response.seconds) this.#response = { seconds, body: gzipSync(this.size.moreText(seconds)) };
    return this.#response.body;
  }

  /** By job. */
  get #instances(): Record<'pods' | 'node-exporter', string[]> {
    return {
      pods: Array.from({ length: this.size.podsCount }, (_, index) => `pod${this.#firstPod + index}`),
      'node-exporter': Array.from({ length: this.size.hostsCount }, (_, index) => `host${index}`),
    };
  }

  replacePod(): void {
    this.#firstPod++;
  }

  /** The hour until now, for a server whose clock is `shiftMs` ahead. */
  history(shiftMs: number): LoadBody[] {
    const { scrapeIntervalMs, moreText } = this.size;
    const startMs = Date.now() - hourMs;
    const timesMs = Array.from({ length: hourMs / scrapeIntervalMs }, (_, index) => startMs + index * scrapeIntervalMs);
    const shiftedMs = timesMs.map((timeMs) => timeMs + shiftMs);
    const scrapes = timesMs.map((timeMs) => samplesIn(moreText(this.#secondsAt(timeMs))));
    const series = samplesIn(moreText(0)).map(([, text = ''], index) => ({
      labels: Labels.of(parseSelector(text).map(({ name, value }) => [name, value] as const)),
      values: Float64Array.from(scrapes, (scrape) => Number(scrape[index]?.[2])),
    }));
    const builder = new WriteRequestBuilder();
    return Object.entries(this.#instances).flatMap(([job, instances]) =>
      instances.map((instance) => {
        for (const { labels, values } of series) {
          const fields = encodeLabelFields(labels.with('job', job).with('instance', instance).entries());
          builder.addSeries(fields, shiftedMs, values);
        }
        return { shard: 0, samplesCount: builder.samplesCount, body: builder.finish() };
      }),
    );
  }

  files(alertmanagerPort: number): Files {
    const { scrapeIntervalMs, ruleIntervalMs, moreRules } = this.size;
    const groupOf = (instance: string): object => ({ targets: [this.#address], labels: { instance } });
    return {
      ...Object.fromEntries(Object.entries(moreRules).map(([name, groups]) => [name, { groups }])),
      'pods.json': this.#instances.pods.map(groupOf),
      'prometheus.yml': {
        global: { scrape_interval: `${scrapeIntervalMs}ms`, evaluation_interval: `${ruleIntervalMs}ms` },
        scrape_configs: [
          { job_name: 'pods', file_sd_configs: [{ files: ['pods.json'] }] },
          { job_name: 'node-exporter', static_configs: this.#instances['node-exporter'].map(groupOf) },
        ],
        rule_files: Object.keys(moreRules),
        alerting: { alertmanagers: [{ static_configs: [{ targets: [`127.0.0.1:${alertmanagerPort}`] }] }] },
      },
    };
  }
}
