// The trace of one request: a tree of spans. Each span is a piece of work on one node, with its times. Other nodes send
// their spans with their answers, so that the node that got the request has all of them. Names of spans are a small
// fixed set; details are in attributes.

export type Attributes = Readonly<Record<string, string | number | boolean>>;

/** A span as one node sends it to another. Spans are in the order of their start. */
export interface ToldSpan {
  readonly name: string;
  /** Index of the parent span. 0 for the first span, which has none. */
  readonly parent: number;
  /** Time since the start of the first span. */
  readonly startMs: number;
  readonly durationMs: number;
}

/** A request may cause thousands of spans. Only the first ones are kept. */
const spansMax = 256;

export class Trace {
  /** The trace id: 32 hexadecimal digits. Empty if the trace belongs to a request of another node. */
  readonly id: string;
  /** The id of the root span: 16 hexadecimal digits, or empty like `id`. It tells the requests of one trace apart. */
  readonly rootId: string;
  readonly spans: Span[] = [];
  readonly root: Span;
  readonly nowMs: () => number;

  /** `nowMs` is monotonic. */
  constructor(nowMs: () => number, name: string, id = '', rootId = '') {
    this.id = id;
    this.rootId = rootId;
    this.nowMs = nowMs;
    this.root = new Span(this, undefined, name, '', {}, nowMs());
    this.spans.push(this.root);
  }

  /** The spans for the asking node. An open span ends now. */
  told(): ToldSpan[] {
    const nowMs = this.nowMs();
    return this.spans.map(({ name, parent, startMs, endMs }) => ({
      name,
      parent: parent ? this.spans.indexOf(parent) : 0,
      startMs: startMs - this.root.startMs,
      durationMs: (endMs ?? nowMs) - startMs,
    }));
  }
}

export class Span {
  readonly name: string;
  readonly parent: Span | undefined;
  /** Empty for the node that keeps the trace. */
  readonly node: string;
  readonly startMs: number;
  attributes: Attributes;
  endMs: number | undefined;
  /** Why the work failed. */
  error: string | undefined;
  readonly #trace: Trace;

  constructor(
    trace: Trace,
    parent: Span | undefined,
    name: string,
    node: string,
    attributes: Attributes,
    startMs: number,
  ) {
    this.#trace = trace;
    this.parent = parent;
    this.name = name;
    this.node = node;
    this.attributes = attributes;
    this.startMs = startMs;
  }

  get traceId(): string {
    return this.#trace.id;
  }

  get rootId(): string {
    return this.#trace.rootId;
  }

  begin(name: string, attributes: Attributes = {}): Span {
    return this.#add(name, this.node, attributes, this.#trace.nowMs());
  }

  #add(name: string, node: string, attributes: Attributes, startMs: number): Span {
    const span = new Span(this.#trace, this, name, node, attributes, startMs);
    if (this.#trace.spans.length < spansMax) this.#trace.spans.push(span);
    return span;
  }

  end(error?: string): void {
    this.endMs ??= this.#trace.nowMs();
    this.error ??= error;
  }

  /**
   * Adds the spans of another node, which were part of this closed span. The clocks of two nodes can't be compared, so
   * the other node's spans are placed in the middle, as if both ways had taken the same time.
   */
  adopt(node: string, told: readonly ToldSpan[]): void {
    const [first] = told;
    if (!first) return;
    const wayMs = Math.max(0, ((this.endMs ?? this.#trace.nowMs()) - this.startMs - first.durationMs) / 2);
    const adopted: Span[] = [];
    for (const { name, parent, startMs, durationMs } of told) {
      const above = adopted.length === 0 ? this : (adopted[parent] ?? this);
      const span = above.#add(name, node, {}, this.startMs + wayMs + startMs);
      span.endMs = span.startMs + durationMs;
      adopted.push(span);
    }
  }
}
