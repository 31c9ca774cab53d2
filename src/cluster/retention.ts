// How a node's `--retention` becomes that of the cluster. The last member that starts with another value changes it.
//
// A node that joins a running cluster does not shorten it: new machines come from templates, and nobody has decided that the
// cluster should lose its history. The node remembers the value in its entry, so that it does not apply it at its next start
// either. Nodes that found a cluster together do not count as joining.
import { errorMessage, reportIfBug, retentionText } from '../base/index.ts';
import { type ClusterState, entryFields, type Member } from './cluster-state/index.ts';
import type { NodeState } from './node-state.ts';

export interface RetentionWish {
  readonly durationMs: number;
  /** False if it is only the default, which applies if the cluster has no retention yet. */
  readonly isGiven: boolean;
}

/** The entry of a node that joins this running cluster. */
export function withIgnoredRetention(entry: Member, { retentionMs }: ClusterState, wish?: RetentionWish): Member {
  const isShorter = wish?.isGiven === true && wish.durationMs < retentionMs;
  return isShorter ? { ...entry, ...entryFields.ignoredRetentionMs.set(entry, wish.durationMs) } : entry;
}

/** Called at the start, before any write: a sample that is accepted under one retention must not be too old for the next. */
export async function applyRetention(state: NodeState, { durationMs, isGiven }: RetentionWish): Promise<void> {
  const { ignoredRetentionMs } = entryFields;
  try {
    await state.changeAsMember((clusterState, self) => {
      const { retentionMs } = clusterState;
      const ignoredMs = ignoredRetentionMs.of(self);
      if (isGiven && durationMs === ignoredMs && durationMs < retentionMs) {
        state.log.warn('cluster-retention-ignored', { retentionMs, ignoredMs, reason: ignoredText(self, retentionMs) });
        return clusterState;
      }
      const own = ignoredMs > 0 ? clusterState.withOwn(self.name, ignoredRetentionMs.set(self, 0)) : clusterState;
      const isKept = retentionMs === durationMs || (retentionMs > 0 && !isGiven);
      return isKept ? own : own.withRetention(durationMs, self.name);
    });
  } catch (error) {
    reportIfBug(error);
    state.log.error('cluster-retention-not-set', { reason: errorMessage(error), remedy: 'start the node again' });
  }
}

/** For the status: the members whose `--retention` is ignored. */
export function retentionNotes({ members, retentionMs }: ClusterState): string[] {
  return members.flatMap((member) => {
    const ignoredMs = entryFields.ignoredRetentionMs.of(member);
    return ignoredMs > 0 && ignoredMs < retentionMs ? ignoredText(member, retentionMs) : [];
  });
}

function ignoredText(member: Member, retentionMs: number): string {
  const ignored = retentionText(entryFields.ignoredRetentionMs.of(member));
  const what = `${member.name} joined with a --retention of ${ignored}, which is ignored: the cluster keeps ${retentionText(retentionMs)}`;
  return `${what}. Correct the flag there. To shorten the retention, restart a member with a value other than the one it joined with`;
}
