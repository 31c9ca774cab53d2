// One scraper in virtual time: discovery that fails, changed jobs, storage that is away, wrong clocks. sim/scrape/ has the cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WrittenSample } from '../../sim/scrape/written.ts';
import { dayMs, gib, hashText, mib, minuteMs, onBug, TimbalaError } from '../base/index.ts';
import { sleep } from '../ports/index.ts';
import { planMemory } from '../server/common/memory-plan.ts';
import type { MetricMetadata } from '../wire/index.ts';
import { answerQuestion } from './answers.ts';
import { ScrapeBench } from '../../test/fixtures/scrape/bench.ts';

const fixed = (...targets: string[]) => ({ static_configs: [{ targets }] });

test('a discovery that fails keeps its targets and says why; one that finds none ends them', async () => {
  const bench = new ScrapeBench();
  Object.assign(bench.files, { 'a.json': '[{"targets": ["a"]}]', 'b.yml': '- targets: [b]' });
  bench.records = [{ host: 'c', port: 1 }];
  await bench.run(minuteMs, {
    file_sd_configs: [{ files: ['a.json', 'b.yml'] }],
    dns_sd_configs: [{ names: ['service'] }],
  });
  Object.assign(bench.files, { 'a.json': '[{"targets": ', 'b.yml': '- targets: [b, d]' });
  bench.records = 'ETIMEOUT';
  await bench.run(minuteMs);
  assert.deepEqual(bench.instances, ['a', 'b', 'd', 'c:1']);
  assert.match(bench.problems, /a.json: it is not valid JSON.*\n.*service: no answer/);
  Object.assign(bench.files, { 'a.json': '[]', 'b.yml': '' });
  bench.records = 'ENOTFOUND';
  await bench.run(minuteMs);
  assert.deepEqual(
    [bench.problems, bench.scraper.runs.size, bench.scraper.context.rooms.layouts.usedBytes],
    ['', 0, 0],
  );
  const [last, marker] = bench.up().slice(-2);
  assert.deepEqual([last?.value, marker?.value, marker?.timeMs], [1, 'stale', (last?.timeMs ?? 0) + 10_000]);
});

test('a changed interval writes no marker, and target_limit fails all targets', async () => {
  const bench = new ScrapeBench();
  await bench.run(minuteMs, fixed('a'));
  await bench.run(minuteMs, { ...fixed('a'), scrape_interval: '7s' });
  assert.ok(bench.up().length > 12 && bench.stored.every(({ value }) => value !== 'stale'));
  assert.equal(bench.problems, '');
  await bench.run(minuteMs, { ...fixed('a', 'b'), target_limit: 1 });
  assert.equal(bench.up().at(-1)?.value, 0);
  assert.match(bench.problems, /2 targets are over the target_limit of 1/);
});

const named = (...targets: string[]) => ({ static_configs: [{ targets, labels: { instance: 'a' } }] });
const byPlace = (host: string, path: string): string => `both 1\n${host}_${path.slice(1)} 1\n`;

for (const [change, job] of Object.entries({
  address: named('y'),
  path: { ...named('x'), metrics_path: '/other' },
  'address and a longer interval': { ...named('y'), scrape_interval: '40s' },
})) {
  test(`a target with another ${change} and the same labels ends only the series that it has lost`, async () => {
    for (const isRestarted of [false, true]) {
      let bench = new ScrapeBench();
      bench.answerOf = byPlace;
      await bench.run(minuteMs, named('x'));
      if (isRestarted) {
        const { stored } = bench;
        bench = Object.assign(new ScrapeBench(), { answerOf: byPlace, aheadMs: minuteMs });
        bench.stored.push(...stored);
      }
      await bench.run(minuteMs, job);
      assert.deepEqual([bench.marked, bench.problems], [['x_metrics'], '']);
    }
  });
}

test('after a restart, a series that has ended is found although it has kept its own namespace', async () => {
  const job = { honor_labels: true, static_configs: [{ targets: ['a'], labels: { namespace: 'monitoring' } }] };
  const before = Object.assign(new ScrapeBench(), {
    answerOf: () => 'ended{namespace="shop"} 1\nm{namespace="shop"} 1\n',
  });
  await before.run(minuteMs, job);
  const after = Object.assign(new ScrapeBench(), { answerOf: () => 'm{namespace="shop"} 1\n', aheadMs: minuteMs });
  after.stored.push(...before.stored);
  await after.run(minuteMs, job);
  assert.deepEqual(after.marked, ['ended']);
});

