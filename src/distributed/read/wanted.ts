// The request of a cluster read, encoded for the protocols: one byte for the kind, then JSON. Kind 2 is a fragment of
// an aggregation, which PromQL encodes (docs/formats/fragments.md). Kind 5 is in compressed-frames.ts.
// Others are reserved for later versions.
import { LRUCache } from 'lru-cache';
import { ByteReader, ByteWriter, kib, TimbalaError } from '../../base/index.ts';
import { type Matcher, regexSizeIn, rollupFields, type RollupWindows } from '../../model/index.ts';
import type { TimeRange } from '../../promql/index.ts';
import { type ReadRequest, selectorsFromPlain, selectorsToPlain } from '../../storage/index.ts';

/**
 * Requests the series, label names or label values that may have a sample in a closed range. Each series must match all
 * matchers of at least one selector.
 */
export interface WantedLabels {
  readonly of: 'series' | 'names' | 'values';
  /** Name of the label for a request of values, otherwise empty. */
  readonly name: string;
  /** Empty: every series. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly startMs: number;
  readonly endMs: number;
  /** Only the first `limit` results are needed. */
  readonly limit: number | undefined;
}

export interface WantedSamples extends ReadRequest {
  /** Given if rollups that serve these windows may take the place of samples, except in the ranges `needed`. */
  readonly spare?: { readonly windows: RollupWindows; readonly needed: readonly TimeRange[] } | undefined;
  /** The asking node has warned already, so what can't be read may be left out. */
  readonly mayLack?: boolean;
}

/** Requests digests of the matching samples in the segments of the read (slice-digests.ts). */
export interface WantedDigests {
  /** A series counts once if it matches any of these. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly sliceMs: number;
}

export type Wanted =
  | {
      readonly kind: 'samples';
      readonly requests: readonly WantedSamples[];
      /**
       * For each request, the series that the asking node has already (known-series.ts). The answer leaves out equal
       * ones.
       */
      readonly known?: readonly Uint8Array[];
    }
  | { readonly kind: 'labels'; readonly request: WantedLabels }
  | { readonly kind: 'digests'; readonly request: WantedDigests }
  /** `encoded` contains the whole encoded request. */
  | { readonly kind: 'fragment'; readonly encoded: Uint8Array };

/**
 * By their first byte. `known`: samples with known series. It has the length of the JSON, the JSON, then the length and the bytes
 * of the known series of each request.
 */
const kinds = ['samples', 'labels', 'fragment', 'known', 'digests'] as const;
const facets: readonly string[] = ['series', 'names', 'values'] satisfies WantedLabels['of'][];

export function encodeWanted(wanted: Exclude<Wanted, { kind: 'fragment' }>): Uint8Array<ArrayBuffer> {
  const json = new TextEncoder().encode(JSON.stringify(plainOf(wanted)));
  const known = wanted.kind === 'samples' ? wanted.known : undefined;
  const writer = new ByteWriter(1 + json.length + (known?.reduce((sum, { length }) => sum + 8 + length, 8) ?? 0));
  writer.u8(kinds.indexOf(known ? 'known' : wanted.kind));
  if (known) writer.u32(json.length);
  writer.bytes(json);
  for (const entries of known ?? []) {
    writer.u32(entries.length);
    writer.bytes(entries);
  }
  return writer.copy();
}

function plainOf(wanted: Exclude<Wanted, { kind: 'fragment' }>): unknown {
  if (wanted.kind === 'samples') return wanted.requests.map(samplesToPlain);
  if (wanted.kind === 'digests') return [selectorsToPlain(wanted.request.selectors), wanted.request.sliceMs];
  return { ...wanted.request, selectors: selectorsToPlain(wanted.request.selectors) };
}

/** Throws WANTED_INVALID. */
export function decodeWanted(bytes: Uint8Array): Wanted {
  const kind = kinds[bytes[0] ?? kinds.length];
  if (kind === undefined)
    throw new TimbalaError('WANTED_INVALID', `this version does not support reads of kind ${bytes[0]}`);
  if (kind === 'known') return decodeKnown(bytes);
  if (kind === 'fragment') return { kind, encoded: bytes };
  return readable(() => {
    const plain = parse(bytes.subarray(1));
    if (kind === 'digests') return { kind, request: digestsFrom(plain) };
    return kind === 'samples'
      ? { kind, requests: listFrom(plain).map(samplesFrom) }
      : { kind, request: labelsFrom(plain as Readonly<Record<string, unknown>>) };
  });
}

