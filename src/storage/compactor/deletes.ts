// Makes the tombstones of deletes for MANIFEST. They have selectors; those with fingerprints are only read.
import type { RequestedDelete } from '../contracts.ts';
import type { ManifestState, Tombstone } from '../manifest/manifest-edit.ts';
import { decodeSelectors } from '../selectors.ts';
import { deleteIdOf } from '../tombstones.ts';

/**
 * Tombstones for the deletes that the store does not have yet.
 *
 * Known deletes stay as they are: if a settled one were made again, it would also hide samples that arrived since. Deletes are never
 * revoked; each is removed when its range is past retention. Throws SELECTORS_INVALID, so that nothing undecodable gets into MANIFEST.
 */
export function tombstonesOfDeletes(
  deletes: readonly RequestedDelete[],
  { tombstones, tombstoneSeq }: ManifestState,
  horizonMs: number,
): Tombstone[] {
  const known = new Set([...tombstones.values()].map(deleteIdOf));
  const added = deletes.filter(({ id, endMs }) => !known.has(id) && endMs >= horizonMs);
  for (const { selectors } of added) decodeSelectors(selectors);
  return added.map(({ id, selectors, startMs, endMs }, index) => ({
    seq: tombstoneSeq + 1 + index,
    startMs,
    endMs,
    fingerprints: new Uint8Array(0),
    rule: { id, selectors },
  }));
}
