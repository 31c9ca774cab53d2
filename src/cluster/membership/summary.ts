// A number that represents the members that a node knows. Acks contain it, so the node that sent the ping sees whether one of the two has
// missed news. Gossip reaches nearly all nodes, but not always all. In a cluster of a thousand nodes, the next regular exchange would
// come only minutes later.
import { mix } from './name-hash.ts';
import { isGone, type TrackedMember, type MembershipState } from './state.ts';

/** First byte of a summary. Other programs may put something else into acks. */
const summaryTag = 0x54;
const summaryLength = 5;

/** Equal on all nodes that know the same members with the same incarnations. Members that are dead or have left do not count. */
export function memberSummary(state: MembershipState): number {
  state.summary ??= summaryOf(state.order);
  return state.summary;
}

export function summaryOf(members: readonly TrackedMember[]): number {
  let sum = 0;
  for (const member of members) if (!isGone(member)) sum = (sum + hashOf(member)) >>> 0;
  return sum;
}

const hashOf = ({ nameHash: name, incarnation }: TrackedMember): number =>
  mix(name ^ Math.imul(incarnation, 0x9e37_79b1));

/** The summary for an ack. Undefined while this node has news to pass on, because other nodes may not have that news yet. */
export function summaryBytes(state: MembershipState): Uint8Array | undefined {
  if (state.broadcasts.length > 0) return undefined;
  const bytes = new Uint8Array(summaryLength);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, summaryTag);
  view.setUint32(1, memberSummary(state));
  return bytes;
}

/** Undefined if the bytes are not a summary. */
export function readSummary(bytes: Uint8Array | undefined): number | undefined {
  if (bytes?.length !== summaryLength || bytes[0] !== summaryTag) return undefined;
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
}
