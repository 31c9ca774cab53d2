// Whether a node may be stopped now, for rolling restarts. It is a check and no lock: two nodes that ask at the same time
// both get a yes.
import { secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { ClusterStatusPage } from './status.ts';

/** Anyone may ask, and each new answer asks all members. */
const reusedMs = secondMs;

/** `status`: of the node that would stop. */
export function mayStop({ members, tolerance, hindrance }: ClusterStatusPage): boolean {
  const present = members.filter(({ state }) => state !== 'left' && state !== 'removed');
  const self = present.find(({ isSelf }) => isSelf);
  // The cluster works without such a node already, or there is no other that could take over.
  if (!self || hindrance || self.presence === 'starting' || self.presence === 'behind' || present.length === 1)
    return true;
  return tolerance?.level === 'full';
}

/** `status` must contain nothing that was heard before its call. */
export function mayStopCheck(clock: Clock, status: () => Promise<ClusterStatusPage>): () => Promise<boolean> {
  let last = { askedMs: Number.NEGATIVE_INFINITY, answer: Promise.resolve(false) };
  return () => {
    const nowMs = clock.monotonicMs();
    if (nowMs - last.askedMs >= reusedMs) last = { askedMs: nowMs, answer: status().then(mayStop) };
    return last.answer;
  };
}
