import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimbalaError, windowMs } from '../../base/index.ts';
import { cellKey } from '../contracts.ts';
import { PartitionSet } from '../partition-set.ts';
import { MarksTable } from './index.ts';
import { MarkLayer } from './layer.ts';

const scope = { partition: 7, windowStartMs: 3 * windowMs };
const cell = cellKey(scope.partition, scope.windowStartMs);
const whole = { partition: 7, windowStartMs: undefined };

function marked(): MarksTable {
  const marks = new MarksTable();
  marks.markWritten([cell]);
  return marks;
}

test('a written sample clears the list of its cell, and earlier questions no longer count', () => {
  const marks = marked();
  const before = marks.get(scope)?.version ?? 0;
  marks.confirm(scope, before, 'a/1');
  assert.deepEqual(marks.get(scope)?.confirmed, ['a/1']);
  marks.markWritten([cell]);
  assert.deepEqual(marks.get(scope)?.confirmed, []);
  marks.confirm(scope, before, 'b/1');
  assert.deepEqual(marks.get(scope)?.confirmed, []);
});

test('a mark stays as old as at first until it is cleared', () => {
  const marks = marked();
  const since = marks.get(scope)?.since;
  marks.markWritten([cell]);
  assert.equal(marks.get(scope)?.since, since);
  assert.equal(marks.oldestSince(), since);
  marks.clear(scope);
  assert.equal(marks.oldestSince(), Number.POSITIVE_INFINITY);
  assert.equal(marks.count, 0);
  assert.ok(!marks.isMarked(7));
});

test("a partition's mark includes those of its cells, and is as old as the oldest", () => {
  const marks = marked();
  const since = marks.get(scope)?.since;
  marks.markPartition(7);
  assert.equal(marks.get(scope), undefined);
  assert.equal(marks.get(whole)?.since, since);
  assert.equal(marks.count, 1);
  marks.markWritten([cell]);
  assert.equal(marks.count, 2);
});

test('many marks of cells of one partition become a mark of the partition', () => {
  const marks = new MarksTable();
  for (let window = 0; window < 1000; window++) marks.markWritten([cellKey(1, window * windowMs)]);
  assert.ok(marks.count <= 66);
  assert.ok(marks.get({ partition: 1, windowStartMs: undefined }));
});

test('owners that do not stay are struck from the lists', () => {
  const marks = marked();
  for (const owner of ['a/1', 'b/1']) marks.confirm(scope, marks.get(scope)?.version ?? 0, owner);
  marks.retain((partition, owner) => partition === 7 && owner === 'b/1');
  assert.deepEqual(marks.get(scope)?.confirmed, ['b/1']);
});

test('marks in a range are those of its windows and of whole partitions', () => {
  const marks = marked();
  marks.markPartition(9);
  const partitionsIn = (fromMs: number, toMs: number): number[] =>
    [...marks.inRange(fromMs, toMs)].map((mark) => mark.scope.partition).sort();
  assert.deepEqual(partitionsIn(4 * windowMs - 1, 9 * windowMs), [7, 9]);
  assert.deepEqual(partitionsIn(4 * windowMs, 9 * windowMs), [9]);
  assert.deepEqual(partitionsIn(0, 3 * windowMs - 1), [9]);
});

test('marks survive saving with their lists, before 1970 too', () => {
  const marks = marked();
  marks.confirm(scope, marks.get(scope)?.version ?? 0, 'a/1');
  marks.markPartition(9);
  marks.markWritten([cellKey(65_535, -5 * windowMs)]);
  const loaded = new MarksTable();
  assert.deepEqual(loaded.load(marks.encode('topology')), { topologyHash: 'topology' });
  const plain = (table: MarksTable): unknown => [...table.all()].map((mark) => [mark.scope, mark.confirmed]);
  assert.deepEqual(plain(loaded), plain(marks));
  assert.equal(loaded.count, 3);
  const encoded = marks.encode('topology');
  assert.throws(() => new MarksTable().load(encoded.subarray(1)), TimbalaError);
});

test('a comparison makes a mark younger, whatever was written meanwhile', () => {
  const marks = marked();
  const before = marks.oldestSince();
  const position = marks.history;
  marks.markWritten([cell]);
  marks.advance(scope, position + 1);
  assert.ok(marks.oldestSince() > before);
  assert.ok(marks.get(scope), 'it stays');
  marks.advance(scope, 0);
  assert.equal(marks.oldestSince(), position + 1);
});

test('the oldest of too many windows become marks of whole partitions, and the new one stays', () => {
  const marks = new MarksTable();
  for (let window = 1; window <= 100; window++) marks.markWritten([cellKey(window, window * windowMs)]);
  assert.equal(marks.count, 100);
  assert.ok(marks.get({ partition: 100, windowStartMs: 100 * windowMs }));
  assert.ok(marks.get({ partition: 1, windowStartMs: undefined }));
  // Older than all that are kept: it takes no window's place.
  marks.markWritten([cellKey(200, 0)]);
  assert.ok(marks.get({ partition: 200, windowStartMs: undefined }));
  assert.ok(marks.get({ partition: 100, windowStartMs: 100 * windowMs }));
});

test('what is told of a window is the same thing until it changes', () => {
  const marks = marked();
  const told = () => marks.told(scope.windowStartMs, scope.windowStartMs)[0];
  const first = told();
  marks.markWritten([cell]);
  assert.equal(told(), first, 'another sample of a marked cell changes nothing for readers');
  marks.markWritten([cellKey(8, 9 * windowMs)]);
  assert.equal(told(), first, 'nor does another window');
  marks.confirm(scope, marks.get(scope)?.version ?? 0, 'a/1');
  const second = told();
  assert.notEqual(second, first);
  marks.markWritten([cell]);
  assert.notEqual(told(), second);
  assert.notEqual(told()?.shape, first?.shape);
});

