// Decides from when on a delete must not hide what clients write, by what the members of a simulated cluster have on disk.
import type { ClusterState } from '../../src/cluster/index.ts';
import type { DeleteSeen } from './checker.ts';

/** The cluster state of a member on its disk, and the one that it uses, which follows some time later. */
export type MemberStates = readonly ClusterState[];

/** Sets `knownMs` of the deletes for which that time has come. `lostCount`: the stores that were lost so far. */
export function noteKnownDeletes(
  deletes: readonly DeleteSeen[],
  members: readonly MemberStates[],
  lostCount: number,
  nowMs: number,
): void {
  const has = (clusterState: ClusterState, { id }: DeleteSeen): boolean =>
    clusterState.deletes.some((each) => each.id === id);
  // A write needs two stores, if there are two. So if all machines but one know of a delete, one of those stores does.
  for (const seen of deletes.filter(isOpen)) {
    const unaware = members.filter((states) => !states.every((each) => each.settlesDeletes && has(each, seen)));
    if (unaware.length < Math.min(2, members.length)) seen.knownMs = nowMs;
  }
  // A later delete decides the fate of all earlier ones.
  for (const seen of deletes.filter(isOpen)) {
    if (!deletes.some((later) => later.sentMs > seen.sentMs && hasMissedOneAtMost(later) && !isOpen(later))) continue;
    // The exception is a delete that has reached a second node, if both may have been away at once.
    const others = deletes.filter((other) => other !== seen && other.endMs > seen.sentMs);
    const wereTwoAway = lostCount > seen.lostCount || !others.every(hasMissedOneAtMost);
    if (!wereTwoAway || !members.flat().some((each) => has(each, seen))) seen.knownMs = nowMs;
  }
}

export const isOpen = ({ knownMs }: DeleteSeen): boolean => knownMs === Number.POSITIVE_INFINITY;

const hasMissedOneAtMost = ({ missedCount }: DeleteSeen): boolean => missedCount <= 1;
