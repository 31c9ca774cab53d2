// The targets of one job: what its discoveries have found, after relabeling. Only groups that are new are relabeled. Of dropped targets,
// which are most of a cluster of Kubernetes, only the number is kept.
import { kib, type Steps } from '../base/index.ts';
import type { Labels } from '../model/index.ts';
import { type DiscoveryMemory, type FoundGroup, type TargetSource, textBytes } from '../targets/discovery/index.ts';
import type { NoTarget, PreparedJob, ScrapeTarget } from './target.ts';

export interface DroppedTarget extends NoTarget {
  readonly found: Labels;
}

/** What has become of the members of a group. */
interface GroupOutcome {
  readonly targets: ScrapeTarget[];
  /** Of the heap, for `targets`. */
  bytes: number;
  /** With the invalid ones. */
  droppedCount: number;
  invalidCount: number;
  /** Of the first invalid one. */
  mistake: string;
  /** Targets for which there was no memory. */
  skippedCount: number;
}

const noOutcome = (): GroupOutcome => ({
  targets: [],
  bytes: 0,
  droppedCount: 0,
  invalidCount: 0,
  mistake: '',
  skippedCount: 0,
});

/** With its run and its connection. Labels are held as a list, and those that are stored also as a key. */
const bytesOf = ({ found, storedLabels }: ScrapeTarget): number =>
  found.pairs.reduce(
    (sum, text, index) => sum + 8 + (index % 2) * textBytes(text),
    4 * kib + 4 * storedLabels.key().length,
  );

export class ScrapePool {
  readonly job: PreparedJob;
  readonly sources: readonly TargetSource[];
  /** By id. */
  targets = new Map<string, ScrapeTarget>();
  /** Of all groups. */
  rest: Readonly<Omit<GroupOutcome, 'targets'>> = noOutcome();
  /** Equal on members with the same targets. */
  digest = 0;
  readonly #memory: DiscoveryMemory;
  /** A number: so many were dropped, and that is all. */
  readonly #outcomes = new WeakMap<FoundGroup, GroupOutcome | number>();
  #groups: readonly FoundGroup[] = [];
  #seen: readonly (readonly FoundGroup[] | undefined)[] | undefined;

  /** `before`: the pool that had this name. Its targets stay until the new discoveries have answered. Memory is held under that name. */
  constructor(
    job: PreparedJob,
    sources: readonly TargetSource[],
    before: ScrapePool | undefined,
    memory: DiscoveryMemory,
  ) {
    this.job = job;
    this.sources = sources;
    this.targets = before?.targets ?? this.targets;
    this.#memory = memory;
  }

  /** Why no target is scraped. Empty if they are. */
  get refusal(): string {
    const { target_limit: limit } = this.job.settings;
    return limit > 0 && this.targets.size > limit
      ? `${this.targets.size} targets are over the target_limit of ${limit} in ${this.job.settings.places.limits['target_limit']}`
      : '';
  }

  /** Relabels them again. */
  *dropped(): Generator<DroppedTarget> {
    for (const group of this.#groups) {
      const known = this.#outcomes.get(group);
      if (typeof known === 'object' && known.droppedCount === 0) continue;
      for (const found of group.members()) {
        const outcome = this.job.targetOf(found);
        if ('reason' in outcome) yield { ...outcome, found };
      }
    }
  }

  *update(): Steps<void> {
    const lists = this.sources.map(({ found }) => found);
    if (this.#seen?.every((seen, index) => seen === lists[index])) return;
    const isAsking = this.sources.some(({ found, failure }) => !found && !failure);
    const earlier = isAsking ? Array.from(this.targets.values(), ({ found }) => found) : [];
    const groups = [...lists.flatMap((found) => found ?? []), { members: () => earlier }];
    const targets = new Map<string, ScrapeTarget>();
    const rest = noOutcome();
    let digest = 0;
    for (const group of groups) {
      yield;
      const outcome = this.#outcomes.get(group) ?? (yield* this.#relabel(group));
      if (typeof outcome === 'number') {
        rest.droppedCount += outcome;
        continue;
      }
      for (const key of ['bytes', 'droppedCount', 'invalidCount', 'skippedCount'] as const) rest[key] += outcome[key];
      rest.mistake ||= outcome.mistake;
      for (const target of outcome.targets) {
        if (targets.has(target.id)) continue;
        targets.set(target.id, target);
        if (!target.isLocal) digest ^= Number.parseInt(target.id.slice(0, 8), 16);
      }
    }
    this.#memory.set(this.job.name, rest.bytes);
    this.#seen = isAsking || rest.skippedCount > 0 ? undefined : lists;
    this.#groups = groups;
    Object.assign(this, { targets, rest, digest });
  }

  *#relabel(group: FoundGroup): Steps<GroupOutcome | number> {
    const outcome = noOutcome();
    for (const found of group.members()) {
      yield;
      const target = this.job.targetOf(found);
      if ('reason' in target) {
        outcome.droppedCount++;
        if (target.isMistake && outcome.invalidCount++ === 0) outcome.mistake = target.reason;
      } else this.#admit(target, outcome);
    }
    if (outcome.skippedCount > 0) return outcome;
    const kept = outcome.targets.length + outcome.invalidCount === 0 ? outcome.droppedCount : outcome;
    this.#outcomes.set(group, kept);
    return kept;
  }

  /** A target that is being scraped always stays. */
  #admit(target: ScrapeTarget, outcome: GroupOutcome): void {
    const bytes = bytesOf(target);
    const addedBytes = this.targets.has(target.id) ? 0 : bytes;
    if (!this.#memory.fits(addedBytes)) return void outcome.skippedCount++;
    this.#memory.take(this.job.name, addedBytes);
    outcome.targets.push(target);
    outcome.bytes += bytes;
  }
}
