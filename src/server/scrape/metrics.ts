// The metrics of scraping on one node. `up` and its siblings tell about each target.
import type { Scraper } from '../../scrape/index.ts';
import { byLabel, family, type MetricFamily, single } from '../common/metric-registry.ts';

export function scrapeFamilies({ pools, runs, watch, memory, context, jobsBuiltCount }: Scraper): MetricFamily[] {
  const { counts, outbox, rooms } = context;
  const jobs = Array.from(pools, ([name, { targets, rest, sources }]) => {
    const own = [...targets.keys()].filter((id) => runs.get(id)?.last).length;
    const { droppedCount, invalidCount: invalid, skippedCount } = rest;
    const failingCount = sources.filter(({ failure }) => failure).length + Math.sign(skippedCount);
    return { name, failingCount, states: { own, other: targets.size - own, dropped: droppedCount - invalid, invalid } };
  });
  const uses = { answers: rooms.answers.usedBytes, series: rooms.layouts.usedBytes, waiting: outbox.waitingBytes };
  return [
    family(
      'timbala_scrape_targets',
      'Discovered targets: own (this node scrapes them), other, dropped, invalid.',
      jobs.flatMap(({ name, states }) => byLabel('state', states, 'scrape_job', name)),
    ),
    family(
      'timbala_scrape_discoveries_failing',
      'Service discovery configurations whose last refresh failed.',
      jobs.map(({ name, failingCount }) => [failingCount, 'scrape_job', name]),
    ),
    family(
      'timbala_scrape_members_differing',
      'Members whose targets have differed from those of this node for ten minutes.',
      jobs.map(({ name }) => [watch.differingMembers(name).length, 'scrape_job', name]),
    ),
    family(
      'timbala_scrapes_total',
      'Scrapes by outcome: up, down, or missed because this node was late.',
      byLabel('outcome', { up: counts.up, down: counts.down, missed: counts.missed }),
    ),
    family(
      'timbala_scrape_memory_bytes',
      'Memory for responses, known series, samples waiting for storage, and discovery.',
      byLabel('use', { ...uses, discovery: memory.usedBytes }),
    ),
    single(
      'timbala_scrape_jobs_built_total',
      'Jobs that were set up because they were new or had changed.',
      jobsBuiltCount,
    ),
    single('timbala_scrape_samples_total', 'Samples in the responses of targets that were up.', counts.samples),
    single(
      'timbala_scrape_takeovers_total',
      'Scrapes that failed over to this node from another member.',
      counts.takeovers,
    ),
    single(
      'timbala_scrapes_dropped_total',
      'Scrapes that were dropped because storage did not accept them in time.',
      outbox.droppedCount,
    ),
  ];
}
