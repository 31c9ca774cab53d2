// Whether a node may be stopped now, for rolling restarts. It is a check and no lock: two nodes that ask at the same time
// both get a yes.
import { secondMs } from '../../base/index.ts';
import type { MemberHealth } from '../../cluster/index.ts';
import { liesIn } from '../../model/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { ClusterStatusPage } from './status.ts';

/** Anyone may ask, and each new answer asks all members. */
const reusedMs = secondMs;

/** Of the node that would stop. */
interface StopStatus extends Pick<ClusterStatusPage, 'tolerance' | 'hindrance'> {
  readonly members: readonly MemberHealth[];
}

export function mayStop(status: StopStatus): boolean {
  const { members, tolerance, hindrance } = status;
  const present = members.filter(({ state }) => state !== 'left' && state !== 'removed');
  const self = present.find(({ isSelf }) => isSelf);
  // The cluster works without such a node already, or there is no other that could take over.
  if (!self || hindrance || self.presence === 'starting' || self.presence === 'behind' || present.length === 1)
    return true;
  return tolerance?.level === 'full' && whyNeededByPeers(status) === undefined;
}

/** A sentence if this node is sending another what it has missed, or can read a time that another can't. */
export function whyNeededByPeers({ members }: StopStatus): string | undefined {
  const { unreadable: own = [], missed } = members.find(({ isSelf }) => isSelf)?.report ?? {};
  const awaited = missed?.creditors.flatMap(({ name, isAwaited }) => (isAwaited ? name : [])) ?? [];
  if (awaited.length > 0)
    return `This node is still sending ${awaited.join(' and ')} what was missed there. Try again within a minute.`;
  const needy = members.filter(
    ({ isSelf, report }) => !isSelf && report?.unreadable?.some((window) => !own.some((each) => liesIn(window, each))),
  );
  if (needy.length === 0) return undefined;
  return `${needy.map(({ name }) => name).join(' and ')} can't read some data files, and may still need their samples from this node.`;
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
