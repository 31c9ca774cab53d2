export { exp2 } from './exp2.ts';
export { maxIgnoringNan, maxOf, minIgnoringNan, minOf } from './extremes.ts';
export { exp, pow } from './exponentials.ts';
export { acosh, asinh, atanh, cosh, sinh, tanh } from './hyperbolic.ts';
export { log, log10, log2 } from './logarithms.ts';
export { acos, asin, atan, atan2, cos, sin, tan } from './trigonometry.ts';
