// Keeps one type, help and unit for each metric family of each tenant, from clients and from other members (docs/formats/metadata.md).
// Stores that have merged each other's entries are equal, in whatever order they did so. Number and size of the entries are limited: beyond
// that, those that were sent longest ago are removed.
//
// Clients repeat their metadata every minute. That changes an entry only once an hour, even if two of them disagree, so that the file and
// the other members have little to do.
import { crc32 } from 'node:zlib';
import { ByteWriter, hourMs, mib } from '../../base/index.ts';
import { compareUtf8, defaultTenant, defaultTenants, hasTenant, type Tenants } from '../../model/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';
import type { MetadataPage } from '../contracts.ts';
import {
  decodeEntries,
  encodeEntries,
  keyOf,
  type MetadataEntry,
  metricOfKey,
  tenantDelimiter,
  tenantOfKey,
  writeEntry,
} from './metadata-entries.ts';

/** Longer texts are cut; a help text is a sentence or two. */
const textLengthMax = 4096;
/** Strings take at most two bytes a character. An entry takes some memory besides its texts. */
const bytesPerCharacter = 2;
const bytesPerEntry = 128;
/** Members compare digests of groups of metrics. Part of the format. */
const groupsCount = 64;
/** An answer to another member ends with the group that exceeds this size. */
const answerBytesMax = mib;
/** No client sends these texts any more: it would have renewed their time by now. */
const abandonedAfterMs = 2 * hourMs;
/** If a metric has more different texts than this, further ones count as repeated. */
const heardCountMax = 8;

export interface MetadataLimits {
  readonly metadataEntriesMax: number;
  readonly metadataBytesMax: number;
}

/** The entries that another member may lack. */
export interface MetadataDifference {
  readonly entries: Uint8Array;
  /** Where to go on. Undefined: these are all. */
  readonly nextGroup: number | undefined;
}

interface Kept extends MetadataEntry {
  readonly group: number;
  readonly checksum: number;
  /** Hashes of the texts that this node's clients have sent for the metric since the start. */
  heard: readonly number[];
}

export class MetadataStore {
  /** Called for each change. `isOfTexts` is false if only a time was renewed. */
  onChange: (isOfTexts: boolean) => void = () => undefined;
  readonly #limits: MetadataLimits;
  readonly #byMetric = new Map<string, Kept>();
  /** For each group, the sum of its entries' checksums. */
  readonly #digests = new Uint32Array(groupsCount);
  readonly #scratch = new ByteWriter();
  #bytes = 0;
  #isIncomplete = false;

  constructor(limits: MetadataLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds the metadata of a write request. */
  add(sent: readonly MetricMetadata[], nowMs: number, tenant = defaultTenant): void {
    for (const { metric: name, type, help, unit } of sent) {
      // No series has such a long name. The other could pass for that of another tenant.
      if (name.length > textLengthMax || name.startsWith(tenantDelimiter)) continue;
      const metric = keyOf(tenant, name);
      this.#addOne({ metric, type, help: shortened(help), unit: shortened(unit), sentMs: Math.floor(nowMs) });
    }
    this.#trim();
  }

  #addOne(sent: MetadataEntry): void {
    const kept = this.#byMetric.get(sent.metric);
    const hash = crc32(textsOf(sent));
    if (!kept) return this.#put(sent, [hash]);
    // A sender that knows nothing about the metric must not erase what another one has told.
    if (isBlank(sent) && !isBlank(kept)) return;
    const isNew = !kept.heard.includes(hash) && kept.heard.length < heardCountMax;
    if (isNew) kept.heard = [...kept.heard, hash];
    if (textsOf(sent) === textsOf(kept)) {
      // By the hours of the clock, so that all entries are renewed at about the same time.
      if (Math.floor(sent.sentMs / hourMs) > Math.floor(kept.sentMs / hourMs)) this.#put(sent, kept.heard);
      return;
    }
    // The time of the kept entry may come from a clock that is ahead.
    const replacing = { ...sent, sentMs: Math.max(sent.sentMs, kept.sentMs + 1) };
    if (isNew) this.#put(replacing, kept.heard);
    else if (sent.sentMs - kept.sentMs > abandonedAfterMs) this.#put(replacing, [hash]);
  }

  /** Adds the entries of the file or of another member. Throws METADATA_VERSION and DECODE_…, and then changes nothing. */
  merge(encoded: Uint8Array): void {
    const { entries, isIncomplete } = decodeEntries(encoded);
    for (const entry of entries) {
      const kept = this.#byMetric.get(entry.metric);
      const order = kept ? entry.sentMs - kept.sentMs || compareUtf8(textsOf(entry), textsOf(kept)) : 1;
      if (order > 0) this.#put(entry, kept?.heard ?? []);
    }
    if (isIncomplete) this.#noteIncomplete();
    this.#trim();
  }

