// Relabeling can give several alerts the same labels. Alertmanager then has one alert, which must fire as long as any of them does.
import { minuteMs } from '../../base/index.ts';
import type { AlertNotice } from '../contracts.ts';
import type { Relabeling } from './relabel.ts';

export class MergedAlerts {
  readonly #relabel: Relabeling;
  /** By the key of the new labels, and then by that of the old ones: when an alert that fires expires. */
  readonly #endsMs = new Map<string, Map<string, number>>();
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(relabel: Relabeling) {
    this.#relabel = relabel;
  }

  /** What Alertmanager is told of these notices, by the key of the new labels. */
  merge(notices: readonly AlertNotice[], nowMs: number): Map<string, AlertNotice> {
    if (Math.abs(nowMs - this.#sweptMs) > minuteMs) this.#sweep(nowMs);
    const merged = new Map<string, AlertNotice>();
    for (const notice of notices) {
      const labels = this.#relabel(notice.labels);
      if (!labels?.size) continue;
      const key = labels.key();
      const endsMs = this.#endsMs.get(key) ?? new Map<string, number>();
      if (notice.endsAtMs > nowMs) this.#endsMs.set(key, endsMs.set(notice.labels.key(), notice.endsAtMs));
      else endsMs.delete(notice.labels.key());
      if (notice.endsAtMs >= (merged.get(key)?.endsAtMs ?? 0)) merged.set(key, { ...notice, labels });
    }
    for (const [key, { endsAtMs }] of merged) {
      if (
        endsAtMs <= nowMs &&
        this.#endsMs
          .get(key)
          ?.values()
          .some((ms) => ms > nowMs)
      )
        merged.delete(key);
    }
    return merged;
  }

  #sweep(nowMs: number): void {
    this.#sweptMs = nowMs;
    for (const [key, endsMs] of this.#endsMs) {
      for (const [origin, endsAtMs] of endsMs) if (endsAtMs <= nowMs) endsMs.delete(origin);
      if (endsMs.size === 0) this.#endsMs.delete(key);
    }
  }
}
