import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueIn } from './label-columns.ts';
import { Labels } from './labels.ts';
import { columnOf, columnsOf, factOf, ListFacts, mergedList, withColumns } from './list-facts.ts';

const listOf = (...pods: string[]) =>
  pods.map((pod) => ({
    labels: Labels.of([
      ['__name__', 'm'],
      ['pod', pod],
    ]),
  }));
type List = ReturnType<typeof listOf>;
const merged = (...lists: List[]) => mergedList(lists, 'of a user', () => {});

test('a merged list has each series once, with its own value in each column', () => {
  const list = merged([], listOf('b', 'd'), listOf(''), listOf('a', 'b', 'e'));
  const expected = ['', 'a', 'b', 'd', 'e'];
  assert.deepEqual(
    list.map(({ labels }) => labels.get('pod') ?? ''),
    expected,
  );
  assert.deepEqual(
    list.map((_, index) => valueIn(columnOf(list, 'pod'), index)),
    expected,
  );
  assert.equal(columnOf(list, 'job'), undefined);
});

test('its facts last while all its lists do, and then give their memory back', () => {
  let bytes = 0;
  const plain = listOf('a', 'c');
  const other = listOf('b');
  const first = withColumns(plain, columnsOf(plain), new ListFacts((more) => (bytes += more)));
  const factAfter = (list: readonly List[number][], made: string): string =>
    factOf(
      list,
      'fact',
      () => made,
      () => 1000,
    );
  assert.deepEqual(
    [factAfter(first, 'own'), factAfter(merged(first, other), 'old'), factAfter(merged(first, other), 'new')],
    ['own', 'old', 'old'],
  );
  const bytesBefore = bytes;
  assert.equal(factAfter(merged(first, listOf('d')), 'new'), 'new');
  assert.equal(bytes, bytesBefore);
});
