// Asks storage about a target, for what no layout of this node knows: which series another member or an earlier process has stored last.
// They are those with the target's labels and a sample exactly at its last slot. Series that have lost these labels are not found.
import { errorMessage, kib, minuteMs, secondMs, type Steps } from '../base/index.ts';
import { metricNameLabel, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { sleep } from '../ports/index.ts';
import { type LayoutEntry, layoutEntries } from '../wasm/index.ts';
import { encodeLabelFields, WriteRequestBuilder } from '../wire/index.ts';
import type { ScrapePorts } from './contracts.ts';
import type { WorkPacer } from './pacer.ts';
import { entryOfStored, keyOfEntry } from './reading/series-labels.ts';
import { TargetSlots } from './sharing/slots.ts';
import type { ScrapeTarget } from './target.ts';

/** After this time, queries no longer show a series, so it needs no marker. */
export const lookBackMs = 5 * minuteMs;
const repeatMs = 5 * secondMs;
const staleMarker = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);

interface TargetEnd {
  /** Of the last scrape that this node has made. */
  readonly layout: Uint8Array;
  /** The time of a later scrape, whose series end too. −∞ if there is none. */
  readonly lastMs: number;
  /** The times of later scrapes of targets with the same labels. Their series go on. */
  readonly twinsMs: readonly number[];
  /** Of the markers. */
  readonly timeMs: number;
}

type Ports = Pick<ScrapePorts, 'clock' | 'log' | 'storage'>;

export class StoredScrapes {
  readonly #ports: Ports;
  readonly #pacer: WorkPacer;
  /** After a start, every target has a question. One at a time leaves the query workers to clients and rules. */
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(ports: Ports, pacer: WorkPacer) {
    this.#ports = ports;
    this.#pacer = pacer;
  }

