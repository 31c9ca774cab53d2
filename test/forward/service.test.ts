// The main thread's side of forwarding, with a real worker role that dies or stands still.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import { SimDisk } from '../../sim/disk.ts';
import { filesOf, writtenSamples } from '../../sim/scrape/written.ts';
import { hourMs, kib, mib, minuteMs, secondMs } from '../../src/base/index.ts';
import { Members } from '../../src/cluster/members/index.ts';
import { Labels } from '../../src/model/index.ts';
import type { WorkerHandle } from '../../src/ports/index.ts';
import type { NodeView } from '../../src/server/common/feature.ts';
import { ForwardService } from '../../src/server/forward/index.ts';
import { InlineWorkers } from '../../src/server/inline-workers.ts';
import type { ThreadPorts } from '../../src/server/common/role.ts';
import { encodeWriteRequest, packRequest, unwrapSnappy, wrapSnappy } from '../../src/wire/index.ts';
import { oneSample, TestLog, until } from '../fixtures/server/node.ts';
import { forwarding, parsedFile, startMs } from './site.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';

const settings = parsedFile(JSON.stringify(forwarding({ central: {} }))).settings.forward;

const withPushed = parsedFile(JSON.stringify(forwarding({ central: { pushed: true }, plain: {} }))).settings.forward;

/** With `isStarting`, it returns before the worker has opened the queue, and the node never learns its external labels. */
async function start(aheadMs = 0, given = settings, { disk = new SimDisk(), isStarting = false } = {}) {
  const clock = new SimClock(startMs + aheadMs);
  const log = new TestLog();
  const site = { status: 204, received: [] as string[], running: new Set<WorkerHandle>() };
  const post = async (_url: string, _type: string, body: Uint8Array) => {
    if (site.status === 204)
      site.received.push(...writtenSamples(unwrapSnappy(body, mib)).map(({ labels }) => String(labels)));
    return { status: site.status, headers: {}, body: '' };
  };
  const spawn: InlineWorkers['spawn'] = (role, given) => {
    // The timers of a thread end with it.
    const setTimer = (ms: number, work: () => void) => clock.setTimer(ms, () => site.running.has(handle) && work());
    const own = { nowMs: () => clock.nowMs(), monotonicMs: () => clock.monotonicMs(), setTimer };
    const ports = { clock: own, log, files: filesOf(), client: { post }, openDisk: () => disk };
    const handle: WorkerHandle = new InlineWorkers(ports as unknown as ThreadPorts).spawn(role, given);
    site.running.add(handle);
    void handle.ended.then(() => site.running.delete(handle));
    return handle;
  };
  const service = new ForwardService({
    clock,
    disk,
    log,
    workers: { spawn, createChannel: () => assert.fail() },
    start: {
      logLevel: 'error',
      dataDirectory: '',
      memoryBytes: mib,
      userAgent: '',
      isMember: false,
      snappyModule: loadTestModule('snappy'),
    },
    members: new Members(),
    waitingBytesMax: kib,
    pushedBytesMax: kib,
    globals: { externalLabels: async () => Labels.of({ site: 'north', twin: 'a' }), onChange() {} },
    omittedLabels: ['twin'],
    isScraping: true,
    aheadMs: () => aheadMs,
  });
  service.start({
    name: '',
    url: '',
    ready: Promise.resolve(),
    informed: isStarting ? new Promise(() => {}) : Promise.resolve(),
  });
  if (!disk.exists('forward')) await clock.advance(secondMs);
  assert.equal(site.running.size, 0, 'a worker runs without an entry');
  service.apply(given);
  if (!isStarting) await until(() => disk.exists('forward'), 'the worker has started');
  const take = (name: string, tenant = 'default'): void => {
    const request = encodeWriteRequest([oneSample({ __name__: name }, clock.nowMs() - aheadMs, 1)]);
    service.take({ tenant, isOfRules: false, packed: [packRequest(request)] });
  };
  const push = (name: string, { timeMs = clock.nowMs(), tenant = 'default', isFromTimbala = false } = {}) => {
    const body = wrapSnappy(encodeWriteRequest([oneSample({ __name__: name }, timeMs, 1)]));
    const buffer = new SharedArrayBuffer(kib);
    new Uint8Array(buffer).set(body);
    const written = { samples: 1, histograms: 0, exemplars: 0 };
    const outcome = {
      samplesCount: 1,
      duplicatesCount: 0,
      oldestMs: timeMs,
      newestMs: timeMs,
      rejections: [],
      written,
    };
    const acknowledged = service.takePushed({ buffer, lengthBytes: body.length, tenant }, outcome, isFromTimbala);
    // The next request gets this buffer.
    new Uint8Array(buffer).fill(0);
    return acknowledged;
  };
  const problems = async () => JSON.stringify(await service.problems({ file: {} } as NodeView, 'all'));
  return { site, clock, disk, service, take, push, problems };
}

