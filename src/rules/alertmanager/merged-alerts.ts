// Relabeling can give several alerts the same labels. Alertmanager then has one alert, which must fire as long as any of them does.
//
// So the alerts that fire are noted, within a bound of which a tenant can take half of what the others leave. One that finds no place is
// sent all the same; only, as in Prometheus, the end of another can resolve it until it is sent again.
import { mib, minuteMs } from '../../base/index.ts';
import type { Relabeling } from '../../relabel/index.ts';
import type { AlertNotice } from '../contracts.ts';

const bytesMax = 8 * mib;

interface Firing {
  readonly tenant: string;
  readonly bytes: number;
  endsAtMs: number;
}

export class MergedAlerts {
  readonly #relabel: Relabeling;
  /** By the key of the new labels, and then by that of the old ones. */
  readonly #firing = new Map<string, Map<string, Firing>>();
  readonly #tenantsBytes = new Map<string, number>();
  #bytes = 0;
  #sweptMs = Number.NEGATIVE_INFINITY;

  constructor(relabel: Relabeling) {
    this.#relabel = relabel;
  }

  /** What Alertmanager is told of these notices, by the key of the new labels. */
  merge(tenant: string, notices: readonly AlertNotice[], nowMs: number): Map<string, AlertNotice> {
    if (Math.abs(nowMs - this.#sweptMs) > minuteMs) this.#sweep(nowMs);
    const merged = new Map<string, AlertNotice>();
    for (const notice of notices) {
      const labels = this.#relabel(notice.labels);
      if (!labels?.size) continue;
      const key = labels.key();
      if (notice.endsAtMs > nowMs) this.#note(key, notice, tenant);
      else this.#forget(key, notice.labels.key());
      if (notice.endsAtMs >= (merged.get(key)?.endsAtMs ?? 0)) merged.set(key, { ...notice, labels });
    }
    for (const [key, { endsAtMs }] of merged) {
      const others = endsAtMs <= nowMs ? this.#firing.get(key)?.values() : undefined;
      if (others?.some((other) => other.endsAtMs > nowMs)) merged.delete(key);
    }
    return merged;
  }

  #note(key: string, { labels, endsAtMs }: AlertNotice, tenant: string): void {
    const origin = labels.key();
    const all = this.#firing.get(key) ?? new Map<string, Firing>();
    const known = all.get(origin);
    if (known) known.endsAtMs = endsAtMs;
    const bytes = 300 + 2 * (key.length + origin.length);
    if (known || (this.#tenantsBytes.get(tenant) ?? 0) + bytes > bytesMax - this.#bytes) return;
    this.#firing.set(key, all.set(origin, { tenant, bytes, endsAtMs }));
    this.#count(tenant, bytes);
  }

  #forget(key: string, origin: string): void {
    const all = this.#firing.get(key);
    const known = all?.get(origin);
    if (!all || !known) return;
    all.delete(origin);
    if (all.size === 0) this.#firing.delete(key);
    this.#count(known.tenant, -known.bytes);
  }

  #count(tenant: string, bytes: number): void {
    this.#bytes += bytes;
    this.#tenantsBytes.set(tenant, (this.#tenantsBytes.get(tenant) ?? 0) + bytes);
  }

  #sweep(nowMs: number): void {
    this.#sweptMs = nowMs;
    for (const [key, all] of this.#firing)
      for (const [origin, { endsAtMs }] of all) if (endsAtMs <= nowMs) this.#forget(key, origin);
  }
}
