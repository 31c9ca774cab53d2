// The backups in one place: what each must hold, in which order they were made, and which of them a prune must keep.
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import type { CommandOutcome } from './commands.ts';
import type { Expectation } from './expectation.ts';
import { absent, type Contents, either, Holding } from './model.ts';
import type { Place } from './places.ts';
import { type Surroundings, Violation } from './surroundings.ts';

export interface Backup {
  readonly name: string;
  readonly contents: Contents;
  /** By the right clock. */
  readonly madeMs: number;
  readonly isComplete: boolean;
}

/** The site whose backups belong in the place. */
export interface Saved {
  readonly expected: Expectation;
  readonly isTroubled: boolean;
  command(words: readonly string[]): Promise<CommandOutcome>;
}

/** Until this age, the default rule keeps a backup that was made at most so much later than any other. */
const keptSpacings = [
  { ageMs: 2 * dayMs - hourMs, laterMs: 0 },
  { ageMs: 29 * dayMs, laterMs: dayMs },
  { ageMs: 360 * dayMs, laterMs: 31 * dayMs },
];

/** Two members may run at once, and either may count as the later one. */
const sameMomentMs = 2 * secondMs;

export class Archive {
  readonly place: Place;
  /** The oldest first. */
  kept: Backup[] = [];
  #site: Saved | undefined;
  readonly #around: Surroundings;
  /** Runs that have written a list since the last look, the latest last. */
  readonly #runs = new Map<string, Omit<Backup, 'isComplete'>>();
  #lookedAt = '';

  constructor(around: Surroundings, url: string) {
    this.#around = around;
    this.place = around.newPlace(url);
    this.place.onPut = (key, writer) => {
      const name = /^backups\/(\d{8}T\d{6}Z-[\da-f]+)/.exec(key)?.[1];
      if (name === undefined || !this.#site || writer !== this.#site) return;
      this.#runs.delete(name);
      this.#runs.set(name, { name, contents: this.#contentsNow(this.#site), madeMs: around.nowMs });
    };
  }

  get newest(): Backup | undefined {
    return this.kept.findLast(({ isComplete }) => isComplete);
  }

  belongTo(site: Saved): void {
    this.#site = site;
  }

  /** What the site can't read may be carried over from a backup before. */
  #contentsNow({ expected, isTroubled }: Saved): Contents {
    const own = expected.sinceStepBegan;
    if (!isTroubled && !expected.hasLosses) return own;
    const nothing = { ...own, samples: new Holding() };
    const before = [this.newest, this.kept.at(-1)].map((each) => each?.contents ?? nothing).reduce(either);
    const readable = own.samples.map((value, cell) => {
      const isGone = value === absent && expected.isLost(cell) && !expected.isHidden(cell);
      return isGone ? [] : [value];
    });
    const carried = readable.only(expected.mayHaveMoved).or(before.samples.only(expected.mayHaveMoved));
    const samples = new Holding([...readable.cells, ...carried.cells]);
    return { samples, applied: own.applied.intersection(before.applied), known: own.known };
  }

  /** Learns what runs and prunes have done since the last call, and checks it. */
  async look(): Promise<void> {
    const { url, objects, unmounted } = this.place;
    const state = [...objects]
      .map(([key, { writtenMs }]) => (key.startsWith('backups/') ? key + writtenMs : ''))
      .join('');
    if (!this.#site || state === this.#lookedAt) return;
    this.#lookedAt = state;
    const { output } = await this.#site.command(['backup', 'list', `--from=${url}`]);
    const listed = new Map(
      output.matchAll(/^(\S+) +(complete|partial)\b/gm).map(([, name, kind]) => [name, kind === 'complete']),
    );
    if (unmounted) {
      if (listed.size > 0 && this.kept.length > 0)
        throw new Violation('command', `${url} is not mounted, and a backup was made below its mount point`);
      return;
    }
    const made = [...this.#runs.values()].filter(({ name }) => listed.has(name));
    for (const { name } of made) this.#runs.delete(name);
    const all = [
      ...this.kept.filter(({ name }) => !made.some((run) => run.name === name)),
      ...made.map((run) => ({ ...run, isComplete: listed.get(run.name) === true })),
    ];
    this.kept = all.filter(({ name }) => listed.has(name));
    for (const backup of all) if (backup.isComplete && !listed.has(backup.name)) this.#checkPruned(backup);
    await this.#checkNewest(this.#site);
  }

  #checkPruned({ name, madeMs }: Backup): void {
    const ageMs = (this.newest?.madeMs ?? madeMs) - madeMs;
    const { laterMs } = keptSpacings.find((spacing) => ageMs < spacing.ageMs) ?? { laterMs: Infinity };
    if (!this.kept.some((other) => madeMs - sameMomentMs < other.madeMs && other.madeMs <= madeMs + laterMs))
      throw new Violation('recovery', `backup ${name} was pruned at the age of ${Math.round(ageMs / hourMs)} hours`);
  }

  async #checkNewest(site: Saved): Promise<void> {
    if (!this.newest) return;
    const { name, madeMs } = this.newest;
    const newest = this.kept.filter((each) => each.madeMs > madeMs - sameMomentMs);
    const { status, output } = await site.command(['backup', 'verify', `--from=${this.place.url}`]);
    if (status !== 0 || !newest.some((each) => output.includes(`Backup ${each.name}:`)))
      throw new Violation('command', `the site's last backup is ${name}, but verify says: ${output.trim()}`);
  }

  /** Whether a backup was made since this time. */
  hasBackupSince(timeMs: number): boolean {
    return (this.kept.at(-1)?.madeMs ?? -Infinity) >= Math.min(timeMs, this.#around.nowMs);
  }
}
