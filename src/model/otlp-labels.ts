// The two labels that the translation of OTLP adds to those of Prometheus (docs/formats/labels.md). Stored series have them, so they
// never change.
import type { Labels } from './labels.ts';
import { columnOf } from './list-facts.ts';

/** With `deltaTemporality`, each sample of the series counts what has happened since its sender's previous one. */
export const temporalityLabel = '__temporality__';
export const deltaTemporality = 'delta';

export const holdsDeltas = (labels: Labels): boolean => labels.get(temporalityLabel) === deltaTemporality;

/** Tells by its index whether a series holds deltas. Undefined if none of the list does. It reads no label sets if the list has columns. */
export function deltasIn(list: readonly { readonly labels: Labels }[]): ((index: number) => boolean) | undefined {
  const column = columnOf(list, temporalityLabel);
  const number = column?.values.find(deltaTemporality);
  if (!column || number === undefined || !column.numbers.includes(number)) return undefined;
  return (index) => column.numbers[index] === number;
}

/** The `instance` of a resource without an id. `hash`: at least 16 hexadecimal digits. */
export const derivedInstanceOf = (hash: string): string => `resource-${hash.slice(0, 16)}`;

/** Matches the whole of such a value, also in a label matcher. */
export const derivedInstancePattern = 'resource-[0-9a-f]{16}';
const derivedInstance = new RegExp(`^${derivedInstancePattern}$`);

export const isDerivedInstance = (value: string): boolean => derivedInstance.test(value);
