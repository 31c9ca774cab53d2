// Keeps a node from joining with a zone that would give it far more data than the others have. Each zone gets a copy of a series before any
// gets a second one, so the only member of a zone stores up to everything. Its zone cannot be changed afterwards.
import { TimbalaError } from '../base/index.ts';
import type { Member } from './cluster-state/index.ts';
import { type Place, placedOf } from './topology.ts';

/** Of the new member's share to the mean of the others. The first member of a second zone beside three others has 1.5. */
const shareRatioMax = 1.3;

/** Such as `3 without a zone, 1 in "b"`. */
export function zoneSizesText(members: readonly { readonly zone: string }[]): string {
  return Array.from(
    Map.groupBy(members, ({ zone }) => zone),
    ([zone, { length }]) => `${length} ${zone === '' ? 'without a zone' : `in ${JSON.stringify(zone)}`}`,
  ).join(', ');
}

/** `others`: the members that stay. Throws CLUSTER_ZONE_UNEVEN. */
export function refuseUnevenZone(
  entry: Member,
  others: readonly Member[],
  { place, partitionsCount }: { readonly place: Place; readonly partitionsCount: number },
): void {
  if (others.every(({ zone }) => zone === entry.zone)) return;
  const placement = place(placedOf([...others, entry]), undefined);
  let ownCount = 0;
  let othersCount = 0;
  for (let partition = 0; partition < partitionsCount; partition++) {
    for (const { name } of placement.owners(partition)) {
      if (name === entry.name) ownCount++;
      else othersCount++;
    }
  }
  const meanCount = othersCount / others.length;
  if (ownCount <= shareRatioMax * meanCount) return;
  const percent = (count: number): string => `${Math.round((100 * count) / partitionsCount)} %`;
  throw new TimbalaError('CLUSTER_ZONE_UNEVEN', {
    what:
      `${entry.zone === '' ? 'without a zone' : `in the zone ${JSON.stringify(entry.zone)}`}, this node would store ` +
      `${percent(ownCount)} of all series, and the other members ${percent(meanCount)} on average (${zoneSizesText(others)})`,
    consequence: 'it has not joined',
    remedy:
      'give it the same --zone as some of the members, or none if they have none. If its disk is large enough, or further nodes of its ' +
      'zone will follow, add --uneven-zone=on',
  });
}
