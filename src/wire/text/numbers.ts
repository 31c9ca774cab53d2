// Parses values of samples.
import { specialValueBits, type ValueBits } from '../special-values.ts';
import { inQuotes, TextProblem } from './problem.ts';
import type { SampleSender, ImportedSeries } from './sample-sender.ts';

/** NaN if the text is not a finite number. */
export function numberOf(text: string): number {
  const value = Number(text);
  // `Number` also accepts an empty text and other bases.
  if (value === 0 ? !text.includes('0') : !Number.isFinite(value)) return Number.NaN;
  return text.charCodeAt(1) > 65 && /^0[^e]/i.test(text) ? Number.NaN : value;
}

/** Parses infinities and NaNs. Throws TextProblem for any other text. */
export function specialBits(text: string): ValueBits {
  const bits = specialValueBits(text);
  if (!bits) throw new TextProblem(`the value ${inQuotes(text)} is not a number`);
  return bits;
}

/** Adds a sample. `text` has a decimal point or is a special value. Throws TextProblem. */
export function addSample(samples: SampleSender, series: ImportedSeries, timeMs: number, text: string): void {
  const value = numberOf(text);
  if (!Number.isNaN(value)) return samples.add(series, timeMs, value);
  const { high, low } = specialBits(text);
  samples.addBits(series, timeMs, high, low);
}
