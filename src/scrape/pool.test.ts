import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobsOf } from '../../sim/scrape/written.ts';
import { ScrapeBench } from '../../test/fixtures/scrape/bench.ts';
import { minuteMs } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { ListedGroup } from '../targets/discovery/source.ts';

/** Each job keeps the target that has its name. */
async function follow(bench: ScrapeBench, names: string, targets: string): Promise<void> {
  const jobOf = (name: string): string =>
    `- {job_name: ${name}, file_sd_configs: [files: [all.json]], ` +
    `relabel_configs: [{action: keep, source_labels: [__address__], regex: ${name}}]}`;
  bench.files['all.json'] = JSON.stringify(targets.split(' ').map((target) => ({ targets: [target] })));
  void bench.scraper.follow(jobsOf(['scrape_configs:', ...names.split(' ').map(jobOf)].join('\n')), Labels.empty);
  await bench.run(minuteMs);
}

test('a job that is inserted rebuilds no other, and those below it get their new lines', async () => {
  const bench = new ScrapeBench();
  await follow(bench, 'b c', 'a b c');
  await follow(bench, 'a b c', 'a b c');
  assert.equal(bench.scraper.jobsBuiltCount, 3);
  assert.match(bench.scraper.pools.get('c')?.dropped().next().value.reason, /line 4\)$/);
});

test('the labels of a group are made once for all jobs, and only when it is new', async (t) => {
  const { mock } = t.mock.method(ListedGroup.prototype, 'members');
  const bench = new ScrapeBench();
  const counts = () =>
    Array.from(bench.scraper.pools.values(), ({ targets, rest }) => `${targets.size} ${rest.droppedCount}`);
  await follow(bench, 'a b c', 'a b x y');
  assert.deepEqual([mock.callCount(), counts()], [4, ['1 3', '1 3', '0 4']]);
  await follow(bench, 'a b c', 'b c x');
  assert.deepEqual([mock.callCount(), counts()], [5, ['0 3', '1 2', '1 2']]);
});

test('steps that multiply a label fail their own target, and later changes apply', async () => {
  const bench = new ScrapeBench();
  const steps = Array.from({ length: 3 }, () => ({
    source_labels: ['job'],
    target_label: 'job',
    replacement: '$1'.repeat(2000),
  }));
  const fixed = { static_configs: [{ targets: ['a'] }] };
  await bench.run(minuteMs, { ...fixed, relabel_configs: steps });
  assert.match(bench.problems, /more than 1 MiB/);
  await bench.run(minuteMs, { ...fixed, metric_relabel_configs: steps });
  assert.equal(bench.up().at(-1)?.value, 0);
  await bench.run(minuteMs, fixed);
  assert.equal(bench.up().at(-1)?.value, 1);
});
