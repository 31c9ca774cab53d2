// A gap must have the times of its samples, but a segment that is dropped or damaged is never read. The time of queuing tells those of
// most samples. This list has the others: pushed ones from a sender with a backlog, or with a clock that is ahead.
import { areUsual, type SampleTimes, spanning } from './gaps.ts';

/** The list is saved with each round. When it is full, its last span grows, which makes a gap too wide but never too narrow. */
const spansMax = 100;

/** The times of the unusual samples between two positions of the queue. */
export interface PushedSpan extends SampleTimes {
  readonly start: number;
  readonly end: number;
  /** The time of its last batch. */
  readonly queuedMs: number;
}

export class PushedTimes {
  spans: PushedSpan[];

  constructor(spans: readonly PushedSpan[]) {
    this.spans = [...spans];
  }

  /** `isNewSegment` tells whether a segment has begun after that position. Returns false if the times are usual. */
  add(span: PushedSpan, isNewSegment: (position: number) => boolean): boolean {
    const { spans } = this;
    if (areUsual(span, span.queuedMs)) return false;
    const last = spans.at(-1);
    if (!last || (spans.length < spansMax && isNewSegment(last.start))) spans.push(span);
    else spans[spans.length - 1] = { ...span, ...spanning(last, span), start: last.start };
    return true;
  }

  /** Widens the usual times of the batches between two positions. */
  between(start: number, end: number, usual: SampleTimes): SampleTimes {
    return this.spans.filter((span) => span.start < end && span.end > start).reduce(spanning, usual);
  }

  /** All entries have passed this position. */
  release(position: number): void {
    this.spans = this.spans.filter(({ end }) => end > position);
  }
}
