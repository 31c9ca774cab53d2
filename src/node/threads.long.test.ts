import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProfileCall, ThreadUsage, WorkerHandle } from '../ports/index.ts';
import { ProcessThreads } from './threads.ts';
import { ThreadWorkers } from './workers.ts';

/** At each message it works until it is interrupted, or for so many milliseconds of CPU time. */
const source = `
import { workerStart } from ${JSON.stringify(import.meta.resolve('./workers.ts'))};
const { channel, isInterrupted } = workerStart();
const kept = [];
function spin(durationMs) {
  const before = process.threadCpuUsage();
  while (!isInterrupted() && process.threadCpuUsage(before).user < 1000 * durationMs) Math.sqrt(Math.random());
}
function hoard() {
  for (let i = 0; i < 100; i++) kept.push(new Array(10_000).fill(i));
}
channel.onMessage((durationMs) => {
  spin(durationMs);
  hoard();
  channel.post('done');
});`;

const threads = new ProcessThreads();
const workers = new ThreadWorkers(new URL(`data:text/javascript,${encodeURIComponent(source)}`), {}, threads);
after(() => workers.terminateAll());

function work({ channel }: WorkerHandle, durationMs: number): Promise<unknown> {
  channel.post(durationMs);
  return new Promise((resolve) => channel.onMessage(resolve));
}

const usageOf = async (role: string): Promise<ThreadUsage[]> =>
  (await threads.usage()).filter((each) => each.role === role);

test('a worker that does not return to its event loop shows its CPU time, and a growing delay', async () => {
  const worker = workers.spawn('stuck', undefined);
  await work(worker, 0);
  void work(worker, Number.POSITIVE_INFINITY);
  const [before] = await usageOf('stuck');
  for (let isShown = false; !isShown; await sleep(100)) {
    const [{ cpuSeconds = 0, running } = {}] = await usageOf('stuck');
    isShown = cpuSeconds > (before?.cpuSeconds ?? 0) && (running?.delaySeconds ?? 0) > 0.5;
  }
  await worker.terminate();
});

test('the CPU time of a name includes threads that have ended unseen, and the next thread takes the name', async () => {
  for (const count of [1, 2]) {
    const worker = workers.spawn('brief', undefined);
    await work(worker, 100);
    await worker.terminate();
    const [usage, ...others] = await usageOf('brief');
    assert.deepEqual([usage?.number, usage?.running, others], [0, undefined, []]);
    assert.ok((usage?.cpuSeconds ?? 0) >= count * 0.1);
  }
});

const amountOf = (calls: readonly ProfileCall[], name: string, isBelow = false): number =>
  calls.reduce((sum, call) => {
    const counts = isBelow || call.name === name;
    return sum + (counts ? call.amount : 0) + amountOf(call.calls, name, counts);
  }, 0);

for (const [kind, name, amountMin] of [
  ['cpu', 'spin', 20e6],
  ['heap', 'hoard', 1e6],
] as const) {
  test(`a profile of the ${kind} has a worker that has started and ended meanwhile`, async () => {
    // On a busy machine, a worker may end before it has given its share.
    for (let amount = 0, attempt = 0; amount < amountMin; attempt++) {
      assert.ok(attempt < 10);
      const ending = new AbortController();
      const profile = threads.profile(kind, 120_000, ending.signal);
      await assert.rejects(threads.profile(kind, 1, ending.signal), /PROFILE_RUNNING/);
      const worker = workers.spawn(kind, undefined);
      // Its sampler starts between two pieces of work.
      for (let count = 0; count < 3; count++) await work(worker, 5);
      await work(worker, 100);
      await worker.terminate();
      ending.abort();
      const found = await profile;
      assert.ok(found.some(({ role }) => role === 'main'));
      amount = amountOf(found.find(({ role }) => role === kind)?.calls ?? [], name);
    }
  });

  test(`workers that fail during a profile of the ${kind} end neither it nor the process`, async () => {
    const ending = new AbortController();
    const profile = threads.profile(kind, 120_000, ending.signal);
    const fail = async (): Promise<void> => {
      const worker = workers.spawn('failing', undefined);
      await work(worker, 0);
      await work(worker, 20);
      worker.channel.post(1n);
      assert.ok((await worker.ended) instanceof TypeError);
    };
    await Promise.all([fail(), fail(), fail()]);
    ending.abort();
    assert.deepEqual(
      (await profile).map(({ role }) => role),
      ['main'],
    );
  });
}
