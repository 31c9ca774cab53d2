// Builds OTLP requests for tests, and formats their translations. Test-only.
import assert from 'node:assert/strict';
import { mib } from '../../base/index.ts';
import { unwrapSnappy } from '../snappy.ts';
import { FieldReader } from '../field-reader.ts';
import { protobufOfJson } from './json.ts';
import { LabelCache } from './label-cache.ts';
import type { OtlpSettings } from './settings.ts';
import { type OtlpTranslation, translateOtlp } from './translate.ts';

/** A metric, a data point or an attribute in OTLP's JSON. */
export type Json = Readonly<Record<string, unknown>>;

export const attributesOf = (values: Readonly<Record<string, string>>): Json[] =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }));

/** A request with one resource, as JSON in bytes. */
export function otlpJson(
  resource: Readonly<Record<string, string>>,
  metrics: readonly Json[],
): Uint8Array<ArrayBuffer> {
  const attributes = attributesOf(resource);
  return new TextEncoder().encode(
    JSON.stringify({ resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }] }),
  );
}

export const atMs = (timeMs: number): Json => ({ timeUnixNano: `${timeMs}000000` });

export const translated = (json: Uint8Array, bytesMax = 32 * mib, settings?: OtlpSettings): OtlpTranslation =>
  translateOtlp(protobufOfJson(json), bytesMax, new LabelCache(mib, settings));

/** Samples as `name{label="value"} 1 @1000`, and exemplars as `name{label="value"} # {name,value} 1 @1000`, in the order of the request. */
export function samplesIn({ bodies }: Pick<OtlpTranslation, 'bodies'>): string[] {
  const samples: string[] = [];
  for (const body of bodies) {
    const symbols: string[] = [];
    const request = FieldReader.of(unwrapSnappy(body, 32 * mib));
    while (request.next()) {
      if (request.field === 4) symbols.push(request.text());
      else samples.push(...samplesOf(request.message(), symbols));
    }
  }
  return samples;
}

function samplesOf(series: FieldReader, symbols: readonly string[]): string[] {
  const references: number[] = [];
  const samples: string[] = [];
  while (series.next()) {
    if (series.field === 1) series.varints(references);
    else if (series.field === 2) samples.push(sampleOf(series.bytes()));
    else if (series.field === 4) samples.push(exemplarOf(series.message(), symbols));
    else series.skip();
  }
  const texts = references.map((reference) => symbols[reference] ?? '');
  const labels = texts.flatMap((name, i) => (i % 2 === 0 ? [[name, texts[i + 1]] as const] : []));
  assert.equal(new Set(labels.map(([name]) => name)).size, labels.length, 'no label is there twice');
  const name = labels.find(([label]) => label === '__name__')?.[1];
  const others = labels.filter(([label]) => label !== '__name__');
  const pairs = others.map(([label, value]) => `${label}=${JSON.stringify(value)}`).sort();
  return samples.map((sample) => `${name}{${pairs.join(',')}} ${sample}`);
}

function exemplarOf(exemplar: FieldReader, symbols: readonly string[]): string {
  const references: number[] = [];
  let [value, timeMs] = [0, 0];
  while (exemplar.next()) {
    if (exemplar.field === 1) exemplar.varints(references);
    else if (exemplar.field === 2) value = exemplar.double();
    else timeMs = exemplar.unsigned();
  }
  return `# {${references.map((reference) => symbols[reference]).join()}} ${value} @${timeMs}`;
}

/** The value field with a stale marker. It is compared as bytes, because a number may lose the bits. */
const staleField = '09020000000000f07f';

function sampleOf(message: Uint8Array): string {
  let value = 0;
  let timeMs: number | bigint = 0;
  let start = '';
  const sample = FieldReader.of(message);
  while (sample.next()) {
    if (sample.field === 1) value = sample.double();
    else if (sample.field === 2) timeMs = sample.integer();
    else start = ` since ${sample.integer()}`;
  }
  return `${Buffer.from(message).toString('hex').startsWith(staleField) ? 'stale' : value} @${timeMs}${start}`;
}
