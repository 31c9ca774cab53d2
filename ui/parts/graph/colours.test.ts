// Colours as people with each kind of colour blindness see them: simulated by Machado, Oliveira and Fernandes (2009), full severity,
// and compared in Oklab, where equal distances look equally different.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { palettes, strokeOf } from './colours.ts';

type Triple = readonly [number, number, number];
type Matrix = readonly [Triple, Triple, Triple];

const sights: Readonly<Record<string, Matrix>> = {
  full: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protanopia: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deuteranopia: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritanopia: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};
const toCones: Matrix = [
  [0.4122214708, 0.5363325363, 0.0514459929],
  [0.2119034982, 0.6806995451, 0.1073969566],
  [0.0883024619, 0.2817188376, 0.6299787005],
];
const toOklab: Matrix = [
  [0.2104542553, 0.793617785, -0.0040720468],
  [1.9779984951, -2.428592205, 0.4505937099],
  [0.0259040371, 0.7827717662, -0.808675766],
];
const backgrounds = { light: '#ffffff', dark: '#15181c' } as const;

const times = (matrix: Matrix, [x, y, z]: Triple): Triple => {
  const [first, second, third] = matrix.map(([a, b, c]) => a * x + b * y + c * z);
  return [first ?? 0, second ?? 0, third ?? 0];
};
const each = ([x, y, z]: Triple, change: (value: number) => number): Triple => [change(x), change(y), change(z)];

function light(colour: string): Triple {
  const part = (at: number): number => Number.parseInt(colour.slice(at, at + 2), 16) / 255;
  return each([part(1), part(3), part(5)], (value) =>
    value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4,
  );
}

const seen = (colour: string, sight: Matrix): Triple =>
  times(
    toOklab,
    each(
      times(
        toCones,
        each(times(sight, light(colour)), (value) => Math.max(0, value)),
      ),
      Math.cbrt,
    ),
  );

const luminance = (colour: string): number => {
  const [red, green, blue] = light(colour);
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
};

test('all colours of lines differ for everybody, and stand out from the page', () => {
  for (const theme of ['light', 'dark'] as const) {
    const colours = palettes[theme];
    for (const [name, sight] of Object.entries(sights)) {
      for (const [index, first] of colours.entries()) {
        for (const second of colours.slice(index + 1)) {
          const a = seen(first, sight);
          const b = seen(second, sight);
          const distance = Math.hypot(a[0] - b[0], a[1] - b[1], a[2] - b[2]);
          assert.ok(distance > 0.08, `${theme}, ${name}: ${first} and ${second} differ by ${distance}`);
        }
      }
    }
    for (const colour of colours) {
      const pair = [luminance(colour), luminance(backgrounds[theme])].sort((a, b) => b - a);
      const contrast = ((pair[0] ?? 0) + 0.05) / ((pair[1] ?? 0) + 0.05);
      assert.ok(contrast >= 3, `${theme}: ${colour} has a contrast of ${contrast}`);
    }
  }
});

test('24 lines differ in colour or dashes', () => {
  const strokes = Array.from({ length: 24 }, (_, index) => JSON.stringify(strokeOf(index, false)));
  assert.equal(new Set(strokes).size, 24);
});
