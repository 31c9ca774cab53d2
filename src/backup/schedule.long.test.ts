// Schedules of several members on one simulated place, in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { SimObjectStore } from '../../sim/object-store.ts';
import { SimRandom } from '../../sim/random.ts';
import { dayMs, hourMs, minuteMs, TimbalaError } from '../base/index.ts';
import type { Clock, Log } from '../ports/index.ts';
import { findLists, readList } from './list.ts';
import { usualKeepRule } from './prune.ts';
import { BackupSchedule, type BackupSettings } from './schedule.ts';
import { borderMs, TestOrigin } from '../../test/fixtures/backup/origin.ts';

/** Hashes are computed in real time, so virtual time moves only when every schedule waits for its timer. */
class Members {
  readonly origin = new TestOrigin().fill([1]);
  readonly objects = new SimObjectStore(this.origin);
  readonly clients = [0, 1, 2].map(() => new SimObjectStore(this.origin, this.objects.objects));
  readonly events: string[] = [];
  /** How far the clock of each member is ahead. */
  readonly offsetsMs = [0, 0, 0];
  readonly #startMs = this.origin.time;
  readonly #timers = new Map<number, { readonly dueMs: number; readonly run: () => void }>();
  readonly schedules: BackupSchedule[];
  /** The rank of a member that says that it is at work, whatever its schedule does. */
  workingRank: number | undefined;

