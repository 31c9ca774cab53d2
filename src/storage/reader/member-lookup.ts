// Answers questions about the series of one source without reading their samples: their labels, and whether all samples in a range are
// deleted. A *member* is a series' number in the source: its position in a part, or its reference in a head.
import type { Labels } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { HeadIndex } from '../head/head-postings.ts';
import type { Part, TimeInterval } from '../part/index.ts';
import { rangesOutside } from '../tombstones.ts';
import type { DeletedIntervals } from './deletions.ts';
import type { PartitionIndex } from './partition-index.ts';

export interface HeadView {
  readonly reader: HeadReader;
  readonly index: HeadIndex;
  readonly partitions: PartitionIndex;
}

export interface MemberLookup {
  labels(member: number): Labels;
  isDeleted(member: number, range: TimeInterval): boolean;
}

export function lookUpInPart(part: Part, deleted: DeletedIntervals): MemberLookup {
  const labels = (position: number): Labels => part.labels(position);
  return lookUp(labels, deleted, (position) => part.fingerprint(position), part.holds.bind(part));
}

/** `slot` identifies the generation in its head. */
export function lookUpInHead({ reader, index }: HeadView, slot: number, deleted: DeletedIntervals): MemberLookup {
  const holds = (ref: number, { startMs, endMs }: TimeInterval): boolean => reader.holds(slot, ref, startMs, endMs);
  const labels = (ref: number): Labels => index.labels(ref);
  return lookUp(labels, deleted, (ref) => reader.fingerprint(ref), holds);
}

function lookUp(
  labels: (member: number) => Labels,
  deleted: DeletedIntervals,
  fingerprint: (member: number) => Uint8Array,
  holds: (member: number, range: TimeInterval) => boolean,
): MemberLookup {
  return {
    labels,
    isDeleted: (member, range) => {
      const intervals = deleted?.(fingerprint(member), () => labels(member)) ?? [];
      return intervals.length > 0 && !rangesOutside(range, intervals).some((left) => holds(member, left));
    },
  };
}
