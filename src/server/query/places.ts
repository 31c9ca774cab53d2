// A limited number of places, which tenants share fairly. A place that becomes free goes to the waiting tenant that has the fewest, and
// among equal ones they take turns. Within a tenant the order is that of arrival.

export interface Waiting {
  readonly tenant: string;
  /** It has a place now. */
  admit(): void;
}

export class Places<Waiter extends Waiting = Waiting> {
  readonly #countMax: number;
  readonly #takenCounts = new Map<string, number>();
  /** The tenant that was served last is last. No set is empty. */
  readonly #queues = new Map<string, Set<Waiter>>();
  takenCount = 0;
  waitingCount = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** False if none is free. */
  take(tenant: string): boolean {
    if (this.takenCount >= this.#countMax) return false;
    this.#count(tenant, 1);
    return true;
  }

  /** The place goes directly to the next one, so that no other can take it in between. */
  free(tenant: string): void {
    this.#count(tenant, -1);
    const [next] = this.#best((name) => -(this.#takenCounts.get(name) ?? 0));
    if (!next) return;
    const queue = this.#queues.get(next.tenant) as Set<Waiter>;
    this.#queues.delete(next.tenant);
    this.#queues.set(next.tenant, queue);
    this.leave(next);
    this.#count(next.tenant, 1);
    next.admit();
  }

  wait(waiter: Waiter): void {
    this.#queues.set(waiter.tenant, (this.#queues.get(waiter.tenant) ?? new Set<Waiter>()).add(waiter));
    this.waitingCount++;
  }

  /** False if it did not wait any more. */
  leave(waiter: Waiter): boolean {
    const queue = this.#queues.get(waiter.tenant);
    if (!queue?.delete(waiter)) return false;
    if (queue.size === 0) this.#queues.delete(waiter.tenant);
    this.waitingCount--;
    return true;
  }

  /** If no more may wait: the one that should give way to this tenant, which is the newest of a longer queue. */
  surplusFor(tenant: string): Waiter | undefined {
    const sizeOf = (name: string): number => this.#queues.get(name)?.size ?? 0;
    const longest = this.#best(sizeOf);
    return longest.size > sizeOf(tenant) + 1 ? [...longest].at(-1) : undefined;
  }

  /** The first queue with the highest rank. Empty if nobody waits. */
  #best(rankOf: (tenant: string) => number): ReadonlySet<Waiter> {
    let [best, bestRank] = [new Set<Waiter>(), Number.NEGATIVE_INFINITY];
    for (const [tenant, queue] of this.#queues)
      if (rankOf(tenant) > bestRank) [best, bestRank] = [queue, rankOf(tenant)];
    return best;
  }

  #count(tenant: string, change: number): void {
    const count = (this.#takenCounts.get(tenant) ?? 0) + change;
    if (count > 0) this.#takenCounts.set(tenant, count);
    else this.#takenCounts.delete(tenant);
    this.takenCount += change;
  }
}

/** Runs `work` in a place, for which it waits without a limit. */
export async function inPlace<Result>(places: Places, tenant: string, work: () => Promise<Result>): Promise<Result> {
  if (!places.take(tenant)) await new Promise<void>((admit) => places.wait({ tenant, admit }));
  try {
    return await work();
  } finally {
    places.free(tenant);
  }
}