  constructor(changes: Partial<BackupSettings> = {}) {
    this.schedules = this.clients.map((client, rank) => this.#scheduleOf(client, rank, changes));
  }

  #scheduleOf(client: SimObjectStore, rank: number, changes: Partial<BackupSettings>): BackupSchedule {
    const note = (event: string): void =>
      void this.events.push(`${(this.origin.time - this.#startMs) / minuteMs} ${rank} ${event}`);
    const clock = {
      nowMs: () => this.origin.time + (this.offsetsMs[rank] ?? 0),
      monotonicMs: () => this.origin.time,
      setTimer: (delayMs: number, run: () => void) => {
        this.#timers.set(rank, { dueMs: this.origin.time + delayMs, run });
        return { cancel: () => this.#timers.delete(rank) };
      },
    } as unknown as Clock;
    const keep = { allMs: 7 * hourMs, dailyMs: 0, monthlyMs: 0 };
    const settings = { place: { url: '' }, everyMs: 6 * hourMs, atMs: 0, keep, ...changes };
    const ports = {
      clock,
      log: { info: note, warn: note, error: note } as unknown as Log,
      random: new SimRandom(rank),
    };
    const standing = async () => ({ id: this.origin.id, rank });
    const isOtherAtWork = async () => this.workingRank !== undefined && this.workingRank !== rank;
    const openObjects = async () => client;
    return new BackupSchedule(settings, { ...ports, origin: this.origin, openObjects, standing, isOtherAtWork });
  }

  restart(rank: number): void {
    this.schedules[rank]?.stop();
    this.schedules[rank] = this.#scheduleOf(this.clients[rank] as SimObjectStore, rank, {});
  }

  /** Returns these events of the time, each with its minute and its member. */
  async pass(durationMs: number, shown = /done|failed/): Promise<string[]> {
    const endMs = this.origin.time + durationMs;
    for (;;) {
      const [rank, timer] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs)[0] ?? [];
      if (rank === undefined || !timer || timer.dueMs >= endMs) break;
      this.#timers.delete(rank);
      this.origin.time = timer.dueMs;
      this.origin.aheadMs = this.offsetsMs[rank] ?? 0;
      timer.run();
      while (!this.#timers.has(rank)) await tick();
    }
    this.origin.time = endMs;
    return this.events.splice(0).filter((event) => shown.test(event));
  }
}

test('only the first member runs, at the multiples of the interval, and prunes; all know the last backup', async () => {
  const members = new Members();
  const done = ['0 0 backup-done', '360 0 backup-done', '720 0 backup-done', '720 0 backups-pruned'];
  assert.deepEqual(await members.pass(13 * hourMs, /done|failed|pruned/), done);
  for (const [rank, schedule] of members.schedules.entries()) {
    const { last, nextMs, failure } = schedule.status();
    assert.deepEqual(
      [last?.beganMs, nextMs, failure],
      [members.origin.time - hourMs, members.origin.time + 5 * hourMs + rank * 3 * minuteMs, null],
    );
  }
});

test('the next backup is shown at its full hour, even if the clock moves between two readings', async () => {
  const members = new Members();
  await members.pass(hourMs);
  const dueMs = members.origin.time + 5 * hourMs;
  let offsetMs = 0;
  Object.defineProperty(members.offsetsMs, 0, { get: () => offsetMs++ });
  assert.equal(members.schedules[0]?.status().nextMs, dueMs);
});

test('with a time of day, the first backup begins at once, and later ones at that time', async () => {
  const members = new Members({ everyMs: dayMs, atMs: 3.5 * hourMs });
  assert.equal(members.origin.time % dayMs, 12 * hourMs);
  assert.deepEqual(await members.pass(2 * dayMs), ['0 0 backup-done', '930 0 backup-done', '2370 0 backup-done']);
});

test('the next member steps in if the first is away, or cannot reach the place', async () => {
  const members = new Members();
  members.schedules[0]?.stop();
  (members.clients[1] as SimObjectStore).onOperation = () => {
    throw new TimbalaError('OBJECTS_DENIED', 'wrong keys');
  };
  assert.deepEqual(await members.pass(hourMs), [
    '0 1 backup-failed',
    '1 1 backup-failed',
    '6 1 backup-failed',
    '6 2 backup-done',
    '26 1 backup-failed',
  ]);
  assert.match(members.schedules[1]?.status().failure ?? '', /wrong keys/);
  (members.clients[1] as SimObjectStore).onOperation = () => undefined;
  await members.pass(2 * minuteMs);
  assert.equal(members.schedules[1]?.status().failure, null);
});

test('a run that keeps failing is repeated, and the next member takes it up in its turn', async () => {
  const members = new Members();
  (members.clients[0] as SimObjectStore).onOperation = ({ key }) => {
    if (key.startsWith('pieces/metadata')) throw new TimbalaError('OBJECTS_FAILED', 'no answer');
  };
  const failed = [0, 1].map((minute) => `${minute} 0 backup-failed`);
  assert.deepEqual(await members.pass(3 * hourMs), [...failed, '3 1 backup-done']);
  assert.deepEqual(
    members.schedules.map((schedule) => schedule.status().failure),
    [null, null, null],
  );
});

test('backups that vanish are a failure within minutes, and none is shown as the last until they are back', async () => {
  const members = new Members();
  await members.pass(hourMs);
  const { objects } = members.objects;
  const saved = [...objects];
  objects.clear();
  await members.pass(2 * minuteMs);
  for (const schedule of members.schedules) {
    assert.match(schedule.status().failure ?? '', /BACKUP_PLACE_LOST/);
    assert.equal(schedule.status().last, null);
  }
  for (const [key, object] of saved) objects.set(key, object);
  assert.deepEqual(await members.pass(2 * minuteMs), []);
  assert.ok(members.schedules.every((schedule) => schedule.status().last && schedule.status().failure === null));
});

test('a prune that fails is shown until the next run, and the backup counts', async () => {
  const members = new Members();
  await members.objects.put('backups/20200101T000000Z-00.json', Uint8Array.of(1));
  assert.deepEqual(await members.pass(hourMs), ['0 0 backup-done', '0 0 backup-failed']);
  const { last, failure } = members.schedules[0]?.status() ?? assert.fail();
  assert.ok(last);
  assert.match(failure ?? '', /20200101T000000Z-00.json does not match its hash/);
});

for (const offsetDays of [400, 3, -400]) {
  test(`after all clocks were off by ${offsetDays} days, the schedule goes on, and has pruned nothing early`, async () => {
    const members = new Members({ keep: usualKeepRule });
    await members.pass(13 * hourMs);
    members.offsetsMs.fill(offsetDays * dayMs);
    assert.deepEqual(await members.pass(hourMs, /done|failed|pruned/), ['780 0 backup-done']);
    members.offsetsMs.fill(0);
    const { origin, schedules } = members;
    assert.equal((await members.pass(11 * hourMs, /done|failed|pruned/)).at(-1), '1440 0 backup-done');
    assert.equal(schedules[1]?.status().last?.beganMs, origin.time - hourMs);
    assert.ok((await findLists(members.objects)).length >= 6);
  });

  test(`one member whose clock is off by ${offsetDays} days neither stops the others nor makes them race`, async () => {
    const members = new Members();
    members.offsetsMs[1] = offsetDays * dayMs;
    const events = await members.pass(25 * hourMs);
    assert.ok(events.length <= 15 && events.every((event) => event.endsWith('done')), events.join());
    const ageMs = members.origin.time - (members.schedules[2]?.status().last?.beganMs ?? 0);
    assert.ok(ageMs > 0 && ageMs <= hourMs, `${ageMs}`);
  });
}

test('a backup from the future is never the last success, also when its time has come', async () => {
  const members = new Members();
  await members.pass(minuteMs);
  const { last } = members.schedules[0]?.status() ?? assert.fail();
  members.origin.aheadMs = 20 * hourMs;
  await members.origin.backUp(members.objects);
  for (const client of members.clients) {
    client.onOperation = ({ kind }) => assert.notEqual(kind, 'put');
  }
  await members.pass(21 * hourMs);
  assert.deepEqual(members.schedules[0]?.status().last, last);
});

test('after a restart, the unfinished list of an interrupted run delays nothing', async () => {
  const members = new Members();
  const interrupted = new SimObjectStore({ nowMs: () => members.origin.time }, members.objects.objects);
  interrupted.onOperation = ({ kind, key }) => assert.ok(kind !== 'put' || !key.startsWith('pieces/'), 'cut off');
  await assert.rejects(members.origin.backUp(interrupted), /cut off/);
  members.origin.time -= 1000;
  members.restart(0);
  assert.deepEqual(await members.pass(2 * hourMs), ['0 0 backup-done']);
});

test('members wait while another is at work, and each then runs at the time that its status has named', async () => {
  const members = new Members();
  members.schedules[0]?.stop();
  members.workingRank = 0;
  assert.deepEqual(await members.pass(2 * hourMs), []);
  members.workingRank = undefined;
  const minutesUntil = (rank: number): number =>
    ((members.schedules[rank]?.status().nextMs ?? 0) - members.origin.time) / minuteMs;
  assert.deepEqual([minutesUntil(1), minutesUntil(2)], [3, 6]);
  assert.deepEqual(await members.pass(hourMs), ['123 1 backup-done']);
});

test('a run counts as at work until it has shown no progress for an hour', async () => {
  const members = new Members();
  const [first] = members.schedules as [BackupSchedule];
  const seen: boolean[] = [];
  (members.clients[0] as SimObjectStore).onOperation = ({ kind, key }) => {
    if (kind !== 'put' || !key.startsWith('pieces/') || seen.length > 0) return;
    seen.push(first.isAtWork);
    members.origin.time += hourMs;
    seen.push(first.isAtWork);
    members.origin.time -= hourMs;
  };
  await members.pass(minuteMs);
  assert.deepEqual([...seen, first.isAtWork], [true, false, false]);
});

test('a place that has lost its backups is shown at once, gets nothing, and is used again when they are back', async () => {
  const members = new Members();
  await members.pass(hourMs);
  const { objects } = members.objects;
  const before = new Map(objects);
  objects.clear();
  assert.equal((await members.pass(7 * hourMs))[0], '60 0 backup-failed');
  assert.match(members.schedules[0]?.status().failure ?? '', /BACKUP_PLACE_LOST: .*mounted.*--take-over/);
  assert.deepEqual([objects.size, members.schedules[0]?.status().last], [0, null]);
  for (const [key, object] of before) objects.set(key, object);
  assert.match((await members.pass(3 * hourMs)).join(), /^\d+ \d backup-done$/);
});

test('a last backup that loses objects is a problem until they are back, or the next one is made', async () => {
  const members = new Members();
  const { objects } = members.objects;
  const problems = (): string[] => members.schedules.flatMap((each) => each.status().problems.map(({ what }) => what));
  await members.pass(10 * minuteMs);
  const pieces = [...objects].filter(([key]) => key.startsWith('pieces/'));
  let listingsCount = 0;
  (members.clients[1] as SimObjectStore).onOperation = ({ key, when }) =>
    void (listingsCount += Number(key === 'pieces/' && when === 'after'));

  for (const [key] of pieces) objects.delete(key);
  await members.pass(minuteMs);
  assert.equal(problems().filter((what) => what.includes(`damaged: ${pieces.length} of its objects are`)).length, 3);
  for (const [key, object] of pieces) objects.set(key, object);
  await members.pass(minuteMs);
  assert.deepEqual(problems(), []);

  const list = await readList(members.objects, members.schedules[0]?.status().last?.name ?? '');
  assert.ok(objects.delete(`${list?.spans[0]?.pieces[0]?.path}/000000`));
  await members.pass(hourMs + minuteMs);
  assert.match(problems()[0] ?? '', /1 of its objects is missing/);
  assert.equal(listingsCount, 3);
  await members.pass(5 * hourMs);
  assert.deepEqual(problems(), []);
});

test('a held backup, days that are carried over and a refused prune are problems until they end', async () => {
  const members = new Members();
  const { origin, clients, schedules } = members;
  const problems = (): string => JSON.stringify(schedules[0]?.status().problems);
  origin.fill([-1]);
  await members.pass(hourMs);
  const { name } = schedules[0]?.status().last ?? assert.fail();
  origin.set({ __name__: 'up', job: 'a' }, borderMs + dayMs, undefined);
  origin.unreadable = [{ startMs: borderMs - dayMs, endMs: borderMs }];
  (clients[0] as SimObjectStore).onOperation = ({ kind }) => {
    if (kind === 'remove') throw new TimbalaError('OBJECTS_DENIED', 'locked');
  };
  assert.deepEqual(await members.pass(dayMs, /failed/), []);
  assert.match(
    problems(),
    new RegExp(
      `2026-01-28 have vanished.*backup release .*--backup=${name}.*2026-01-26.*carried over.*be pruned.*locked`,
    ),
  );
  origin.fill([1]).unreadable = [];
  (clients[0] as SimObjectStore).onOperation = () => undefined;
  await members.pass(6 * hourMs);
  assert.equal(problems(), '[]');
});

test('the backups of another cluster are no success, and stay', async () => {
  const members = new Members();
  await members.pass(minuteMs);
  const before = new Map(members.objects.objects);
  members.origin.id = 'b'.repeat(32);
  await members.pass(30 * hourMs);
  assert.deepEqual(members.objects.objects, before);
  const { last, failure } = members.schedules[0]?.status() ?? assert.fail();
  assert.deepEqual([last, failure?.slice(0, 18)], [null, 'BACKUP_OTHER_OWNER']);
});