test('samples leave within two seconds without a replica label, also from a member whose clock is wrong', async () => {
  for (const aheadMs of [0, 3 * hourMs, -3 * hourMs]) {
    const { site, clock, take } = await start(aheadMs);
    take('m');
    take('foreign', 'shop');
    await clock.advance(2 * secondMs);
    assert.deepEqual(site.received, ['m{site="north"}']);
  }
});

test('a worker that dies is replaced, and batches without room meanwhile become a gap', async () => {
  const { site, clock, take, problems } = await start();
  for (const worker of site.running) await worker.terminate();
  await clock.advance(1);
  for (let index = 0; index < 20; index++) take(`m${index}`);
  assert.match(await problems(), /Forwarding has stopped/);
  await until(() => clock.advance(secondMs).then(() => site.received.length > 0), 'another worker sends');
  assert.equal(site.received.length, 4);
  assert.deepEqual((await problems()).match(/has stopped|crashed|came faster/g), ['crashed', 'came faster']);
});

test('a flood of pushes costs no scrape its place, and becomes a gap with the times of its samples', async () => {
  const { site, clock, service, take, push } = await start(0, withPushed);
  void push('foreign', { tenant: 'shop' });
  void push('returned', { isFromTimbala: true });
  for (let index = 0; index < 20; index++) void push(`p${index}`, { timeMs: startMs - 5 * hourMs + index * secondMs });
  take('scraped');
  await clock.advance(2 * secondMs);
  assert.deepEqual(site.received.map((series) => series.split('{')[0]).sort(), [
    'p0',
    'p1',
    'p2',
    'p3',
    'scraped',
    'scraped',
  ]);
  const { problems = [], forwarding: shown = [] } = await service.problems({ file: {} } as NodeView, 'all');
  assert.deepEqual(
    problems.map(({ line }) => line),
    [
      `timbala forward central '{__name__!=""}' --start=2025-12-31T19:00:04Z --end=2025-12-31T19:00:20Z --config-file=FILE`,
    ],
  );
  assert.deepEqual(
    shown.map(({ name, unsentCounts }) => [name, unsentCounts?.pushed, unsentCounts?.from_timbala]),
    [
      ['central', 0, 1],
      ['plain', 20, 1],
    ],
  );
});

/** The commands of the gaps that a node lists after a power failure. */
async function gapsAfterCrash(disk: SimDisk): Promise<string[]> {
  const { service } = await start(0, withPushed, { disk: disk.afterCrash(undefined) });
  const lines = async () =>
    (await service.problems({ file: {} } as NodeView, 'all')).problems?.map(({ line }) => line) ?? [];
  await until(async () => (await lines()).length > 0, 'the crash is listed');
  return (await lines()).map((line = '') => line.replace(/timbala forward (\w+) .*--start=(\S+).*/, '$1 $2'));
}

test('a crash just after the first write is listed, also while the node waits for other members', async () => {
  const { disk, push } = await start(0, withPushed, { isStarting: true });
  await push('m');
  assert.deepEqual(await gapsAfterCrash(disk), ['central 2025-12-31T23:55:00Z', 'plain 2025-12-31T23:55:00Z']);
});

test("a crash's gap has the unusual times that were acknowledged, until their samples are safe", async () => {
  for (const [pauseMs, expected] of [
    [0, '2025-12-29T00:00:00Z'],
    [3 * minuteMs, '2025-12-31T23:5'],
  ] as const) {
    const { disk, clock, push } = await start(0, withPushed);
    // A backfill goes from new to old.
    for (const hoursAgo of [24, 71.5]) await push('m', { timeMs: startMs - hoursAgo * hourMs });
    for (let waitedMs = 0; waitedMs < pauseMs; waitedMs += minuteMs) await clock.advance(minuteMs);
    assert.match((await gapsAfterCrash(disk)).join(), RegExp(`^central ${expected}.*,plain 2025-12-31T23:5`));
  }
});

test('a backlog of over a minute holds up a decommission', async () => {
  const { site, clock, service, take } = await start();
  site.status = 503;
  take('m');
  await clock.advance(minuteMs);
  await service.demandNoBacklog();
  await clock.advance(secondMs);
  await assert.rejects(service.demandNoBacklog(), { code: 'FORWARD_BACKLOG' });
});

test('the worker and the queue go an hour after the last entry, and come back with the next', async () => {
  const { site, clock, disk, service, take, problems } = await start();
  service.apply(undefined);
  await clock.advance(secondMs);
  assert.match(await problems(), /central has left timbala.forward/);
  await clock.advance(hourMs + minuteMs);
  assert.deepEqual([site.running.size, service.tenants, disk.list('.')], [0, [], []]);
  service.apply(settings);
  take('m');
  await until(() => site.received.length > 0, 'the sample has arrived');
});
