import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, gib } from '../../base/index.ts';
import { forecastRoom, type MemberRoom, type StayingMember } from './room-forecast.ts';

/** It has ten days of 8 GiB, the newest first, and gets a quarter more partitions. */
function member(name: string, room: Partial<MemberRoom> = {}, own: Partial<StayingMember> = {}): StayingMember {
  const windows = Array.from({ length: 10 }, (_, age) => ({ maxTimeMs: (10 - age) * dayMs - 1, sizeBytes: 8 * gib }));
  const usual = { capacityBytes: 200 * gib, sizeBytes: undefined, windows, filledCount: 400, isFilling: false };
  return { name, ownedCount: 500, gains: true, room: { ...usual, ...room }, ...own };
}

const sized = (name: string, sizeGib: number): StayingMember => member(name, { sizeBytes: sizeGib * gib });
const textOf = (...staying: StayingMember[]): string => forecastRoom(staying).warnings.join('\n');

test('nothing is said if all fits, or if no member gains partitions', () => {
  assert.equal(textOf(sized('a', 100), member('b')), '');
  const stays = { ownedCount: 400, gains: false };
  assert.equal(textOf(member('a', { sizeBytes: 1 }, stays), member('b', {}, { ...stays, room: 'unheard' })), '');
});

test('the samples that go are those for which the second most crowded member has no room', () => {
  const text = textOf(sized('a', 50), sized('b', 85), sized('c', 95));
  assert.match(text, /^a will need about 100 GiB, but its size in --retention is 50.0 GiB.\nb .*\nc /);
  assert.match(text, /The samples before 1970-01-03T00:00Z will no longer fit. The cluster deletes them a day after/);
  assert.match(textOf(sized('a', 50), member('b')), /1970-01-06T00:00Z will no longer fit. If a second node exceeds/);
});

test('a disk must keep a gibibyte free, even if a size would delete in time', () => {
  const staying = [
    member('a', { capacityBytes: 101 * gib }),
    member('b', { capacityBytes: 100.5 * gib, sizeBytes: 90 * gib }),
    member('c', { capacityBytes: 80 * gib }, { ownedCount: 400, gains: false }),
  ];
  assert.deepEqual(forecastRoom(staying).fullNodes, ['b']);
});

test('a member that is being filled is judged by the data of the others', () => {
  const empty = member('a', { capacityBytes: 90 * gib, windows: [], filledCount: 0, isFilling: true });
  const halfway = member('b', { capacityBytes: 110 * gib, filledCount: 300, isFilling: true });
  assert.deepEqual(forecastRoom([empty, halfway, member('c')]).fullNodes, ['a']);
});

test('a member that is down is unknown, and refuses nothing', () => {
  const { warnings, fullNodes } = forecastRoom([member('a', {}, { room: 'unheard' })]);
  assert.deepEqual(warnings, ['The room on a is unknown, because it does not respond.']);
  assert.deepEqual(fullNodes, []);
});
