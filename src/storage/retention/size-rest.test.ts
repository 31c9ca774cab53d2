import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { SimWorld } from '../../../sim/world.ts';
import { dayMs, hourMs } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import { SizeRest } from './size-rest.ts';

const terms = { sizeBytes: 1000, afterMs: Infinity };
const log: Log = { debug: () => {}, info: () => {}, warn: assert.fail, error: assert.fail, child: () => log };

/** A member whose size was set on its empty directory. */
class Member {
  readonly #world = new SimWorld(1);
  #disk = new SimDisk();
  rest: SizeRest;

  constructor(knowsTerms = true) {
    this.rest = this.#open(true, true);
    if (knowsTerms) this.rest.take(terms);
  }

  #open(isNew: boolean, isReplica: boolean): SizeRest {
    return new SizeRest({ disk: this.#disk, clock: this.#world.clock, log, retention: terms, isNew, isReplica });
  }

  crash(isReplica = true): void {
    this.#disk = this.#disk.afterCrash(undefined);
    this.rest = this.#open(false, isReplica);
    this.rest.take(terms);
  }

  /** Returns the hours of rest that are left then. */
  after(durationMs: number): number {
    this.#world.leap(durationMs, 0);
    this.rest.count();
    return (this.rest.leftMs ?? assert.fail()) / hourMs;
  }
}

test('a gain rests the size until a day after the hand-over, also across a crash and a restore', () => {
  const member = new Member();
  member.rest.follow('gains');
  member.crash();
  member.rest.follow('lasts');
  member.rest.renew();
  assert.equal(member.after(2 * dayMs), 24);
  member.rest.follow('ended');
  assert.equal(member.after(20 * hourMs), 4);
  member.crash();
  member.rest.follow('ended');
  assert.equal(member.after(4 * hourMs), 0);
});

test('the hand-overs of other members neither begin nor renew a rest', () => {
  const member = new Member();
  for (const step of ['lasts', 'gives', 'ended'] as const) member.rest.follow(step);
  assert.equal(member.after(0), 0);
  member.rest.renew();
  member.after(10 * hourMs);
  member.rest.follow('lasts');
  member.after(10 * hourMs);
  member.rest.follow('ended');
  assert.equal(member.after(0), 4);
});

test('a rest waits for a member that gives partitions away', () => {
  const member = new Member();
  member.rest.renew();
  member.after(23 * hourMs);
  member.rest.follow('gives');
  assert.equal(member.after(2 * dayMs), 24);
});

test('a gain counts before the terms of the bucket are known, and a directory outside of its cluster gets one day', () => {
  const member = new Member(false);
  member.rest.follow('gains');
  member.rest.take({ ...terms, afterMs: dayMs });
  assert.equal(member.after(2 * dayMs), 24);
  member.crash(false);
  assert.deepEqual([member.after(0), member.after(dayMs)], [24, 0]);
});
