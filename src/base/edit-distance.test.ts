import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nearName } from './edit-distance.ts';

test('a name is suggested only if it is near', () => {
  const suggested = ['improt', 'exp', 'backup'].map((typed) => nearName(typed, ['import', 'export']));
  assert.deepEqual(suggested, ['import', 'export', undefined]);
});
