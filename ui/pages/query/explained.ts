// Trees of an explanation as rows of a table.
import type { Labels } from '../../base/series.ts';

/** Series of one side of an operator that have no partner on the other. */
export interface Unmatched {
  readonly series: number;
  /** The first ones. */
  readonly examples: readonly Labels[];
}

export interface Pairing {
  readonly left: Unmatched;
  readonly right: Unmatched;
}

/** A part of an expression, as the node explains it; times in seconds. */
export interface Part {
  readonly query: string;
  readonly series: number;
  readonly points: number;
  readonly samplesRead: number;
  readonly samplesFromRollups: number;
  readonly totalTime: number;
  /** Of an operator between two vectors. */
  readonly unmatched?: Pairing;
  readonly parts: readonly Part[];
}

export interface PartRow {
  readonly key: string;
  readonly part: Part;
  readonly depth: number;
}

/** Each part before those that it is made of. */
export function partRows(parts: readonly Part[], depth = 0, above = ''): PartRow[] {
  return parts.flatMap((part, index) => {
    const key = `${above}${index}.`;
    return [{ key, part, depth }, ...partRows(part.parts, depth + 1, key)];
  });
}

/** One read of a cluster, or several that went alike. */
export interface Read {
  readonly way: string;
  readonly outcome: string;
  readonly reason?: string;
  readonly member?: string;
  readonly detail?: string;
  readonly count: number;
}

const words: Readonly<Record<string, string>> = {
  samples: 'Reading samples',
  labels: 'Reading labels',
  one_owner: 'Asking only one replica',
  push_down: 'Aggregating at the owners',
  comparison: 'Comparing replicas',
  complete: 'succeeded',
  partial: 'may be incomplete',
  retried: 'began again',
  declined: 'was not used',
  member_failed: 'a node failed',
  member_slow: 'a node was slow',
  bucket_unavailable: 'the bucket could not be read',
  cluster_changed: 'the cluster changed meanwhile',
  backlog_changed: 'the repair backlog changed meanwhile',
  backlog: 'these samples still await repair',
  recent_change: 'a node has restarted, or the members have changed',
  write_missed: 'a replica has missed a write',
  write_pending: 'a replica is late with a write',
  copies_differ: 'the replicas of some series differ, so those were read as samples',
  no_owner: 'no owner of some series responded',
  old_member: 'a node runs an older version',
  scattered: 'HA pairs or histograms had to be located first',
  inexact: 'the result would depend on the order of the series',
  too_large: 'it needed too much memory',
  timeout: 'it took too long',
  query_error: 'the expression failed',
  data_unreadable: 'some data could not be read',
  bug: 'it met a bug, which the log names',
  all_local: 'this node has all series',
  recent: 'replicas of recent samples must be checked first',
  long_range: 'the query reads more than 32 days',
  few_samples: 'so few samples are quicker to read',
};

export function readSentence({ way, outcome, reason, member, count }: Read): string {
  const times = count > 1 ? ` ${count} times` : '';
  const why = reason ? `${outcome === 'complete' ? ', although' : ':'} ${words[reason] ?? reason}` : '';
  return `${words[way] ?? way} ${words[outcome] ?? outcome}${times}${why}${member ? ` (${member})` : ''}.`;
}
