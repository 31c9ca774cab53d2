// The target has a slot at each multiple of 10.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  afterAbsence,
  type EndedTarget,
  endingOf,
  isContinued,
  knownSlotsOf,
  knowsSeriesAt,
  type TargetPresence,
} from './staleness.ts';

const sameHash = 1;
const otherHash = 2;
const at = (slotMs: number, seriesHash = sameHash) => ({ slotMs, seriesHash });

test('storage is asked unless the layout or the answer has all series of a slot', () => {
  for (const [what, own, other, isAlone, answerHash, isKnown] of [
    ['its own slot', at(50), undefined, false, otherHash, true],
    ['a start', undefined, undefined, true, sameHash, false],
    ['a gap on a single node', at(30), undefined, true, otherHash, true],
    ['a gap in a cluster', at(30), at(40), false, sameHash, false],
    ['a takeover with the same series', undefined, at(50), false, sameHash, true],
    ['a takeover with other series', undefined, at(50), false, otherHash, false],
    ['a return to an unchanged layout', at(40), at(50), false, otherHash, true],
    ['two scrapes of the slot that differ', at(50), at(50, otherHash), false, sameHash, false],
  ] as const)
    assert.equal(knowsSeriesAt({ own, other, isAlone }, 50, answerHash), isKnown, what);
  assert.deepEqual(knownSlotsOf({ own: at(30), other: at(40), isAlone: false }), [30, 40]);
  assert.deepEqual(knownSlotsOf({ own: at(30), other: at(40, otherHash), isAlone: false }), [30]);
});

test('only a later scrape with the same series continues one', () => {
  const continued = [at(60), at(50), at(60, otherHash), undefined].map((other) => isContinued(at(50), other));
  assert.deepEqual(continued, [true, false, false, false]);
});

test('a target that is absent from slot 50 on ends for one owner after the other, once no member scrapes it', () => {
  for (const [rank, lastStoredMs, goneMs, endedMs] of [
    [0, undefined, 50, 60],
    [undefined, undefined, 50, 60],
    [1, 40, 50, 70],
    [2, 20, 50, 80],
    [0, 70, 80, 90],
  ] as const) {
    let presence: TargetPresence = { state: 'discovered' };
    for (let slotMs = 50; slotMs <= endedMs; slotMs += 10) {
      const storedMs = lastStoredMs && Math.min(lastStoredMs, slotMs - 10);
      presence = afterAbsence(presence, { slotMs, intervalMs: 10, rank, storedMs });
    }
    assert.deepEqual(presence, { state: 'ended', goneMs });
  }
});

test('the scraper of a target marks it, and another owner only if nobody has', () => {
  const known = { own: undefined, other: at(40), isAlone: false };
  const standby: EndedTarget = {
    known,
    lastSlotMs: 40,
    hasScraped: false,
    isOwner: true,
    endedMs: undefined,
    twinHashes: [],
  };
  const scraper = { ...standby, hasScraped: true, known: { ...known, own: at(40), other: undefined } };
  for (const [what, target, ending] of [
    ['a standby', standby, 'mark'],
    ['a standby that has heard of markers', { ...standby, endedMs: 50 }, 'leave'],
    ['a standby that has heard of old markers', { ...standby, endedMs: 40 }, 'mark'],
    ['no owner', { ...standby, isOwner: false }, 'leave'],
    ['the scraper, although another has marked', { ...scraper, endedMs: 50 }, 'mark'],
    ['an equal twin', { ...scraper, twinHashes: [otherHash, sameHash] }, 'continued-by-twin'],
    ['a twin with other series', { ...scraper, twinHashes: [otherHash] }, 'mark'],
    ['an equal twin after an unknown slot', { ...scraper, lastSlotMs: 50, twinHashes: [sameHash] }, 'mark'],
  ] as const)
    assert.equal(endingOf(target), ending, what);
});
