// The way of a request through the node and the cluster, as rows of a table.

/** What was done for a request. */
export interface Span {
  readonly name: string;
  /** Empty for the node that was asked. */
  readonly node: string;
  readonly parent: number | null;
  readonly startMs: number;
  readonly durationMs: number | null;
  readonly attributes: Readonly<Record<string, string | number | boolean>>;
}

export interface SpanRow {
  readonly key: number;
  readonly text: string;
  readonly node: string;
  readonly depth: number;
  /** Shares of the whole. */
  readonly from: number;
  readonly share: number;
  readonly durationMs: number;
}

const texts: Readonly<Record<string, string>> = {
  wait: 'Waited in the queue',
  'read the cluster': 'Read other nodes',
};

function textOf({ name, attributes }: Span, isFirst: boolean): string {
  if (isFirst) return 'The whole request';
  if (name === 'evaluate') return `Evaluated by worker ${attributes['worker']}`;
  if (name === 'ask') return `Asked ${attributes['peer']} (${attributes['topic']})`;
  return texts[name] ?? name;
}

export function spanRows(spans: readonly Span[]): SpanRow[] {
  const wholeMs = spans[0]?.durationMs || 1;
  const depths: number[] = [];
  return spans.map((span, key) => {
    const depth = span.parent === null ? 0 : (depths[span.parent] ?? 0) + 1;
    depths.push(depth);
    const durationMs = span.durationMs ?? 0;
    const from = Math.min(1, span.startMs / wholeMs);
    const share = Math.min(1 - from, durationMs / wholeMs);
    return { key, text: textOf(span, key === 0), node: span.node, depth, from, share, durationMs };
  });
}