  #put(entry: MetadataEntry, heard: readonly number[]): void {
    const { metric, type, help, unit, sentMs } = entry;
    const earlier = this.#byMetric.get(metric);
    if (earlier) this.#delete(earlier);
    this.#scratch.clear();
    writeEntry(this.#scratch, entry);
    const group = crc32(metric) % groupsCount;
    const checksum = crc32(this.#scratch.view());
    this.#byMetric.set(metric, { metric, type, help, unit, sentMs, group, checksum, heard });
    this.#digests[group] = (this.#digests[group] as number) + checksum;
    this.#bytes += bytesOf(entry);
    this.onChange(!earlier || textsOf(earlier) !== textsOf(entry));
  }

  #delete(kept: Kept): void {
    this.#byMetric.delete(kept.metric);
    this.#digests[kept.group] = (this.#digests[kept.group] as number) - kept.checksum;
    this.#bytes -= bytesOf(kept);
  }

  get #isWithinLimits(): boolean {
    return this.#byMetric.size <= this.#limits.metadataEntriesMax && this.#bytes <= this.#limits.metadataBytesMax;
  }

  #trim(): void {
    if (this.#isWithinLimits) return;
    // Quick, because the order of insertion is nearly this one.
    const oldestFirst = [...this.#byMetric.values()].sort((a, b) => a.sentMs - b.sentMs || byName(a, b));
    for (let i = 0; !this.#isWithinLimits; i++) this.#delete(oldestFirst[i] as Kept);
    this.#noteIncomplete();
  }

  #noteIncomplete(): void {
    if (this.#isIncomplete) return;
    this.#isIncomplete = true;
    this.onChange(true);
  }

  /** All entries, for `merge`. */
  encode(): Uint8Array {
    return encodeEntries({ entries: [...this.#byMetric.values()], isIncomplete: this.#isIncomplete });
  }

  digests(): number[] {
    return [...this.#digests];
  }

  /** The entries of the groups from `firstGroup` on in which another member has other digests. */
  difference(digests: readonly number[], firstGroup: number): MetadataDifference {
    const entries: Kept[] = [];
    let byGroup: Map<number, Kept[]> | undefined;
    let group = firstGroup;
    for (let bytes = 0; group < groupsCount && bytes < answerBytesMax; group++) {
      if (digests[group] === this.#digests[group]) continue;
      byGroup ??= Map.groupBy(this.#byMetric.values(), (kept) => kept.group);
      for (const kept of byGroup.get(group) ?? []) {
        entries.push(kept);
        bytes += bytesOf(kept);
      }
    }
    const nextGroup = group < groupsCount ? group : undefined;
    return { entries: encodeEntries({ entries, isIncomplete: this.#isIncomplete }), nextGroup };
  }

  /** The known entries of these metrics. If several tenants have one, that of any of them. */
  of(metrics: readonly string[], tenants: Tenants = defaultTenants): MetricMetadata[] {
    if (tenants === 'all') {
      const wanted = new Set(metrics);
      return this.page(undefined, tenants).entries.filter(({ metric }) => wanted.has(metric));
    }
    // With `default`, such a name would be the key of another tenant's entry.
    const names = metrics.filter((name) => !name.startsWith(tenantDelimiter));
    const found = tenants.flatMap((tenant) => names.flatMap((name) => this.#byMetric.get(keyOf(tenant, name)) ?? []));
    return oneForEachMetric(found.map(shown));
  }

  /** The entry of one metric, or all entries by name. */
  page(metric?: string, tenants: Tenants = defaultTenants): MetadataPage {
    const all = (): MetricMetadata[] =>
      [...this.#byMetric.values()].filter((kept) => hasTenant(tenants, tenantOfKey(kept.metric))).map(shown);
    const entries = metric === undefined ? oneForEachMetric(all()).sort(byName) : this.of([metric], tenants);
    return { entries, isIncomplete: this.#isIncomplete && (metric === undefined || entries.length === 0) };
  }
}

const shown = ({ metric, type, help, unit }: MetricMetadata): MetricMetadata => ({
  metric: metricOfKey(metric),
  type,
  help,
  unit,
});
const oneForEachMetric = (entries: readonly MetricMetadata[]): MetricMetadata[] => [
  ...new Map(entries.map((entry) => [entry.metric, entry])).values(),
];
const byName = (a: MetricMetadata, b: MetricMetadata): number => compareUtf8(a.metric, b.metric);
const textsOf = ({ type, help, unit }: MetricMetadata): string => `${type}\0${help}\0${unit}`;
const isBlank = ({ type, help, unit }: MetricMetadata): boolean => type === 'unknown' && help === '' && unit === '';

function bytesOf({ metric, help, unit }: MetricMetadata): number {
  return bytesPerEntry + bytesPerCharacter * (metric.length + help.length + unit.length);
}

function shortened(text: string): string {
  if (text.length <= textLengthMax) return text;
  // A substring keeps the whole string in memory. Encoding and decoding makes a real copy.
  return new TextDecoder().decode(new TextEncoder().encode(`${text.slice(0, textLengthMax - 1)}…`));
}
