import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from './labels.ts';
import { LabelsSet } from './labels-set.ts';

// Among so many, some have the same hash.
const labelsOf = (n: number): Labels => Labels.of({ id: String(Math.imul(n, 0x9e3779b1)) });

test('label sets with the same hash are told apart', () => {
  const set = new LabelsSet();
  const numbers = Array.from({ length: 100_000 }, (_, n) => n);
  assert(numbers.every((n) => set.add(labelsOf(n))));
  assert(numbers.every((n) => set.has(labelsOf(n)) && !set.add(labelsOf(n)) && !set.has(labelsOf(-1 - n))));
});