  /** Repeats the question while its answer can matter. Resolves to undefined after that. */
  async #ask<Result>(question: () => Promise<Result>): Promise<Result | undefined> {
    const { clock, log } = this.#ports;
    const endMs = clock.monotonicMs() + lookBackMs;
    for (;;) {
      const turn = this.#lastTurn.then(() => (clock.monotonicMs() < endMs ? question() : undefined));
      this.#lastTurn = turn.catch((error: unknown) =>
        log.debug('scraped-series-not-read', { reason: errorMessage(error) }),
      );
      try {
        return await turn;
      } catch {
        await sleep(clock, repeatMs);
      }
    }
  }

  async #timesOfUp({ tenant, storedLabels }: ScrapeTarget, fromMs: number, toMs: number): Promise<number[]> {
    const up = storedLabels.with(metricNameLabel, 'up');
    return (await this.#ports.storage.read(tenant, up, fromMs, toMs)).flatMap(({ labels, timeMs }) =>
      labels.equals(up) ? timeMs : [],
    );
  }

  #recentTimesOfUp(target: ScrapeTarget, toMs: number): Promise<number[]> {
    return this.#timesOfUp(target, toMs - lookBackMs - 4 * target.intervalMs, toMs);
  }

  /** The time of the latest scrape that any member has stored. −∞ if there is none lately. */
  async lastTime(target: ScrapeTarget, toMs: number): Promise<number> {
    const timesMs = (await this.#ask(() => this.#recentTimesOfUp(target, toMs))) ?? [];
    return Math.max(...timesMs.filter(isTimeOf(target)));
  }

  /** Whether something else writes the series of this target too. */
  async hasOtherWriter(target: ScrapeTarget, fromMs: number, toMs: number): Promise<boolean> {
    return !(await this.#timesOfUp(target, fromMs, toMs)).every(isTimeOf(target));
  }

  async countAt(target: ScrapeTarget, metric: string, slotMs: number): Promise<number> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    return (await this.#seriesAt(target, [timeMs], target.storedLabels.with(metricNameLabel, metric))).length;
  }

  async #seriesAt(
    target: ScrapeTarget,
    timesMs: readonly number[],
    wanted = target.storedLabels,
  ): Promise<LayoutEntry[]> {
    const entries: LayoutEntry[] = [];
    for (const timeMs of timesMs.filter(Number.isFinite))
      for (const { labels } of await this.#ports.storage.read(target.tenant, wanted, timeMs, timeMs))
        entries.push(entryOfStored(target, labels));
    return entries;
  }

  /**
   * WriteRequests with a stale marker at this slot for each series of the last scrape before it that `present` lacks. That scrape may be
   * of a predecessor: a target with the same labels that ended while this process did not run. `twins` mark their series themselves.
   */
  async markersFor(
    target: ScrapeTarget,
    slotMs: number,
    present: Uint8Array,
    twins: readonly ScrapeTarget[],
  ): Promise<Uint8Array[]> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const markers = await this.#ask(async () => {
      const timesMs = await this.#recentTimesOfUp(target, timeMs - 1);
      const ownMs = Math.max(...timesMs.filter(isTimeOf(target)));
      const ofOthers = timesMs.filter((each) => each > ownMs && !twins.some((twin) => isTimeOf(twin)(each)));
      const hasGap = ownMs < timeMs - target.intervalMs;
      const found = await this.#seriesAt(target, hasGap ? [ownMs, Math.max(...ofOthers)] : [ownMs]);
      return found.length === 0 ? [] : this.#pacer.run(markMissing(target, [found], livingIn(present), timeMs));
    });
    return markers ?? [];
  }

  /** The same for the series of this slot that the next one lacks, if that is stored. */
  async markersAfter(target: ScrapeTarget, slotMs: number): Promise<Uint8Array[]> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const nextMs = timeMs + target.intervalMs;
    const markers = await this.#ask(async () => {
      const next = await this.#seriesAt(target, [nextMs]);
      if (next.length === 0) return [];
      return this.#pacer.run(markMissing(target, [await this.#seriesAt(target, [timeMs])], next, nextMs));
    });
    return markers ?? [];
  }

  /** The same for a target that is gone. */
  async markersAtEnd(target: ScrapeTarget, { layout, lastMs, twinsMs, timeMs }: TargetEnd): Promise<Uint8Array[]> {
    const ask = (timesMs: readonly number[]): Promise<LayoutEntry[] | undefined> | [] =>
      timesMs.some(Number.isFinite) ? this.#ask(() => this.#seriesAt(target, timesMs)) : [];
    const [found = [], living = []] = [await ask([lastMs]), await ask(twinsMs)];
    return this.#pacer.run(markMissing(target, [livingIn(layout), found], living, timeMs));
  }
}

const livingIn = (layout: Uint8Array): Iterable<LayoutEntry> =>
  layoutEntries(layout).filter(({ isLiving }) => isLiving);

function isTimeOf(target: ScrapeTarget): (timeMs: number) => boolean {
  const slots = new TargetSlots(target);
  return (timeMs) => slots.slotOf(timeMs) !== undefined;
}

function* markMissing(
  { storedLabels }: ScrapeTarget,
  lists: readonly Iterable<LayoutEntry>[],
  living: Iterable<LayoutEntry>,
  timeMs: number,
): Steps<Uint8Array[]> {
  const settled = new Set<string>();
  for (const entry of living) yield void settled.add(keyOfEntry(entry));
  const commonFields = encodeLabelFields(storedLabels.entries());
  const builder = new WriteRequestBuilder();
  const chunks: Uint8Array[] = [];
  for (const list of lists)
    for (const entry of list) {
      const key = keyOfEntry(entry);
      const fields = entry.kind === 'own' ? [entry.bytes, commonFields] : [entry.bytes];
      if (!settled.has(key)) builder.addSeries(Buffer.concat(fields), [timeMs], staleMarker);
      settled.add(key);
      if (builder.sizeBytes > 256 * kib) chunks.push(builder.take().slice());
      yield;
    }
  return builder.sizeBytes > 0 ? [...chunks, builder.take().slice()] : chunks;
}
