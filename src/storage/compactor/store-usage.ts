// Lists what a store has on disk, by the time of the samples, and which deletes are in force. Everything comes from MANIFEST, so no other
// file is read.
import { defaultTenant, type Matcher, metricNameLabel, tenantLabel, withoutDefaultTenant } from '../../model/index.ts';
import type { CompactorStatus, DeleteInForce, StoreUsage, WindowUsage } from '../contracts.ts';
import { diskBytesOf, isMoved, type ManifestState, type PartEntry, type Tombstone } from '../manifest/manifest-edit.ts';
import { isPending, selectorsOf } from '../tombstones.ts';

/** Number of deletes listed, newest first, and length of the text of each. */
const deletesMax = 100;
const selectorTextMax = 1_000;

export function storeUsage({ parts, tombstones }: ManifestState): StoreUsage {
  const entries = [...parts.values()];
  const newestFirst = [...tombstones.values()].sort((a, b) => b.seq - a.seq);
  return {
    windows: usageByWindow(entries),
    deletes: newestFirst.slice(0, deletesMax).map((tombstone) => describeDelete(tombstone, entries)),
  };
}

export function partTotals(
  parts: readonly PartEntry[],
): Pick<CompactorStatus, 'partsCount' | 'partSamplesCount' | 'minMs' | 'maxMs'> {
  return {
    partsCount: parts.length,
    partSamplesCount: parts.reduce((sum, { samplesCount }) => sum + samplesCount, 0),
    minMs: parts.length > 0 ? Math.min(...parts.map(({ minTimeMs }) => minTimeMs)) : undefined,
    maxMs: parts.length > 0 ? Math.max(...parts.map(({ maxTimeMs }) => maxTimeMs)) : undefined,
  };
}

/** In order of time. */
function usageByWindow(parts: readonly PartEntry[]): WindowUsage[] {
  const windows = new Map<string, WindowUsage>();
  for (const part of parts) {
    const { startMs, endMs, minTimeMs, maxTimeMs, samplesCount } = part;
    const key = `${startMs} ${endMs}`;
    const before = windows.get(key);
    windows.set(key, {
      startMs,
      endMs,
      minTimeMs: Math.min(before?.minTimeMs ?? Infinity, minTimeMs),
      maxTimeMs: Math.max(before?.maxTimeMs ?? -Infinity, maxTimeMs),
      partsCount: (before?.partsCount ?? 0) + 1,
      sizeBytes: (before?.sizeBytes ?? 0) + diskBytesOf(part),
      bucketBytes: (before?.bucketBytes ?? 0) + (isMoved(part) ? part.sizeBytes : 0),
      samplesCount: (before?.samplesCount ?? 0) + samplesCount,
    });
  }
  return [...windows.values()].sort((a, b) => a.startMs - b.startMs || a.endMs - b.endMs);
}

function describeDelete(tombstone: Tombstone, parts: readonly PartEntry[]): DeleteInForce {
  const { startMs, endMs, fingerprints } = tombstone;
  const selectors = selectorsOf(tombstone);
  const holding = parts.filter((part) => isPending(tombstone, part));
  return {
    startMs,
    endMs,
    tenant: selectors.flat().find(({ name }) => name === tenantLabel)?.value || defaultTenant,
    selectors: selectors.map(withoutDefaultTenant).map(selectorText),
    seriesCount: fingerprints.length / 16,
    partsCount: holding.length,
    partsBytes: holding.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  };
}

/** In the usual notation: `up{job="a"}`. */
function selectorText(matchers: readonly Matcher[]): string {
  const named = matchers.find(
    ({ name, operator, value }) =>
      name === metricNameLabel && operator === '=' && /^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(value),
  );
  const others = matchers.filter((matcher) => matcher !== named);
  const text = `${named?.value ?? ''}${others.length > 0 || !named ? `{${others.join(', ')}}` : ''}`;
  return text.length > selectorTextMax ? `${text.slice(0, selectorTextMax)}…` : text;
}
