// Finds the moved parts whose objects the bucket does not have, by a listing. It reads no values, so it misses objects that have the
// right size and wrong bytes.
import { errorMessage, hasCode, reportIfBug } from '../../base/index.ts';
import { getIfThere } from '../../ports/index.ts';
import { type BucketPort, cutsOf, objectKey, partPrefix, storeOf, storePrefix, unavailable } from './layout.ts';

export interface MovedObjects {
  /** STORE/NAME. */
  readonly objects: string;
  readonly pagesBytes: number;
}

/** Says for each part that lacks an object of `pages`, or its end, which one. All failures of the bucket are BUCKET_UNAVAILABLE. */
export async function findLostObjects<Moved extends MovedObjects>(
  bucket: BucketPort,
  parts: readonly Moved[],
): Promise<Map<Moved, string>> {
  const lost = new Map<Moved, string>();
  try {
    for (const [store, own] of Map.groupBy(parts, ({ objects }) => storeOf(objects))) {
      const prefix = own.length === 1 ? partPrefix((own[0] as Moved).objects) : storePrefix(store);
      const listed = await Array.fromAsync(bucket.objects.list(prefix));
      const sizes = new Map(listed.map(({ key, sizeBytes }) => [key, sizeBytes]));
      for (const part of own) {
        const reason = await firstLoss(bucket, part, sizes);
        if (reason !== undefined) lost.set(part, reason);
      }
    }
  } catch (error) {
    reportIfBug(error);
    throw hasCode(error, 'BUCKET_UNAVAILABLE') ? error : unavailable(errorMessage(error));
  }
  return lost;
}

async function firstLoss(
  bucket: BucketPort,
  { objects, pagesBytes }: MovedObjects,
  sizes: ReadonlyMap<string, number>,
): Promise<string | undefined> {
  for (const { offset, sizeBytes } of cutsOf(pagesBytes)) {
    const key = objectKey(objects, 'pages', offset);
    const listedBytes = sizes.get(key);
    if (listedBytes === sizeBytes) continue;
    if (listedBytes !== undefined) return `${key} has ${listedBytes} bytes instead of ${sizeBytes}`;
    // Some servers list a new object only after a while.
    if (!(await getIfThere(bucket.objects, key, { offset: 0, sizeBytes: 1 }))) return `the bucket does not have ${key}`;
  }
  return undefined;
}
