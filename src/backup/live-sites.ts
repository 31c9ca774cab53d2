// What a sync between two live sites leaves out. Both scrape the same targets, with clocks and histories of their own. Merged, their
// counters would fall and their gauges would show two states at once, for good. So the destination gets only the times in which it was
// away. Each site's presence (model/presence.ts) tells those.
import { dayMs, hourMs, minuteMs, secondMs } from '../base/index.ts';
import { areRivals, type Labels, Matcher, type HalfOpenRange, presenceName } from '../model/index.ts';
import type { RememberedDelete, SpanOrigin } from './contracts.ts';
import { CopiedSpan, type ScratchPorts } from './copied-span.ts';
import { overlapMs, spansOver } from './spans.ts';
import { withSpan } from './with-span.ts';

/** A presence has a sample every 15 seconds, and the clocks of the sites may differ by as much again. */
const seamMs = 30 * secondMs;
/** A returning site records its missed hour from missing data. Those results must not reach the other one. */
const nearMs = 2 * hourMs;
/** Each site has its own machine of this name. */
const onLoopback = new Matcher('instance', '=~', String.raw`(?i:localhost|127(\.\d+){3}|\[::1\]|0\.0\.0\.0)(:\d+)?`);

export interface StoredPresence {
  readonly labels: Labels;
  readonly timesMs: readonly number[];
}

/** Each method throws unless it has read all. */
export interface PresenceReader {
  samples(span: HalfOpenRange): Promise<StoredPresence[]>;
  /** The span may be infinite. */
  series(span: HalfOpenRange): Promise<Labels[]>;
}

/** Sorted, and without overlaps. */
function united(spans: readonly HalfOpenRange[]): HalfOpenRange[] {
  const all: { startMs: number; endMs: number }[] = [];
  for (const { startMs, endMs } of spans.toSorted((a, b) => a.startMs - b.startMs)) {
    const last = all.at(-1);
    if (last && startMs <= last.endMs) last.endMs = Math.max(last.endMs, endMs);
    else all.push({ startMs, endMs });
  }
  return all;
}

const around = (timesMs: readonly number[], marginMs: number): HalfOpenRange[] =>
  united(timesMs.map((timeMs) => ({ startMs: timeMs - marginMs, endMs: timeMs + marginMs })));

const common = (some: readonly HalfOpenRange[], others: readonly HalfOpenRange[]): HalfOpenRange[] =>
  some.flatMap((a) =>
    others
      .filter((b) => overlapMs(a, b) > 0)
      .map((b) => ({ startMs: Math.max(a.startMs, b.startMs), endMs: Math.min(a.endMs, b.endMs) })),
  );

const skipping = (matchers: readonly Matcher[], { startMs, endMs }: HalfOpenRange): RememberedDelete => ({
  id: 'presence',
  selectors: [matchers],
  startMs,
  endMs: endMs - 1,
});

/** A backup has no queries, so its days are copied. A sync asks for neighbouring days in turn, and the presence is small. */
export function savedPresence(origin: SpanOrigin, scratch: ScratchPorts): Pick<PresenceReader, 'samples'> {
  const days = new Map<number, Promise<StoredPresence[]>>();
  const read = (day: HalfOpenRange): Promise<StoredPresence[]> =>
    withSpan(origin, day, async ({ pieces }) => {
      using copy = await CopiedSpan.of(pieces, day, scratch);
      return copy.timesOf(presenceName);
    });
  return {
    async samples(span) {
      const all: StoredPresence[] = [];
      for (const day of spansOver(span, dayMs))
        all.push(...(await days.getOrInsertComputed(day.startMs, () => read(day))));
      return all;
    },
  };
}

export class LiveSites {
  /** The times that were left out so far. */
  leftOut: readonly HalfOpenRange[] = [];
  hasLeftOutLoopback = false;
  readonly #source: Pick<PresenceReader, 'samples'>;
  readonly #destination: PresenceReader;

  constructor(source: Pick<PresenceReader, 'samples'>, destination: PresenceReader) {
    this.#source = source;
    this.#destination = destination;
  }

  /** What must stay out of a span, in the form of skipped deletes. `nowMs` is the destination's. Throws the errors of the readers. */
  async skippedIn(span: HalfOpenRange, nowMs: number): Promise<RememberedDelete[] | 'all'> {
    const widened = (marginMs: number) => ({ startMs: span.startMs - marginMs, endMs: span.endMs + marginMs });
    const ofSource = await this.#source.samples(widened(nearMs));
    if (ofSource.length === 0) return [];
    const nearSource = ofSource.map(({ labels, timesMs }) => ({ labels, spans: around(timesMs, nearMs) }));
    const nearRivalsOf = (own: Labels): HalfOpenRange[] =>
      united(nearSource.flatMap(({ labels, spans }) => (areRivals(own, labels) ? spans : [])));
    const present = (await this.#destination.samples(widened(seamMs))).flatMap(({ labels, timesMs }) => {
      const spans = around(timesMs, seamMs);
      // A site that is present goes on while the sync runs.
      const isLive = (timesMs.at(-1) ?? -Infinity) > nowMs - minuteMs;
      return common(isLive ? [...spans, { startMs: nowMs - minuteMs, endMs: Infinity }] : spans, nearRivalsOf(labels));
    });
    const times = common(united(present), [span]);
    this.leftOut = united([...this.leftOut, ...times]);
    if (times[0] && times[0].startMs === span.startMs && times[0].endMs === span.endMs) return 'all';
    const skipped = times.map((each) => skipping([], each));
    const isRival = (own: Labels): boolean => ofSource.some(({ labels }) => areRivals(own, labels));
    for (const side of [
      { startMs: -Infinity, endMs: span.endMs },
      { startMs: span.startMs, endMs: Infinity },
    ])
      if (!(await this.#destination.series(side)).some(isRival)) return skipped;
    // The destination has done the same work before and after, so this fills an outage.
    this.hasLeftOutLoopback = true;
    return [...skipped, skipping([onLoopback], span)];
  }
}