test('a target that goes between a restart and its first scrape is marked', async () => {
  const before = new ScrapeBench();
  await before.run(minuteMs, fixed('a'));
  const after = Object.assign(new ScrapeBench(), { aheadMs: minuteMs });
  after.stored.push(...before.stored);
  await after.run(1, fixed('a'));
  assert.deepEqual([after.instances, after.stored.length], [['a'], before.stored.length]);
  await after.run(minuteMs, fixed('b'));
  assert.ok(after.marked.includes('m') && after.up().at(-1)?.value === 'stale');
});

test('the markers of a target that has gone do not wait for the questions of all others after a restart', async () => {
  // Targets with different intervals share no query.
  const others = Array.from({ length: 100 }, (_, index) => ({
    targets: [`other-${index}`],
    labels: { __scrape_interval__: `${10_001 + index}ms` },
  }));
  const withIt = { static_configs: [{ targets: ['a'] }, ...others] };
  const withoutIt = { static_configs: others };
  const before = new ScrapeBench();
  await before.run(minuteMs, withIt);
  const bench = Object.assign(new ScrapeBench(), { aheadMs: minuteMs, readMs: 2000 });
  bench.stored.push(...before.stored);
  await bench.run(20_000, withoutIt);
  await bench.run(10, withIt);
  await bench.run(40_000, withoutIt);
  assert.equal(bench.up().at(-1)?.value, 'stale');
});

test('a member ends the old pods of a large rollout within a minute, although each query takes two seconds', async () => {
  const pods = (name: string): string[] => Array.from({ length: 250 }, (_, index) => `${name}-${index}`);
  const bench = Object.assign(new ScrapeBench(64 * mib, ['one:1', 'two:1']), { readMs: 2000 });
  await bench.run(30_000, fixed(...pods('old')));
  await bench.run(minuteMs, fixed(...pods('new')));
  const ended = bench.stored.filter(({ labels, value }) => labels.metricName === 'm' && value === 'stale');
  assert.deepEqual(ended.map(({ labels }) => labels.get('instance')).sort(), pods('old').sort());
});

const hosts = Array.from({ length: 250 }, (_, index) => `host-${index}`);

/** The instances whose series `m` is marked within a minute of a restart, after which no target has it. */
async function markedAfterRestart(storage: Partial<ScrapeBench>): Promise<string[]> {
  const before = new ScrapeBench();
  await before.run(15_000, fixed(...hosts));
  const bench = Object.assign(new ScrapeBench(), { aheadMs: minuteMs, answerOf: () => 'other 1\n' }, storage);
  bench.stored.push(...before.stored);
  await bench.run(minuteMs, fixed(...hosts));
  const marked = bench.stored.filter(({ value }) => value === 'stale');
  assert.ok(marked.every(({ labels }) => labels.metricName === 'm'));
  return marked.map(({ labels }) => labels.get('instance')).sort();
}

test('targets whose series only storage knows share their queries', async () => {
  assert.deepEqual(await markedAfterRestart({ readMs: 2000 }), hosts.toSorted());
});

test('targets whose shared query is too large are read one by one', async () => {
  assert.deepEqual(await markedAfterRestart({ readSamplesMax: 30 }), hosts.toSorted());
});

test('after missed slots, a member ends series without reading back its own last scrape', async () => {
  for (const targets of [['a'], []]) {
    const bench = new ScrapeBench(64 * mib, ['one:1', 'two:1']);
    await bench.run(minuteMs, fixed('a'));
    Object.assign(bench, { aheadMs: minuteMs, answerOf: () => 'other 1\n' });
    await bench.run(minuteMs, fixed(...targets));
    assert.deepEqual([bench.marked.includes('m'), bench.readBacksCount], [true, 0]);
  }
});

test('two targets with the same labels do not mark each other, until one is gone', async () => {
  const bench = new ScrapeBench();
  bench.answerOf = byPlace;
  await bench.run(minuteMs, named('x'));
  await bench.run(minuteMs, named('x', 'y'));
  assert.deepEqual(bench.marked, []);
  await bench.run(minuteMs, named('x'));
  assert.deepEqual([bench.marked, bench.problems], [['y_metrics'], '']);
});

