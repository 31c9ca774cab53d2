// Chooses among the stored series those that `timbala forward` sends, and holds them in memory.
import { utf8Text } from '../base/index.ts';
import { isRuleState } from '../documents/index.ts';
import { Labels, ownJob, presenceName } from '../model/index.ts';
import { encodeLabelFields, type StreamedSeries } from '../wire/index.ts';
import type { PrometheusChunk } from '../wire/prometheus-chunks/index.ts';

/** The selector that fills a gap. */
export const everySeries = '{__name__!=""}';

/** Results of rules can have the job of a node's own metrics too, but not these names. */
const ownName = /^(?:up|(?:timbala|process)_[^:]*)$/;
/** A job adds it to each scrape, and a node that stores its own metrics does not. */
const signOfScrape = 'scrape_duration_seconds';

export interface HeldSeries {
  readonly labelFields: Uint8Array;
  readonly chunks: readonly PrometheusChunk[];
}

/**
 * Reads a whole answer before anything is sent, because a node does not wait for a slow reader. Without `withOwnMetrics`, the metrics of a
 * node are left out unless a job scrapes it, as they are when they are forwarded.
 */
export async function holdSeries(
  answer: AsyncIterable<StreamedSeries>,
  withOwnMetrics: boolean,
): Promise<HeldSeries[]> {
  const held: (HeldSeries & { readonly ownInstance: string | undefined })[] = [];
  const scraped = new Set<string>();
  for await (const { labels: pairs, chunks } of answer) {
    const labels = new Labels(pairs.flat().map(utf8Text));
    if (isRuleState(labels.metricName) || labels.metricName === presenceName) continue;
    const instance = !withOwnMetrics && labels.get('job') === ownJob ? labels.get('instance') : '';
    if (instance && labels.metricName === signOfScrape) scraped.add(instance);
    held.push({
      labelFields: Buffer.from(encodeLabelFields(pairs)),
      chunks: chunks.map((chunk) => ({ ...chunk, data: Buffer.from(chunk.data) })),
      ownInstance: instance && ownName.test(labels.metricName) ? instance : undefined,
    });
  }
  return held.filter(({ ownInstance }) => ownInstance === undefined || scraped.has(ownInstance));
}
