// The metrics of scraping on one node. `up` and its siblings tell about each target.
import type { Scraper } from '../../scrape/index.ts';
import { Metric, type MetricFamily, single } from '../metrics/registry.ts';

export function scrapeFamilies({
  pools,
  runs,
  watch,
  memory: discovery,
  context: { counts, outbox, rooms },
}: Scraper): MetricFamily[] {
  const byJob = (name: string, help: string, ...more: string[]): Metric =>
    new Metric(name, 'gauge', help, ['scrape_job', ...more]);
  const targets = byJob(
    'timbala_scrape_targets',
    'Discovered targets: own (this node scrapes them), other, dropped, invalid.',
    'state',
  );
  const failing = byJob('timbala_scrape_discoveries_failing', 'Discoveries whose last attempt has failed.');
  const differing = byJob(
    'timbala_scrape_members_differing',
    'Members that have had other targets than this node for ten minutes.',
  );
  for (const [name, pool] of pools) {
    const own = [...pool.targets.keys()].filter((id) => runs.get(id)?.last).length;
    const { droppedCount, invalidCount: invalid } = pool.rest;
    const byState = { own, other: pool.targets.size - own, dropped: droppedCount - invalid, invalid };
    for (const [state, count] of Object.entries(byState)) targets.set(count, name, state);
    failing.set(pool.sources.filter(({ failure }) => failure).length + Math.sign(pool.rest.skippedCount), name);
    differing.set(watch.differingMembers(name).length, name);
  }
  const scrapes = new Metric(
    'timbala_scrapes_total',
    'counter',
    'Scrapes by outcome: up, down, or missed because this node was late.',
    ['outcome'],
  );
  for (const outcome of ['up', 'down', 'missed'] as const) scrapes.set(counts[outcome], outcome);
  const memory = new Metric(
    'timbala_scrape_memory_bytes',
    'gauge',
    'Memory for answers, known series, samples waiting for storage, and discovery.',
    ['use'],
  );
  memory.set(rooms.answers.usedBytes, 'answers');
  memory.set(rooms.layouts.usedBytes, 'series');
  memory.set(outbox.waitingBytes, 'waiting');
  memory.set(discovery.usedBytes, 'discovery');
  return [
    ...[targets, failing, differing, scrapes, memory].map((metric) => metric.family()),
    single('timbala_scrape_samples_total', 'Samples in the answers of targets that were up.', counts.samples),
    single('timbala_scrape_takeovers_total', 'Scrapes that another member should have made.', counts.takeovers),
    single('timbala_scrapes_dropped_total', 'Scrapes that storage did not take for too long.', outbox.droppedCount),
  ];
}
