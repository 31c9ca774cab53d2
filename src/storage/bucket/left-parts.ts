// Finds the parts that lost stores have left in the bucket.
//
// Their MANIFEST is lost with them, so the bucket does not say which parts were current: the inputs of a merge stay there for half a day.
// The choice is a guess. The takeover proves it by the digests of the parts.
import { hasCode } from '../../base/index.ts';
import { getIfThere, type StoredObject } from '../../ports/index.ts';
import { changedFractionMin, sizeOf } from '../compact/plan.ts';
import { labelRangeOf, parseMeta, type PartMeta, rangesOverlap } from '../part/index.ts';
import { type BucketPort, cutsOf, objectKey, objectsOfKey, storeOf, storePrefix } from './layout.ts';
import { readRegistrations, type StoreRegistration } from './registration.ts';

export interface LeftPart {
  /** STORE/NAME. */
  readonly objects: string;
  /** As the lost store had it on its disk, before the move. */
  readonly meta: PartMeta;
  readonly sizeBytes: number;
  /** When its upload ended, by the bucket's clock. */
  readonly writtenMs: number;
}

/** The registrations that stand for these stores of a cluster. Those that are given up don't count: their objects may go at any time. */
export async function registrationsOf(
  bucket: BucketPort,
  members: readonly string[],
): Promise<Map<string, StoreRegistration>> {
  const all = await readRegistrations(bucket);
  return new Map(all.entries().filter(([, { member, isGivenUp }]) => members.includes(member) && !isGivenUp));
}

/** The complete parts that these stores have uploaded, or have taken over themselves. Throws the bucket's errors. */
export async function findLeftParts(
  bucket: BucketPort,
  registrations: ReadonlyMap<string, StoreRegistration>,
): Promise<LeftPart[]> {
  const needs = new Set(registrations.values().flatMap((registration) => registration.needs));
  const parts: LeftPart[] = [];
  for (const store of new Set([...registrations.keys(), ...needs.values().map(storeOf)])) {
    const listed = await Array.fromAsync(bucket.objects.list(storePrefix(store)));
    for (const [objects, own] of Map.groupBy(listed, ({ key }) => objectsOfKey(key))) {
      const part = (registrations.has(store) || needs.has(objects)) && (await describe(bucket, objects, own));
      if (part) parts.push(part);
    }
  }
  return parts;
}

/** Undefined if an object is missing, or meta.json can't be read. */
async function describe(
  bucket: BucketPort,
  objects: string,
  listed: readonly StoredObject[],
): Promise<LeftPart | undefined> {
  const byKey = new Map(listed.map((object) => [object.key, object]));
  const description = byKey.get(objectKey(objects, 'meta.json', 0));
  const bytes = description && (await getIfThere(bucket.objects, description.key));
  if (!bytes) return undefined;
  const isWhole = (file: string, fileBytes: number): boolean =>
    cutsOf(fileBytes).every((cut) => byKey.get(objectKey(objects, file, cut.offset))?.sizeBytes === cut.sizeBytes);
  try {
    const meta = parseMeta(description.key, bytes);
    if (!isWhole('pages', meta.pagesBytes) || !isWhole('index', meta.indexBytes)) return undefined;
    return { objects, meta, sizeBytes: meta.pagesBytes + meta.indexBytes, writtenMs: description.writtenMs };
  } catch (error) {
    if (hasCode(error, 'PART_CORRUPT', 'PART_VERSION')) return undefined;
    throw error;
  }
}

/**
 * Those parts of one window that were probably current. A store merges a large part with others that add a tenth to it, before these move.
 * So if newer parts add that much, they were made from it. Small parts can lie beside others for years, and an outdated one does no harm.
 */
export function currentParts(parts: readonly LeftPart[]): LeftPart[] {
  const largestBytes = Math.max(...parts.map(({ sizeBytes }) => sizeBytes));
  const current: LeftPart[] = [];
  for (const part of parts.toSorted((a, b) => b.writtenMs - a.writtenMs)) {
    const newerBytes = sizeOf(current.filter(({ meta }) => mayShareSamples(meta, part.meta)));
    const isSmall = part.sizeBytes < changedFractionMin * largestBytes;
    if (isSmall || newerBytes < changedFractionMin * part.sizeBytes) current.push(part);
  }
  return current;
}

const mayShareSamples = (a: PartMeta, b: PartMeta): boolean =>
  a.minTimeMs <= b.maxTimeMs && b.minTimeMs <= a.maxTimeMs && rangesOverlap(labelRangeOf(a), labelRangeOf(b));
