// Asks storage about a target, for what no layout of this node knows: which series another member or an earlier process has stored last.
// They are those with the target's labels and a sample exactly at its last slot. Series that have lost these labels are not found.
import { errorMessage, kib, minuteMs, secondMs, type Steps } from '../base/index.ts';
import { type Labels, metricNameLabel, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { sleep } from '../ports/index.ts';
import { type LayoutEntry, layoutEntries } from '../wasm/index.ts';
import { encodeLabelFields, WriteRequestBuilder } from '../wire/index.ts';
import type { ScrapePorts } from './contracts.ts';
import type { WorkPacer } from './pacer.ts';
import { entryOfStored, keyOfEntry } from './reading/series-labels.ts';
import { TargetSlots } from './sharing/slots.ts';
import type { ScrapeTarget } from './target.ts';

/** After this time, queries no longer show a series, so it needs no marker. */
const lookBackMs = 5 * minuteMs;
const repeatMs = 5 * secondMs;
const staleMarker = new Float64Array(Uint32Array.of(staleMarkerLow, staleMarkerHigh).buffer);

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

  /** −∞ if there is none lately. */
  async #lastSlot(target: ScrapeTarget, toMs: number): Promise<number> {
    const slots = new TargetSlots(target);
    const timesMs = await this.#timesOfUp(target, toMs - lookBackMs - 4 * target.intervalMs, toMs);
    return timesMs.reduce((last, timeMs) => Math.max(last, slots.slotOf(timeMs) ?? last), -Infinity);
  }

  /** The latest slot that any member has stored. */
  async lastSlot(target: ScrapeTarget, nowMs: number): Promise<number> {
    return (await this.#ask(() => this.#lastSlot(target, nowMs))) ?? -Infinity;
  }

  /** Whether something else writes the series of this target too. */
  async hasOtherWriter(target: ScrapeTarget, fromMs: number, toMs: number): Promise<boolean> {
    const slots = new TargetSlots(target);
    return (await this.#timesOfUp(target, fromMs, toMs)).some((timeMs) => slots.slotOf(timeMs) === undefined);
  }

  async countAt(target: ScrapeTarget, metric: string, slotMs: number): Promise<number> {
    return (await this.#seriesAt(target, slotMs, target.storedLabels.with(metricNameLabel, metric))).length;
  }

  async #seriesAt(target: ScrapeTarget, slotMs: number, wanted = target.storedLabels): Promise<Labels[]> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    return (await this.#ports.storage.read(target.tenant, wanted, timeMs, timeMs)).map(({ labels }) => labels);
  }

  /** WriteRequests with a stale marker at this slot for each series of the last one before it that `present` lacks. Never rejects. */
  async markersFor(target: ScrapeTarget, slotMs: number, present: Uint8Array): Promise<Uint8Array[]> {
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    const markers = await this.#ask(async () => {
      const lastMs = await this.#lastSlot(target, timeMs - 1);
      if (lastMs === -Infinity) return [];
      const living = layoutEntries(present).filter(({ isLiving }) => isLiving);
      return this.#pacer.run(markMissing(target, await this.#seriesAt(target, lastMs), living, timeMs));
    });
    return markers ?? [];
  }

  /** The same for the series of this slot that the next one lacks, if that is stored. */
  async markersAfter(target: ScrapeTarget, slotMs: number): Promise<Uint8Array[]> {
    const nextMs = slotMs + target.intervalMs;
    const markers = await this.#ask(async () => {
      const next = await this.#seriesAt(target, nextMs);
      if (next.length === 0) return [];
      const living = next.values().map((labels) => entryOfStored(target, labels));
      return this.#pacer.run(
        markMissing(target, await this.#seriesAt(target, slotMs), living, new TargetSlots(target).timeOf(nextMs)),
      );
    });
    return markers ?? [];
  }
}

function* markMissing(
  target: ScrapeTarget,
  found: readonly Labels[],
  living: Iterable<LayoutEntry>,
  timeMs: number,
): Steps<Uint8Array[]> {
  const keys = new Set<string>();
  for (const entry of living) yield void keys.add(keyOfEntry(entry));
  const builder = new WriteRequestBuilder();
  const chunks: Uint8Array[] = [];
  for (const labels of found) {
    if (!keys.has(keyOfEntry(entryOfStored(target, labels))))
      builder.addSeries(encodeLabelFields(labels.entries()), [timeMs], staleMarker);
    if (builder.sizeBytes > 256 * kib) chunks.push(builder.take().slice());
    yield;
  }
  return builder.sizeBytes > 0 ? [...chunks, builder.take().slice()] : chunks;
}
