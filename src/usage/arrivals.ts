// The day on which each metric has begun to get samples here. Timestamps can't tell that: an import brings old ones, and retention removes
// them.
//
// A metric without an entry is never unread, and arrives when it is next seen. So it is always safe to forget an entry or to refuse one.
import { mib } from '../base/index.ts';
import { hasTenant, type Tenants } from '../model/index.ts';
import { type Entries, jsonBytesOf, type Stay } from './plain-record.ts';

/** Enough for about 150,000 metrics. */
const sizeBytesMax = 8 * mib;
const bytesOf = (name: string): number => 18 + jsonBytesOf(name);

export class Arrivals {
  readonly #tenants = new Map<string, Map<string, Stay>>();
  #sizeBytes = 0;

  /** Unites it with the stay that is known. Returns whether that has changed anything. */
  put(tenant: string, metric: string, [firstDay, lastDay]: Stay): boolean {
    const stays = this.#tenants.get(tenant) ?? new Map<string, Stay>();
    const known = stays.get(metric);
    if (known && known[0] <= firstDay && known[1] >= lastDay) return false;
    const addedBytes = (known ? 0 : bytesOf(metric)) + (stays.size > 0 ? 0 : bytesOf(tenant));
    if (this.#sizeBytes + addedBytes > sizeBytesMax) return false;
    this.#sizeBytes += addedBytes;
    stays.set(metric, [Math.min(firstDay, known?.[0] ?? firstDay), Math.max(lastDay, known?.[1] ?? lastDay)]);
    this.#tenants.set(tenant, stays);
    return true;
  }

  /** Forgets the metrics that were last seen before this day. */
  forgetBefore(day: number): void {
    for (const [tenant, stays] of this.#tenants) {
      for (const [metric, [, lastDay]] of stays)
        if (lastDay < day && stays.delete(metric)) this.#sizeBytes -= bytesOf(metric);
      if (stays.size === 0 && this.#tenants.delete(tenant)) this.#sizeBytes -= bytesOf(tenant);
    }
  }

  plain(wanted: Tenants): Entries<Entries<Stay>> {
    return [...this.#tenants].flatMap(([tenant, stays]) => (hasTenant(wanted, tenant) ? [[tenant, [...stays]]] : []));
  }
}
