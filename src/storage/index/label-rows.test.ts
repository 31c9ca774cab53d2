import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeLabels, Labels } from '../../model/index.ts';
import { compareLabelBytes, LabelRows } from './label-rows.ts';

const someText = fc.oneof(
  fc.constantFrom('a', 'aa', 'b', '\uffff', '\u{10000}', 'x'.repeat(200)),
  fc.string({ maxLength: 3 }),
);
const someLabels = fc.dictionary(someText, someText, { maxKeys: 5 }).map((entries) => Labels.of(entries));

test('label bytes sort in the order of labels', async () => {
  await fc.assert(
    fc.property(someLabels, someLabels, (a, b) => {
      const order = compareLabelBytes(encodeLabels(a), encodeLabels(b));
      assert.equal(Math.sign(order), Math.sign(Labels.compare(a, b)));
    }),
  );
});

/** Returns the rows, after checking that they give back the pairs and the timeline of every series. */
function checkedRows(list: readonly Labels[]): LabelRows {
  const unique = [...new Map(list.map((labels) => [labels.key(), labels])).values()].sort(Labels.compare);
  const rows = new LabelRows(7);
  for (const [i, labels] of unique.entries()) rows.add(encodeLabels(labels), i * 3);
  assert.equal(rows.count, unique.length);
  const cursor = rows.cursor();
  for (const [i, labels] of unique.entries()) {
    assert.ok(cursor.next());
    assert.equal(cursor.timelineId, i * 3);
    const pairs = Array.from(cursor.ids.subarray(0, cursor.count), (id) => rows.pairs.bytesOf(id));
    assert.ok(Buffer.concat(pairs).equals(encodeLabels(labels)), String(labels));
  }
  assert.equal(cursor.next(), false);
  return rows;
}

const numbered = (values: readonly unknown[]): Labels =>
  Labels.of(Object.fromEntries(values.map((value, i) => [`l${100 + i}`, String(value)])));

test('rows return the pairs of every series', async () => {
  const manyLabels = fc.array(fc.boolean(), { minLength: 26, maxLength: 60, size: 'max' }).map(numbered);
  const lists = fc.array(fc.oneof(someLabels, manyLabels), { minLength: 1, maxLength: 40 });
  await fc.assert(fc.property(lists, (list) => void checkedRows(list)));
});

test('labels that a series shares with its neighbour take no memory, also after one that differs', () => {
  const sizeWith = (sharedCount: number): number =>
    checkedRows(Array.from({ length: 50_000 }, (_, i) => numbered([i, ...Array<string>(sharedCount).fill('same')])))
      .sizeBytes;
  assert.ok(sizeWith(8) - sizeWith(0) < 1000);
});

test('malformed label bytes are refused', () => {
  const bytes = encodeLabels(Labels.of({ __name__: 'up', job: 'node' }));
  for (let length = 1; length < bytes.length; length++) {
    // The first whole label is a valid label set.
    if (length === 12) continue;
    assert.throws(() => new LabelRows(1).add(bytes.subarray(0, length), 0), /LABELS_CORRUPT/, `${length} bytes`);
  }
  assert.throws(() => new LabelRows(1).add(Uint8Array.of(255, 255, 255, 255, 255, 1), 0), /LABELS_CORRUPT/);
});
