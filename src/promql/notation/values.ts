// The values of a series as Prometheus's tests write them: `1 2+3x4 _x2 stale {{count:1}}`.
import { parseHistograms, type ScriptHistogram } from './histograms.ts';

export type ScriptValue = number | 'omitted' | 'stale' | ScriptHistogram;

const valuesMax = 5_000_000;
const number = String.raw`[+-]?(?:[0-9][0-9_]*(?:\.[0-9]*)?(?:e[+-]?[0-9]+)?|\.[0-9]+(?:e[+-]?[0-9]+)?|inf|nan)`;
const valuePattern = new RegExp(`^(${number})(?:([+-])(${number.replace('[+-]?', '')}))?(?:x([0-9]+))?$`, 'i');

/** Throws if an item is not a value. */
export function parseValues(text: string): ScriptValue[] {
  const values: ScriptValue[] = [];
  for (const item of splitItems(text)) {
    const times = /x([0-9]+)$/.exec(item)?.[1];
    if (values.length + Number(times ?? 0) > valuesMax) throw new Error(`a series may have ${valuesMax} values`);
    for (const value of parseItem(item, times)) values.push(value);
  }
  return values;
}

/** `times`: the digits after its `x`. */
function parseItem(item: string, times: string | undefined): ScriptValue[] {
  if (/^_(?:x\d+)?$/.test(item)) return Array<ScriptValue>(Number(times ?? 1)).fill('omitted');
  if (/^stale(?:x\d+)?$/.test(item)) return Array<ScriptValue>(1 + Number(times ?? 0)).fill('stale');
  return /^\{\{.*\}\}(?:x\d+)?$/.test(item) ? parseHistograms(item, parseNumber) : parseSequence(item);
}

/** Histograms hold blanks inside their braces. */
function splitItems(text: string): string[] {
  return text.match(/\{\{.*?\}\}(?:[+-]\{\{.*?\}\})?(?:x[0-9]+)?|\S+/g) ?? [];
}

function parseSequence(item: string): number[] {
  const [, start, sign, step, times = '0'] = valuePattern.exec(item) ?? [];
  if (start === undefined) throw new Error(`not a value: ${item}`);
  const increment = step === undefined ? 0 : (sign === '-' ? -1 : 1) * parseNumber(step);
  const values = [parseNumber(start)];
  for (let i = 0; i < Number(times); i++) {
    const previous = values[i] as number;
    values.push(step === undefined ? previous : previous + increment);
  }
  return values;
}

export function parseNumber(text: string): number {
  const lower = text.toLowerCase().replaceAll('_', '');
  if (/^[+-]?inf$/.test(lower)) return lower.startsWith('-') ? -Infinity : Infinity;
  if (/^[+-]?nan$/.test(lower)) return NaN;
  const sign = lower.startsWith('-') ? -1 : 1;
  return sign * Number(lower.replace(/^[+-]/, ''));
}
