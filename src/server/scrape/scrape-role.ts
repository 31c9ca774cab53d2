// The scrape worker: discovers targets, scrapes them, and makes bodies of remote write. The main thread stores these like any write.
import { errorMessage, present, reportIfBug, RpcPeer } from '../../base/index.ts';
import { globalName } from '../../documents/index.ts';
import { Labels } from '../../model/index.ts';
import { parseGlobal, storedLabelsOf } from '../../rules/settings/index.ts';
import { answerQuestion, Scraper } from '../../scrape/index.ts';
import type { ScrapeJob } from '../../scrape/settings/index.ts';
import type { RoleContext } from '../common/role.ts';
import { scrapeFamilies } from './metrics.ts';
import { readInPages, readPage } from './paged-reads.ts';
import type { ScrapeHandlers, ScrapeListener, ScrapeStart } from './protocol.ts';

export async function startScrapeRole({ ports, channel, start }: RoleContext): Promise<void> {
  const { replicaLabels, ...given } = start as ScrapeStart;
  let externalLabels = Labels.empty;
  let known = new Map<string, ScrapeJob>();
  let forwarded: readonly string[] = [];
  const handlers: ScrapeHandlers = {
    follow({ jobs, global, omitsReplicaLabels, forwardedTenants }) {
      forwarded = forwardedTenants;
      try {
        externalLabels = storedLabelsOf(
          parseGlobal(global, globalName).externalLabels,
          replicaLabels,
          omitsReplicaLabels,
        );
      } catch (error) {
        reportIfBug(error);
        ports.log.error('document-not-read', { reason: errorMessage(error) });
      }
      const all = jobs.map((job) => (typeof job === 'string' ? present(known.get(job), 'a known job') : job));
      known = new Map(all.map((job) => [job.job_name, job]));
      return scraper.follow(all, externalLabels);
    },
    hear: ({ from, notes }) => scraper.hear(from, notes),
    report: (question) => answerQuestion(scraper, question),
    metrics: () => scrapeFamilies(scraper),
    problems: () => scraper.watch.problems(),
    sharedJobs: () =>
      [...scraper.pools].flatMap(([name, { targets }]) =>
        targets.values().some(({ isLocal }) => !isLocal) ? name : [],
      ),
    work() {
      const jobs = new Map<string, Set<string>>();
      for (const { targets } of scraper.pools.values())
        for (const { tenant, labels } of targets.values())
          jobs.getOrInsertComputed(tenant, () => new Set()).add(labels.get('job'));
      return [...jobs].flatMap(([tenant, names]) =>
        Array.from(names, (name) => ({ tenant, kind: 'job' as const, name })),
      );
    },
    stop: () => scraper.stop(),
  };
  const main = new RpcPeer<ScrapeListener>(channel, handlers);
  const scraper = new Scraper({
    ...ports,
    ...given,
    storage: {
      append: (tenant, body, upsCount) => main.call('append', { tenant, body, upsCount }, [body.buffer]),
      select: (tenant, ...what) => readPage((query) => main.call('query', { tenant, query }), ...what),
      read: (tenant, ...what) => readInPages((query) => main.call('query', { tenant, query }), ...what),
    },
    members: { view: (knownHash) => main.call('view', knownHash), tell: (messages) => main.notify('tell', messages) },
    forward(tenant, pack) {
      if (forwarded.includes(tenant)) main.notify('forward', { tenant, isOfRules: false, packed: pack() });
    },
    limitPresent: (timeMs) => main.notify('limitPresent', timeMs),
  });
}
