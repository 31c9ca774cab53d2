// The targets of one job: what its discoveries have found, after relabeling. Only labels that are new are relabeled.
import type { Steps } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import type { TargetSource } from './discovery/index.ts';
import type { NoTarget, PreparedJob, ScrapeTarget } from './target.ts';

export interface DroppedTarget extends NoTarget {
  readonly found: Labels;
}

export class ScrapePool {
  readonly job: PreparedJob;
  readonly sources: readonly TargetSource[];
  /** By id. */
  targets = new Map<string, ScrapeTarget>();
  dropped: DroppedTarget[] = [];
  /** Equal on members with the same targets. */
  digest = 0;
  readonly #outcomes = new WeakMap<Labels, ScrapeTarget | DroppedTarget>();
  #seen: readonly (readonly Labels[] | undefined)[] | undefined;

  /** `before`: the pool that had this name. Its targets stay until the new discoveries have answered. */
  constructor(job: PreparedJob, sources: readonly TargetSource[], before: ScrapePool | undefined) {
    this.job = job;
    this.sources = sources;
    this.targets = before?.targets ?? this.targets;
  }

  /** Why no target is scraped. Empty if they are. */
  get refusal(): string {
    const { target_limit: limit } = this.job.settings;
    return limit > 0 && this.targets.size > limit
      ? `${this.targets.size} targets are over the target_limit of ${limit} in ${this.job.settings.places.limits['target_limit']}`
      : '';
  }

  *update(): Steps<void> {
    const lists = this.sources.map(({ found }) => found);
    if (this.#seen?.every((seen, index) => seen === lists[index])) return;
    const isAsking = this.sources.some(({ found, failure }) => !found && !failure);
    const all = [
      ...lists.flatMap((found) => found ?? []),
      ...(isAsking ? this.targets.values().map(({ found }) => found) : []),
    ];
    this.#seen = isAsking ? undefined : lists;
    const targets = new Map<string, ScrapeTarget>();
    const dropped: DroppedTarget[] = [];
    let digest = 0;
    for (const found of all) {
      const outcome = this.#outcomes.get(found) ?? { ...this.job.targetOf(found), found };
      this.#outcomes.set(found, outcome);
      if ('reason' in outcome) dropped.push(outcome);
      else if (!targets.has(outcome.id)) {
        targets.set(outcome.id, outcome);
        if (!outcome.isLocal) digest ^= Number.parseInt(outcome.id.slice(0, 8), 16);
      }
      yield;
    }
    Object.assign(this, { targets, dropped, digest });
  }
}