test('a target that is down keeps the metadata of its last answer', async () => {
  const bench = new ScrapeBench();
  const helps = async (answer: string): Promise<string[]> => {
    bench.answerOf = () => answer;
    await bench.run(minuteMs, fixed('a'));
    const { rows } = await answerQuestion(bench.scraper, { kind: 'metadata', tenants: 'all', isOperator: true });
    return rows.map(([, , json]) => (JSON.parse(json) as MetricMetadata).help);
  };
  assert.deepEqual(await helps('# HELP m first\nm 1\n'), ['first']);
  assert.deepEqual(await helps('<html>\n'), ['first']);
  assert.equal(bench.up().at(-1)?.value, 0);
  assert.deepEqual(await helps('# HELP m second\nm 1\n'), ['second']);
});

test('a failed write is logged only if its retry fails too or its samples are lost, and once for each outage', async () => {
  const bench = new ScrapeBench();
  const warningsAfter = async (failuresCount: number, error = new TimbalaError('WRITE_UNAVAILABLE', 'reset')) => {
    let writesCount = 0;
    bench.onWrite = async () => {
      if (writesCount++ < failuresCount) throw error;
    };
    await bench.run(minuteMs, fixed('a'));
    return bench.log.lines.splice(0).map(({ event }) => event);
  };
  for (const failuresCount of [1, 2, 1, 9])
    assert.deepEqual(await warningsAfter(failuresCount), failuresCount > 1 ? ['scrapes-not-stored'] : []);
  assert.equal(bench.up().length, 24);
  assert.deepEqual(await warningsAfter(1, new TimbalaError('WIRE_TOO_LARGE', 'too large')), ['scrapes-not-stored']);
});

test('scrapes wait for storage, and above their bound the oldest are dropped and counted', async () => {
  const bench = new ScrapeBench(60_000);
  const { outbox } = bench.scraper.context;
  for (const [minutes, isDropping] of [
    [1, false],
    [3, true],
  ] as const) {
    bench.stored.length = 0;
    bench.isStorageAway = true;
    await bench.run(minutes * minuteMs, fixed('a'));
    assert.match(bench.problems, /waiting for storage: STORE_FULL/);
    bench.isStorageAway = false;
    await bench.run(minuteMs);
    assert.deepEqual(
      [bench.up().length + outbox.droppedCount, outbox.droppedCount > 0, bench.problems],
      [
        6 * (minutes + 1),
        isDropping,
        isDropping ? 'Scrapes were lost in the last ten minutes: STORE_FULL: the disk is full.' : '',
      ],
    );
  }
});

/** With its labels, a scrape takes 2 MB. */
const large = (...targets: string[]) => ({ static_configs: [{ targets, labels: { long: 'x'.repeat(10_000) } }] });
const manySeries = Array.from({ length: 200 }, (_, at) => `m${at} 1\n`).join('');

/** Each stored `up` must have all 205 samples of its scrape, from the moment at which it is stored. */
function demandWholeScrapes(bench: ScrapeBench, delayMs: () => number): Map<string, number> {
  const counts = new Map<string, number>();
  const keyOf = ({ labels, timeMs }: WrittenSample): string => `${labels.get('instance')} ${timeMs}`;
  bench.answerOf = () => manySeries;
  bench.onWrite = async (samples, upsCount) => {
    await sleep(bench.world.clock, delayMs());
    for (const sample of samples) counts.set(keyOf(sample), (counts.get(keyOf(sample)) ?? 0) + 1);
    for (const [at, sample] of samples.entries()) {
      const isUp = sample.labels.metricName === 'up';
      if (isUp !== at < upsCount || (isUp && counts.get(keyOf(sample)) !== 205)) counts.set('wrong up', at);
    }
  };
  return counts;
}

test('scrapes and markers that are larger than the memory for waiting are stored whole, with `up` last', async () => {
  const bench = new ScrapeBench(6 * mib);
  const counts = demandWholeScrapes(bench, () => bench.world.random.below(2000));
  await bench.run(20_000, large(...'abc'));
  await bench.run(40_000, fixed());
  assert.deepEqual([[...counts.values()], bench.problems], [Array.from({ length: 9 }, () => 205), '']);
  assert.equal(bench.marked.length, 205);
});

