// The main thread's side of scraping, with a worker that ends at once. test/scrape/ has real ones.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobsOf } from '../../../sim/scrape/written.ts';
import { SimWorld } from '../../../sim/world.ts';
import { minuteMs } from '../../base/index.ts';
import { Members } from '../../cluster/members/index.ts';
import { createInlineChannel } from '../../ports/index.ts';
import type { ListeningNode, NodeView } from '../common/feature.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import type { ScrapingSettings } from './section.ts';
import { ScrapeService, type ScrapeServiceOptions } from './service.ts';

test('a worker that keeps dying is a problem, until it has lived for ten minutes', async () => {
  const world = new SimWorld(1);
  const spawn = () => ({
    channel: createInlineChannel()[0],
    ended: Promise.resolve(new Error('JS heap out of memory')),
    terminate: async () => {},
  });
  const documents = { onChange() {}, get() {} };
  const options = {
    clock: world.clock,
    log: new TestLog(),
    workers: { spawn },
    documents,
    usualOffset: { noteScraping() {} },
    queries: {},
    forwarding: { onTenants() {} },
    members: new Members(),
    limitPresent() {},
  };
  const service = new ScrapeService(options as unknown as ScrapeServiceOptions);
  const problemsAfter = async (durationMs: number): Promise<string> => {
    await world.runSettledUntil(() => false, durationMs);
    return (await service.problems({} as NodeView, 'all')).problems.map(({ what }) => what).join();
  };
  service.apply({ jobs: jobsOf('scrape_configs: [{job_name: a}]') } as ScrapingSettings);
  service.start({ informed: Promise.resolve() } as ListeningNode);
  assert.equal(await problemsAfter(500), '');
  assert.match(await problemsAfter(1000), /keeps dying.*out of memory/);
  service.apply(undefined);
  assert.equal(await problemsAfter(10 * minuteMs), '');
});