function decodeKnown(bytes: Uint8Array): Wanted {
  return readable(() => {
    const reader = new ByteReader(bytes, 1);
    const requests = listFrom(parse(reader.bytes(reader.u32()))).map(samplesFrom);
    return { kind: 'samples', requests, known: requests.map(() => reader.bytes(reader.u32())) };
  });
}

function parse(json: Uint8Array): unknown {
  return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(json));
}

function readable<Result>(read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    throw new TimbalaError('WANTED_INVALID', 'the read request can not be decoded', { cause });
  }
}

function samplesToPlain({ matchers, startMs, endMs, spare, mayLack }: WantedSamples): unknown[] {
  const plain = [selectorsToPlain([matchers]), startMs, endMs];
  if (mayLack) return [...plain, spare ? spareToPlain(spare) : [], true];
  return spare ? [...plain, spareToPlain(spare)] : plain;
}

function spareToPlain(spare: NonNullable<WantedSamples['spare']>): unknown[] {
  const { field, firstEndMs, lastEndMs, stepMs, rangeMs } = spare.windows;
  const needed = spare.needed.map((range) => [range.startMs, range.endMs]);
  return [field, firstEndMs, lastEndMs, stepMs, rangeMs, needed];
}

/** By their JSON. Rules send the same selectors again and again, and to compile their expressions costs more than to find no series. */
const knownMatchers = new LRUCache<string, readonly Matcher[]>({
  maxSize: 256 * kib,
  sizeCalculation: (matchers, json) => json.length + regexSizeIn([matchers]),
  memoMethod: (json) => selectorsFromPlain(JSON.parse(json))[0] ?? [],
});

const matchersFrom = (selectors: unknown): readonly Matcher[] => knownMatchers.memo(JSON.stringify(selectors));

function samplesFrom(plain: unknown): WantedSamples {
  const [selectors, startMs, endMs, spare, mayLack] = listFrom(plain);
  const matchers = matchersFrom(selectors);
  const request = { matchers, ...rangeFrom([startMs, endMs]), ...(mayLack === true && { mayLack }) };
  return spare === undefined ? request : { ...request, spare: spareFrom(spare) };
}

/** A field of a later version is no error, because samples serve every query. */
function spareFrom(plain: unknown): WantedSamples['spare'] {
  const [name, firstEndMs, lastEndMs, stepMs, rangeMs, needed] = listFrom(plain);
  const field = rollupFields.find((each) => each === name);
  if (!field) return undefined;
  const ends = { firstEndMs: numberFrom(firstEndMs), lastEndMs: numberFrom(lastEndMs), stepMs: numberFrom(stepMs) };
  return { windows: { field, ...ends, rangeMs: numberFrom(rangeMs) }, needed: listFrom(needed).map(rangeFrom) };
}

function digestsFrom(plain: unknown): WantedDigests {
  const [selectors, sliceMs] = listFrom(plain);
  if (numberFrom(sliceMs) < 1) throw new RangeError('a slice has at least 1 ms');
  return { selectors: listFrom(selectors).map((each) => matchersFrom([each])), sliceMs: numberFrom(sliceMs) };
}

function rangeFrom(plain: unknown): TimeRange {
  const [startMs, endMs] = listFrom(plain);
  return { startMs: numberFrom(startMs), endMs: numberFrom(endMs) };
}

function labelsFrom(plain: Readonly<Record<string, unknown>>): WantedLabels {
  const { of, name, limit } = plain;
  if (!facets.includes(String(of)) || typeof name !== 'string') throw new TypeError('neither series, names nor values');
  return {
    of: of as WantedLabels['of'],
    name,
    selectors: selectorsFromPlain(plain['selectors']),
    startMs: numberFrom(plain['startMs']),
    endMs: numberFrom(plain['endMs']),
    limit: limit === undefined ? undefined : numberFrom(limit),
  };
}

function listFrom(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new TypeError('a list is expected');
  return value;
}

function numberFrom(value: unknown): number {
  if (typeof value !== 'number') throw new TypeError('a number is expected');
  return value;
}
