import assert from 'node:assert/strict';
import { test } from 'node:test';
import { areasOf, stack } from './stack.ts';

const parse = (line: string) => line.split(' ').map((word) => (word === '_' ? null : Number(word)));
const layersOf = (lines: string[], hidden?: number) => stack(lines.map(parse), (line) => line !== hidden);
const edges = (lines: string[], hidden?: number): string[] =>
  layersOf(lines, hidden).map((layer) => layer.map((slice) => slice?.edge ?? '_').join(' '));

test('a gap stays one, and neither it nor a hidden line lifts the others', () => {
  const lines = ['1 _ 1', '2 2 _', '4 4 4'];
  assert.deepEqual(edges(lines), ['1 _ 1', '3 2 _', '7 6 5']);
  assert.deepEqual(edges(lines, 1), ['1 _ 1', '_ _ _', '5 4 5']);
});

test('negative values stack downward, and a zero stays on the side of its line', () => {
  assert.deepEqual(edges(['5 5 5 5', '-1 -1 -1 -1', '0 -2 0 2']), ['5 5 5 5', '-1 -1 -1 -1', '-1 -3 -1 7']);
});

test('areas end at gaps, and do not cross other layers where the sign changes', () => {
  const [, layer = []] = layersOf(['1 1 1 1 1', '2 2 _ 2 -2']);
  assert.deepEqual(
    Array.from(areasOf(layer), (corners) => corners.join(' ')),
    ['0,3 1,3 1,1 0,1', '3,3 4,1 4,1 3,1', '3,0 4,-2 4,0 3,0'],
  );
});
