import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CardinalityState, readAddress, writeAddress } from './address.ts';

test('an address gives back what it was made of, whatever labels are called', () => {
  const states: CardinalityState[] = [
    { filters: {}, label: '', rangeS: 3_600, sort: 'series' },
    { filters: { __name__: 'up', 'a&b=c': '"é"', ['__proto__']: 'x' }, label: 'job', rangeS: 86_400, sort: 'growth' },
  ];
  for (const state of states) assert.deepEqual(readAddress(writeAddress(state)), state);
  assert.equal(writeAddress(states[0] as CardinalityState), '');
});

test('another view of the stored series keeps that of the usage report', () => {
  const state = readAddress('sort=growth');
  assert.equal(writeAddress(state, '?range=1d&usage=unread&search=100%25'), 'usage=unread&search=100%25&sort=growth');
});
