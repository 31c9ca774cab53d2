// Asks storage about a target, for what no layout of this node knows: which series another member or an earlier process has stored last.
// They are those with the target's labels and a sample exactly at its last slot. Series that have lost these labels are not found.
import { errorMessage, kib, minuteMs, secondMs, type Steps } from '../base/index.ts';
import { type Labels, metricNameLabel, staleMarkerHigh, staleMarkerLow } from '../model/index.ts';
import { sleep } from '../ports/index.ts';
import { layoutEntries } from '../wasm/index.ts';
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

export class StoredSeries {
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
    const timeMs = new TargetSlots(target).timeOf(slotMs);
    return (
      await this.#ports.storage.read(target.tenant, target.storedLabels.with(metricNameLabel, metric), timeMs, timeMs)
    ).length;
  }

  /** WriteRequests with a stale marker at this slot for each series of the last one before it that `present` lacks. Never rejects. */
  async markersFor(target: ScrapeTarget, slotMs: number, present: Uint8Array): Promise<Uint8Array[]> {
    const slots = new TargetSlots(target);
    const markers = await this.#ask(async () => {
      const lastMs = slots.timeOf(await this.#lastSlot(target, slots.timeOf(slotMs) - 1));
      if (lastMs === -Infinity) return [];
      const found = await this.#ports.storage.read(target.tenant, target.storedLabels, lastMs, lastMs);
      return this.#pacer.run(markMissing(target, found, present, slots.timeOf(slotMs)));
    });
    return markers ?? [];
  }
}

function* markMissing(
  target: ScrapeTarget,
  found: readonly { labels: Labels }[],
  present: Uint8Array,
  timeMs: number,
): Steps<Uint8Array[]> {
  const keys = new Set<string>();
  for (const entry of layoutEntries(present)) if (entry.isLiving) yield void keys.add(keyOfEntry(entry));
  const builder = new WriteRequestBuilder();
  const chunks: Uint8Array[] = [];
  for (const { labels } of found) {
    if (!keys.has(keyOfEntry(entryOfStored(target, labels))))
      builder.addSeries(encodeLabelFields(labels.entries()), [timeMs], staleMarker);
    if (builder.sizeBytes > 256 * kib) chunks.push(builder.take().slice());
    yield;
  }
  return builder.sizeBytes > 0 ? [...chunks, builder.take().slice()] : chunks;
}