test('if storage is too slow, whole scrapes are dropped, and the page Status says so', async () => {
  const bench = new ScrapeBench(100_000);
  let delayMs = 5 * minuteMs;
  const counts = demandWholeScrapes(bench, () => delayMs);
  await bench.run(2 * minuteMs, large('a'));
  assert.match(bench.problems, /Scrapes were lost in the last ten minutes: storage is slower than scraping/);
  delayMs = 0;
  await bench.run(5 * minuteMs, fixed());
  assert.deepEqual(new Set(counts.values()), new Set([205]));
});

test('a target is not up and down in turn, however near its answer is to the bound', async () => {
  const outcomes = new Set<string>();
  for (let count = 200; count <= 300; count += 10) {
    const bench = new ScrapeBench(4 * mib);
    bench.answerOf = () => Array.from({ length: count }, (_, at) => `m{a="${String(at).padEnd(4000)}"} 1\n`).join('');
    await bench.run(30_000, fixed('a'));
    outcomes.add(
      bench
        .up()
        .map(({ value }) => value)
        .join(''),
    );
  }
  assert.deepEqual([...outcomes], ['111', '000']);
});

test('a member with 2 GiB has the memory for a kube-state-metrics of 200,000 series, here at a scale of a tenth', async () => {
  const bench = new ScrapeBench(planMemory(2 * gib, 2, true, undefined, true).scrapeBytesMax / 10);
  const labels = Object.fromEntries(
    Array.from({ length: 12 }, (_, at) => [`app_kubernetes_io_${at}`, 'kube-state-metrics']),
  );
  let first = 0;
  const line = (pod: number): string =>
    `kube_pod_status_phase{namespace="team-${pod % 40}",pod="checkout-${pod}",uid="${hashText(String(pod)).padEnd(170, '0')}"} 1\n`;
  bench.answerOf = () => Array.from({ length: 20_000 }, (_, at) => line(first + at)).join('');
  bench.isDiscarding = true;
  await bench.run(10_000, {
    honor_labels: true,
    static_configs: [{ targets: ['a'], labels: { ...labels, namespace: 'own' } }],
  });
  first += 100;
  await bench.run(10_000);
  const { up, down } = bench.scraper.context.counts;
  assert.deepEqual([up, down, bench.problems], [2, 0, '']);
});

test('a target is told how long the node really waits, so a probe that gives up just before that is stored', async () => {
  const bench = new ScrapeBench();
  const told: number[] = [];
  let marginMs = 50;
  bench.servers.set('a', async (_, { headers = {} }, signal, listener) => {
    told.push(1000 * Number(headers['x-prometheus-scrape-timeout-seconds']));
    await sleep(bench.world.clock, (told.at(-1) ?? 0) - marginMs);
    signal.throwIfAborted();
    listener.onHead(200, () => 'text/plain');
  });
  await bench.run(30_000, { ...fixed('a'), scrape_timeout: '9s' });
  assert.deepEqual(new Set(told.splice(0)), new Set([9000]));
  await bench.run(30_000, { ...fixed('a'), scrape_timeout: '10s' });
  assert.ok(told.every((timeoutMs) => timeoutMs > 9700) && bench.up().length >= 5);
  assert.ok(bench.up().every(({ value }) => value === 1));
  marginMs = -50;
  await bench.run(30_000);
  const [run] = bench.scraper.runs.values();
  assert.match(
    run?.last?.failure ?? '',
    /within 9.7\d+s, because the next scrape is due before the scrape_timeout of 10s/,
  );
});

test('markers for which storage does not answer are a problem, for ten minutes', async () => {
  const bench = new ScrapeBench();
  bench.readFailure = new TimbalaError('READ_INCOMPLETE', 'too few members answer');
  await bench.run(30_000, fixed('a'));
  assert.equal(bench.problems, '');
  await bench.run(minuteMs);
  assert.match(bench.problems, /may lack their stale markers.*too few members answer/);
  bench.readFailure = undefined;
  await bench.run(10 * minuteMs);
  assert.equal(bench.problems, '');
});

test('if the memory for series runs out, the largest target fails, and not a small new one', async () => {
  const bench = new ScrapeBench(4 * mib);
  const series = (count: number): string =>
    Array.from({ length: count }, (_, at) => `m{a="${String(at).padEnd(5000)}"} 1\n`).join('');
  bench.answerOf = (host) => series(host === 'a' ? 70 : 20);
  await bench.run(10_000, fixed('a'));
  await bench.run(20_000, fixed(...'abcdefghijk'));
  assert.deepEqual([...'abcdefghijk'].map((name) => bench.up(name).at(-1)?.value).join(''), '01111111111');
  assert.equal(bench.up()[0]?.value, 1);
});

