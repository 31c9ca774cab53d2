// The text of GET /api/v1/status/config. Clients of Prometheus look for intervals and external labels in it, so every reader gets those.
// The rest of the file has addresses and the names of tenants, and is only for operators.
import { overseenBy } from '../../api/index.ts';
import { printYaml } from '../../documents/yaml/index.ts';
import type { HttpRequest } from '../../ports/index.ts';
import { formatDuration } from '../../promql/numbers/index.ts';
import type { ScrapeJob } from '../../scrape/settings/index.ts';
import { optionFlags } from '../common/options.ts';
import type { NodeConfiguration } from '../config-files/configuration.ts';
import type { NodeConfig } from '../common/config.ts';
import type { NodeGlobals } from '../common/global-settings.ts';
import type { ScrapeService } from '../scrape/index.ts';

/** The Operator may have megabytes of jobs, too much to print on this thread. `scrape_pools/config` has each of them. */
const shownJob = (job: ScrapeJob, isOperator: boolean): object => ({
  job_name: job.job_name,
  ...(isOperator && !job.generatedIn && JSON.parse(job.shownJson)),
  scrape_interval: formatDuration(job.scrape_interval),
  scrape_timeout: formatDuration(job.scrape_timeout),
});

export interface ShownConfigSources {
  readonly config: NodeConfig;
  readonly configuration: Pick<NodeConfiguration, 'shown'>;
  readonly globals: NodeGlobals;
  readonly scraping: Pick<ScrapeService, 'ownIntervals' | 'jobsOf'>;
}

export async function shownConfig(
  { config, configuration, globals, scraping }: ShownConfigSources,
  request: HttpRequest,
): Promise<string> {
  const { isOperator = false, isBound } = request;
  const [file, intervals, labels, { jobs, rejectedNames }] = await Promise.all([
    isOperator ? configuration.shown() : undefined,
    globals.intervals(scraping.ownIntervals),
    globals.externalLabels(),
    scraping.jobsOf(overseenBy(request)),
  ]);
  const shownJobs = [
    ...jobs.map((job) => shownJob(job, isOperator)),
    ...rejectedNames.map((name) => ({ job_name: name })),
  ];
  const settings = {
    ...file,
    global: {
      ...file?.global,
      ...Object.fromEntries(Object.entries(intervals).map(([key, ms]) => [key, formatDuration(ms)])),
      external_labels: labels.size > 0 ? new Map(labels.entries()) : undefined,
    },
    scrape_configs: shownJobs.length > 0 ? shownJobs : undefined,
  };
  const flags = isBound && !isOperator ? [] : Object.entries(optionFlags(config.given));
  return flags.map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`).join('') + printYaml(settings);
}
