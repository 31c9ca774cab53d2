// What a node does with the segments that a plan gives to it, whether it is the coordinator or another source.
import { holdsPartition } from '../../base/index.ts';
import type { ReadSegment } from '../../model/index.ts';
import { type ReadSelection, type Scope, windowStartOf } from '../contracts.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import { without } from './bitmaps.ts';

/** How many scopes one read moves to the front of the repair. */
const hurriedMax = 16;

export class LocalReads {
  readonly #state: NodeState;
  readonly #timing: ClusterTiming;
  readonly #hurry: (scope: Scope) => void;
  #hurryDueMs = Number.NEGATIVE_INFINITY;

  constructor(state: NodeState, timing: ClusterTiming, hurry: (scope: Scope) => void) {
    this.#state = state;
    this.#timing = timing;
    this.#hurry = hurry;
  }

  /** The frames for another node. */
  serve(selection: ReadSelection, segments: readonly ReadSegment[], signal: AbortSignal): AsyncIterable<Uint8Array> {
    const served = this.lasting(this.unexpired(segments));
    this.hurryRepair(served);
    return this.#state.store.read(selection, served, signal);
  }

  /** Without windows that are past retention. */
  unexpired(segments: readonly ReadSegment[]): ReadSegment[] {
    const { horizonMs } = this.#state;
    return segments
      .filter(({ toMs }) => toMs >= horizonMs)
      .map((segment) => ({ ...segment, fromMs: Math.max(segment.fromMs, horizonMs) }));
  }

  /** Without partitions that are being dropped. Their samples may go at any moment, so no digest may vouch for them. */
  lasting(segments: ReadSegment[]): ReadSegment[] {
    const { dropping, decisions } = this.#state;
    if (!decisions.withholdsSamples(dropping.size > 0)) return segments;
    const dropped = Uint16Array.from(dropping);
    return segments.map((segment) => ({ ...segment, partitions: without(segment.partitions, dropped) }));
  }

  /** Read repair: cells that are read here because of their marks are compared before others. The read itself copies nothing. */
  hurryRepair(segments: readonly ReadSegment[]): void {
    const { clock, marks } = this.#state;
    // The search may walk all partitions, so it is made only as often as repair looks at its result.
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#hurryDueMs) return;
    this.#hurryDueMs = nowMs + this.#timing.repairIntervalMs;
    let left = hurriedMax;
    // Open windows are not compared, and to find their few marks would walk all partitions.
    const openMs = windowStartOf(clock.nowMs() - this.#timing.windowGraceMs);
    for (const { fromMs, toMs, partitions } of segments) {
      for (const { scope } of marks.inRange(fromMs, Math.min(toMs, openMs - 1))) {
        if (!holdsPartition(partitions, scope.partition)) continue;
        this.#hurry(scope);
        if (--left === 0) return;
      }
    }
  }
}
