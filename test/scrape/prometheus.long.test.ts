// Scraping beside a real Prometheus: random answers and settings, a real node exporter, and random relabeling of targets.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { minuteMs, type SeededRandom } from '../../src/base/index.ts';
import { testRandom } from '../support/seeds.ts';
import { startNodeExporter, withoutNodeExporter } from './node-exporter.ts';
import { contentTypes, damaged, pick, RandomExporter } from './random-answers.ts';
import { randomJob, randomStep } from './random-jobs.ts';
import { compareScrapes, type ScriptedAnswer, type TargetScript } from './scripted-targets.ts';
import {
  dataAt,
  eventually,
  sameTargets,
  scratchFolder,
  serve,
  startBoth,
  withEnding,
  withoutPrometheus as skip,
} from './support.ts';

const answersCount = 16;

function randomScript(random: SeededRandom, index: number): TargetScript {
  const exporter = new RandomExporter(random, `t${index}`, (Math.floor(Date.now() / minuteMs) - 5) * minuteMs);
  const job = randomJob(random);
  // Where Prometheus differs on purpose or by a fault, nothing is compared: it refuses samples and exemplars that are out of order, keeps
  // blanks before a name in the name, and gives a converted histogram the time of the line after it and all exemplars of its buckets.
  if (exporter.format === 'openmetrics' && job['convert_classic_histograms_to_nhcb'])
    job['always_scrape_classic_histograms'] = false;
  if (exporter.hasTimes && exporter.format !== 'protobuf') job['convert_classic_histograms_to_nhcb'] = false;
  const isDamageable =
    exporter.format !== 'protobuf' && !exporter.hasTimes && !job['convert_classic_histograms_to_nhcb'];
  const damage = (body: Buffer): Buffer => {
    const at = random.below(body.length);
    const changed = damaged(random, body, at);
    const isAvoided =
      /(?:^|\n)[^\n]{0,7}$|0\.5 ?[\d.]*$|trace="\d*$/.test(body.toString('latin1', 0, at)) ||
      /\n[ \t]|^[^#\n]*[\d.] \d+(?:[.e][-+\de]*)?(?:$| #)/m.test(String(changed));
    return isAvoided ? body : changed;
  };
  const answers = Array.from({ length: answersCount }, (_, at): ScriptedAnswer => {
    const usual = { status: 200, contentType: contentTypes[exporter.format], body: exporter.next() };
    if (at === answersCount - 1 || random.below(4) > 0) return usual;
    if (isDamageable && random.below(4) > 0) return { ...usual, body: damage(usual.body), isDamaged: true };
    return {
      ...usual,
      ...pick(random, [
        { status: 500 },
        { body: Buffer.of() },
        exporter.format === 'text' ? { contentType: 'text/html' } : {},
      ]),
    };
  });
  return { job, answers };
}

test('2,000 random answers under random settings are stored as Prometheus stores them', { skip }, async (t) => {
  const random = testRandom();
  const scripts = Array.from({ length: 140 }, (_, index) => randomScript(random, index));
  // On a busy machine, targets drop out of a round. The next one repeats only those, so it is lighter.
  const compared = new Set<TargetScript>();
  const totals: Record<string, number> = {};
  for (let round = 0; compared.size * answersCount < 2000; round++) {
    assert.ok(round < 10, 'too many scrapes time out');
    const counts = await withEnding((round) => compareScrapes(round, scripts, compared));
    t.diagnostic(JSON.stringify(counts));
    for (const [kind, count] of Object.entries(counts)) totals[kind] = (totals[kind] ?? 0) + count;
  }
  for (const [kind, count] of Object.entries(totals)) assert.ok(count > 0, `compared: ${count} ${kind}`);
});

test(
  'so are the answers of a real node exporter, in text and in protobuf',
  { skip: skip || withoutNodeExporter },
  async (t) => {
    const ask = await startNodeExporter(t);
    const scripts: TargetScript[] = [];
    for (const accept of [contentTypes.text, contentTypes.protobuf])
      scripts.push({ job: {}, answers: [await ask(accept), await ask(accept), await ask(accept)] });
    assert.match(scripts[1]?.answers[0]?.contentType ?? '', /protobuf/);
    await eventually(async () => {
      const counts = await withEnding((round) => compareScrapes(round, scripts));
      t.diagnostic(JSON.stringify(counts));
      assert.ok(counts.answers === 6 && counts.samples > 1000 && counts.metadata > 200 && counts.failed === 0);
    });
  },
);

test('2,000 relabelings of targets from the file, other files and HTTP give the same targets', { skip }, async (t) => {
  const random = testRandom(2);
  const address = await serve(t, (_, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(groups.slice(7))),
  );
  const names = ['a', 'b', 'zone', '__meta_x', '__param_p', 'instance'];
  const groups = Array.from({ length: 10 }, (_, id) => ({
    targets: [address],
    labels: {
      id: `${id}`,
      ...Object.fromEntries(names.map((name) => [name, pick(random, ['', '', 'x', '1', 'eu-1', 'Ä b'])])),
    },
  }));
  const file = join(scratchFolder(), 'targets.yml');
  writeFileSync(file, JSON.stringify(groups.slice(4, 7)));
  const jobs = Array.from({ length: 200 }, (_, index) => ({
    job_name: `j${index}`,
    params: pick(random, [{}, { p: ['1', '2'], a: ['x'] }]),
    static_configs: groups.slice(0, 4),
    file_sd_configs: [{ files: [file] }],
    http_sd_configs: [{ url: `http://${address}/list` }],
    relabel_configs: [
      ...Array.from({ length: 1 + random.below(4) }, () =>
        randomStep(random, [...names, '__address__', 'job'], [...names, 'job']),
      ),
      {
        source_labels: ['id'],
        regex: '[0-3]',
        ...pick(
          random,
          [
            ['__scrape_interval__', '${0}h'],
            ['__scrape_timeout__', '${0}s'],
            ['__metrics_path__', '/a b/$0'],
          ].map(([target_label, replacement]) => ({ target_label, replacement })),
        ),
      },
    ],
  }));
  const both = await startBoth(t, { global: { scrape_interval: '1h' }, scrape_configs: jobs });
  const count = await sameTargets(both, (text) => /__meta_url/.test(text) && /__meta_filepath/.test(text));
  assert.ok(count > 1800, `${count}`);
  assert.deepEqual(await dataAt(both.ours, 'scrape_pools'), await dataAt(both.theirs, 'scrape_pools'));
  for (const { job_name: scrapePool } of jobs.filter(
    (job) => !JSON.stringify(job.relabel_configs).includes('__param'),
  )) {
    const path = `targets/relabel_steps?${new URLSearchParams({ scrapePool, labels: '{"a":"x","id":"2","zone":"EU-1"}' })}`;
    assert.partialDeepStrictEqual(await dataAt(both.ours, path), await dataAt(both.theirs, path));
  }
});
