// Reads the document `limits`, or the section `timbala.limits` of a configuration file. One mistake refuses the whole.
import * as z from 'zod';
import { dayMs, errorMessage } from '../base/index.ts';
import { ConfigFile, list, mapOf, printYaml, section } from '../documents/yaml/index.ts';
import { isTenantName, type PlainSelector, tenantLabel, tenantNameExpected, valueKindLabel } from '../model/index.ts';
import { parseDuration } from '../promql/numbers/index.ts';
import { parseSelector } from '../promql/parse/index.ts';
import type { Limits, TenantLimits } from './limits.ts';

/** Each new series is matched against all selectors of its tenant. */
const selectorsCountMax = 100;

/** A text that `parse` reads. What it throws becomes the mistake. */
const parsedBy = <Value>(expected: string, parse: (text: string) => Value): z.ZodType<Value> =>
  z.string(expected).transform((text, context) => {
    try {
      return parse(text);
    } catch (error) {
      context.addIssue(`${errorMessage(error)}; ${expected}`);
      return z.NEVER;
    }
  });

// Other stores take 0 for "no limit". Here it could be read either way, so it is a mistake.
const countExpected = 'expected a whole number above 0, or none';
const count = z
  .string(countExpected)
  .regex(/^(?:[1-9]\d{0,14}|none)$/, countExpected)
  .transform((text) => (text === 'none' ? Infinity : Number(text)));

export const selectorShape = parsedBy(
  `expected a selector in quotes, such as '{env="test"}'`,
  (text): PlainSelector => {
    const matchers = parseSelector(text);
    const reserved = matchers.find(({ name }) => name === tenantLabel || name === valueKindLabel);
    if (reserved) throw new Error(`the label ${reserved.name} is reserved`);
    if (matchers.length === 0) throw new Error('it has no matcher');
    return matchers.map(({ name, operator, value }) => [name, operator, value]);
  },
);

const keep = parsedBy('expected a time such as 30d or 1y', parseDuration).refine(
  (keepMs) => keepMs >= dayMs,
  'expected at least 1d; m means minutes',
);

const few = <Item>(item: z.ZodType<Item>): z.ZodType<Item[]> =>
  list(item).refine(({ length }) => length <= selectorsCountMax, `expected at most ${selectorsCountMax} entries`);

export const limitKeys = {
  series: count.optional(),
  series_per_metric: count.optional(),
  metrics: mapOf(z.string().min(1, 'the name of a metric is empty'), count),
  drop: few(selectorShape),
  retention: few(section({ match: selectorShape.optional(), keep })),
};

function tenantLimitsOf(given: z.output<z.ZodObject<typeof limitKeys>>): TenantLimits {
  const { series, series_per_metric: seriesPerMetric, metrics, drop } = given;
  const retention = given.retention.map(({ match = [], keep: keepMs }) => ({ match, keepMs }));
  return { series, seriesPerMetric, metrics, drop, retention };
}

const tenants = mapOf(
  z.string().refine(isTenantName, tenantNameExpected),
  section(limitKeys).transform(tenantLimitsOf),
);
export const limitsSection = section({ ...limitKeys, tenants }).transform((given): Limits => ({
  ...tenantLimitsOf(given),
  tenants: given.tenants,
}));

function limitsIn(file: ConfigFile, at: readonly string[]): Limits {
  const parsed = file.parse(limitsSection, at);
  // Elsewhere null means "not set". Here a template that lacks its value would make all series expire.
  const sections = [
    [at, parsed] as const,
    ...[...parsed.tenants].map(([name, own]) => [[...at, 'tenants', name], own] as const),
  ];
  const matches = sections.flatMap(([names, { retention }]) =>
    retention.map((_, index) => [...names, 'retention', `${index}`, 'match']),
  );
  const unset = matches.find((names) => file.valueAt(names) === null);
  if (unset) throw file.mistake(unset, 'has no value; fill it in, or remove it if you mean all series');
  return parsed;
}

/** An empty text sets no limit. `place`: what errors call it. Throws LIMITS_INVALID, which names the line. */
export function parseLimits(yaml: string, place: string): Limits {
  return limitsIn(new ConfigFile(yaml, place, 'LIMITS_INVALID'), []);
}

/** The same text as it is written, for a client that adds to it. Throws LIMITS_INVALID. */
export function limitsContent(yaml: string, place: string): unknown {
  return new ConfigFile(yaml, place, 'LIMITS_INVALID').valueAt([]) ?? {};
}

/** The document for a section of a configuration file. Empty if it sets nothing. Throws the errors of the file. */
export function limitsAt(file: ConfigFile, at: readonly string[]): string {
  limitsIn(file, at);
  const given = file.valueAt(at) ?? {};
  return Object.keys(given).length === 0 ? '' : printYaml(given);
}
