import assert from 'node:assert/strict';
import { test } from 'node:test';
import { declarationProblems } from './declarations.mjs';

const countIn = (text) => [...declarationProblems('src/a.ts', text)].length;

test('each name has its own declaration, but a swap and a real tuple stay', () => {
  const packed = [
    'const [a, b] = [x[0], y];',
    '  let [a, b]: [number[], string] = [[], ""];',
    'export const [a, b] = [\n  x,\n  y,\n] as const;',
  ];
  const fine = [
    '[a, b] = [b, a];',
    'const [a, b] = pairOf([x, y]);',
    'const [a, b] = [x, y].map(textOf);',
    'const [first] = [...all];',
  ];
  assert.deepEqual([...packed, ...fine].map(countIn), [1, 1, 1, 0, 0, 0, 0]);
});