test('a clock that is far ahead of the targets holds retention, and scraping goes on when it is set right', async () => {
  const bench = new ScrapeBench();
  bench.aheadMs = 400 * dayMs;
  await bench.run(minuteMs, fixed('a'));
  assert.ok(Math.abs((bench.presentMs ?? 0) - bench.world.clock.nowMs()) < minuteMs);
  assert.match(bench.problems, /over an hour behind/);
  bench.aheadMs = 0;
  await bench.run(minuteMs);
  assert.deepEqual([bench.presentMs, bench.problems], [Infinity, '']);
  bench.stored.length = 0;
  const nowMs = bench.world.clock.nowMs();
  bench.aheadMs = -minuteMs;
  await bench.run(2 * minuteMs);
  assert.ok(
    bench.up().length >= 5 && bench.up().every(({ timeMs }) => timeMs > nowMs - 200),
    'a small step back repeats no slot',
  );
});

test('a second writer of a target is reported, and so is a member with other targets', async () => {
  const bench = new ScrapeBench(undefined, ['one:1', 'two:1']);
  await bench.run(minuteMs, fixed('a'));
  bench.stored.push(...bench.up().map((sample) => ({ ...sample, timeMs: sample.timeMs + 1234 })));
  await bench.run(20_000);
  assert.match(bench.problems, /Something else also writes/);
  for (let count = 0; count < 125; count++) {
    bench.scraper.hear(
      'two:1',
      JSON.stringify({ jobs: [['j', 5]], dates: { count: 0, behindCount: 0, behindMs: 0 }, notes: [] }),
    );
    await bench.run(5000);
  }
  assert.equal(bench.problems, 'The job j has had different targets on two:1 for ten minutes.');
  // Once the difference has ended, the node reports a second writer again.
  await bench.run(minuteMs);
  bench.stored.push(...bench.up().map((sample) => ({ ...sample, timeMs: sample.timeMs + 1234 })));
  await bench.run(20_000);
  assert.match(bench.problems, /^Something else also writes/);
});

test('on members with different hosts, a target on loopback gets the name of its host', async () => {
  for (const [other, expected] of [
    ['two:1', 'one:9100'],
    ['one:3', 'localhost:9100'],
  ] as const) {
    const bench = new ScrapeBench(undefined, ['one:1', other]);
    await bench.run(1000, fixed('localhost:9100', 'localhost.example:1'));
    assert.deepEqual(bench.instances, [expected, 'localhost.example:1']);
  }
});

test('a member that stops goes on scraping until one that has just restarted can take over', async () => {
  for (const life of ['same', 'new']) {
    const bench = new ScrapeBench(64 * mib, ['a:1', 'a:2']);
    const hear = (told: string): void =>
      bench.scraper.hear('a:2', JSON.stringify({ jobs: [], dates: bench.scraper.watch.dates, life: told, notes: [] }));
    hear('same');
    // The longest interval decides.
    const groups = [{ targets: ['slow'] }, { targets: ['fast'], labels: { __scrape_interval__: '1s' } }];
    await bench.run(minuteMs, { scrape_timeout: '1s', static_configs: groups });
    hear(life);
    const stopMs = bench.world.clock.nowMs();
    void bench.scraper.stop();
    await bench.run(minuteMs);
    const lastMs = Math.max(...bench.stored.map(({ timeMs }) => timeMs)) - stopMs;
    assert.ok(life === 'new' ? lastMs > 5000 && lastMs < 8000 : lastMs <= 0, `${life}: ${lastMs}`);
  }
});

test('a failed assertion is reported, and costs one slot of one target', async () => {
  const bugs: string[] = [];
  using _ = onBug(({ message }) => bugs.push(message));
  const bench = new ScrapeBench();
  bench.answerOf = () => 'm 1\nending 1\n';
  await bench.run(minuteMs, fixed('a', 'b'));
  for (const run of bench.scraper.runs.values()) if (run.target.url.host === 'a') run.last = undefined;
  bench.answerOf = (host) => (host === 'a' ? 'm 1\n' : 'm 1\nending 1\n');
  await bench.run(minuteMs);
  assert.deepEqual(bugs, ['ASSERTION_FAILED: a layout must belong to a scrape']);
  assert.deepEqual([bench.up('a').length, bench.up('b').length, bench.marked], [11, 12, ['ending']]);
});