test('layers are given with what they hold, and from any partition on', () => {
  const marks = marked();
  marks.markPartition(9);
  marks.markWritten([cellKey(2, scope.windowStartMs), cellKey(2, -windowMs)]);
  assert.deepEqual(
    marks.layers().map(({ windowStartMs, marksCount }) => [windowStartMs, marksCount]),
    [
      [undefined, 1],
      [-windowMs, 1],
      [scope.windowStartMs, 2],
    ],
  );
  const from = (partition: number): number[] =>
    [...marks.marksIn(scope.windowStartMs, partition)].map((mark) => mark.scope.partition);
  assert.deepEqual(from(0), [2, 7]);
  assert.deepEqual(from(3), [7]);
  assert.ok(marks.isMarkedBefore(2, 0));
  assert.ok(!marks.isMarkedBefore(7, scope.windowStartMs));
  assert.ok(marks.isMarkedBefore(9, Number.NEGATIVE_INFINITY), 'a whole partition is of all times');
});

test('marks are counted by group of partitions and by who has confirmed', () => {
  const marks = marked();
  marks.markWritten([cellKey(8, scope.windowStartMs), cellKey(9, 9 * windowMs), cellKey(7, 9 * windowMs)]);
  marks.markPartition(11);
  marks.confirm(scope, marks.get(scope)?.version ?? 0, 'a/1');
  const tally = marks.tally((partition) => (partition % 2 === 0 ? 'even' : 'odd'));
  const plain = [...tally].map(([group, counts]) => [group, [...counts].map(([owners, count]) => [owners, count])]);
  assert.deepEqual(Object.fromEntries(plain), {
    even: [[[], 1]],
    odd: [
      [[], 3],
      [['a/1'], 1],
    ],
  });
});

test('one write renews all its cells, whether they are new, marked, confirmed or of other windows', () => {
  const scopes = [3, -1, 4].flatMap((window) =>
    [0, 7, 65_535].map((partition) => ({ partition, windowStartMs: window * windowMs })),
  );
  const cells = scopes.map(({ partition, windowStartMs }) => cellKey(partition, windowStartMs));
  const marks = new MarksTable();
  marks.markWritten(cells.slice(0, -1));
  marks.confirm(scope, marks.history, 'b');
  marks.markWritten(cells);
  for (const each of scopes)
    assert.deepEqual([marks.get(each)?.version, marks.get(each)?.confirmed], [marks.history, []]);
  assert.equal(marks.count, scopes.length);
});

test('the mark of a whole partition remembers its oldest window, until it is saved or marked for all time', () => {
  const marks = new MarksTable();
  for (let window = 10; window < 40; window++) marks.markWritten([cellKey(7, window * windowMs)]);
  assert.equal(marks.oldestWindowMs(7), 10 * windowMs);
  marks.markPartition(7, 35 * windowMs);
  assert.equal(marks.oldestWindowMs(7), 10 * windowMs);
  const loaded = new MarksTable();
  loaded.load(marks.encode('topology'));
  assert.equal(loaded.oldestWindowMs(7), Number.NEGATIVE_INFINITY);
  marks.markPartition(7);
  marks.markPartition(7, 35 * windowMs);
  assert.equal(marks.oldestWindowMs(7), Number.NEGATIVE_INFINITY);
  marks.clear(whole);
  marks.markWritten([cell]);
  marks.markPartition(7, 35 * windowMs);
  assert.equal(marks.oldestWindowMs(7), scope.windowStartMs, 'it covers the marks of cells that it replaces');
});

test('new series in the current window change nothing for readers, and repair keeps the exact marks', () => {
  const marks = new MarksTable();
  const { windowStartMs } = scope;
  const current = { startMs: windowStartMs, owned: new PartitionSet([7, 8, 300]) };
  const told = (startMs = windowStartMs) => marks.told(startMs, startMs)[0];
  const unconfirmed = (layer = told()) => [...(layer?.lists.keys() ?? [])].filter((at) => layer?.lists[at] === 1);
  marks.markWritten([cell, cellKey(7, 0)], current);
  const first = told();
  marks.markWritten([cellKey(8, windowStartMs)], current);
  assert.equal(told(), first);
  assert.deepEqual([unconfirmed(), unconfirmed(told(0)), marks.count], [[7, 8, 300], [7], 3]);

  const saved = new MarksTable();
  saved.load(marks.encode(''));
  assert.equal(saved.count, 3);

  marks.markWritten([cellKey(9, windowStartMs)], current);
  assert.deepEqual(unconfirmed(), [7, 8, 9, 300], 'a hint');
  marks.markWritten([cellKey(10, windowStartMs)], { ...current, owned: new PartitionSet([7, 10, 11]) });
  assert.deepEqual(unconfirmed(), [7, 8, 9, 10, 11], 'other owners');
  marks.confirm(scope, marks.get(scope)?.version ?? 0, 'b');
  assert.deepEqual(unconfirmed(), [8, 9, 10], 'the comparison has begun');
});

test('a write of ten years makes layers only for the windows that are kept', (t) => {
  const marks = new MarksTable();
  const { mock } = t.mock.method(MarkLayer.prototype, 'renew');
  // A layer is as long as its last partition needs.
  marks.markWritten(Array.from({ length: 43_800 }, (_, window) => cellKey(65_535, (1 + window) * windowMs)));
  assert.equal(new Set(mock.calls.map((call) => call.this)).size, 16);
  assert.equal(marks.oldestWindowMs(65_535), windowMs);
});
