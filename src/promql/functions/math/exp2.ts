// 2^x: the algorithm of FreeBSD's msun (e_exp.c; copyright 2004 Sun Microsystems, freely distributable), with the steps in the order of
// Go's math package on amd64, so that results are equal to the bit.
import { scale } from './bits.ts';

const ln2High = 0.6931471803691238;
const ln2Low = 1.9082149292705877e-10;
const p1 = 0.16666666666666666;
const p2 = -0.0027777777777015593;
const p3 = 6.613756321437934e-5;
const p4 = -1.6533902205465252e-6;
const p5 = 4.1381367970572385e-8;

export function exp2(x: number): number {
  if (Number.isNaN(x)) return x;
  if (x > 1023.9999999999999) return Infinity;
  if (x < -1074) return 0;
  const exponent = Math.trunc(x < 0 ? x - 0.5 : x + 0.5);
  const rest = x - exponent;
  const high = rest * ln2High;
  const low = -rest * ln2Low;
  const r = high - low;
  const square = r * r;
  const c = r - square * (p1 + square * (p2 + square * (p3 + square * (p4 + square * p5))));
  return scale(1 - (low - (r * c) / (2 - c) - high), exponent);
}
