// JSON for lists and for calls. JSON has no infinity, no integers of 128 bits, and no matchers.
import { Matcher } from '../model/index.ts';
import { selectorsFromPlain } from '../storage/index.ts';

export function toJson(whole: unknown): string {
  return JSON.stringify(whole, (_key, value: unknown) => {
    if (value instanceof Matcher) return [value.name, value.operator, value.value];
    if (typeof value === 'bigint') return value.toString(16).padStart(32, '0');
    return typeof value === 'number' && !Number.isFinite(value) ? Math.sign(value) * Number.MAX_VALUE : value;
  });
}

export function fromJson(text: string): unknown {
  return JSON.parse(text, (key, value: unknown) => {
    if (key === 'sum') return BigInt(`0x${String(value)}`);
    if (key === 'selectors') return selectorsFromPlain(value);
    return typeof value === 'number' && Math.abs(value) === Number.MAX_VALUE ? value * Infinity : value;
  });
}
