// What a day has found. Each finding is kept once, and all of them are written to a file. The output has one line for those of a kind.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs } from '../../src/base/index.ts';

export interface Finding {
  readonly server: string;
  /** In the plural. */
  readonly kind: string;
  /** A series, a target, an event of the log. It stays the same as long as the finding lasts. */
  readonly subject: string;
  readonly detail: string;
}

/** A comparison begins so many scrape intervals after the events. Prometheus needs over two of them to mark a target that is gone. */
export const settleIntervals = 4;

const keyOf = ({ server, kind, subject }: Finding): string => `${server}: ${kind}: ${subject}`;

/** Series of one target share a line, and so do the results of rules. */
function topicOf({ kind, subject }: Finding): string {
  if (!kind.startsWith('series')) return `${kind} ${subject}`;
  return `${kind} ${/^(?:ALERTS|\w*:)/.test(subject) ? 'of rules' : /instance="[^"]*"/.exec(subject)?.[0]}`;
}

export class Findings {
  readonly #file: string;
  readonly #known = new Set<string>();
  readonly #startMs = performance.now();

  constructor(folder: string) {
    this.#file = join(folder, 'findings.txt');
  }

  get count(): number {
    return this.#known.size;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  note(text: string): void {
    console.log(`${(this.elapsedMs / secondMs).toFixed(0).padStart(5)} s  ${text}`);
  }

  isNew(finding: Finding): boolean {
    return !this.#known.has(keyOf(finding));
  }

  /** Adds what every look shows until the patience ends. */
  async addLasting(look: () => Promise<Finding[]>, intervalMs: number, patienceMs: number): Promise<void> {
    const endMs = performance.now() + patienceMs;
    await sleep(settleIntervals * intervalMs);
    let lasting = (await look()).filter((finding) => this.isNew(finding));
    while (lasting.length > 0 && performance.now() < endMs) {
      await sleep(intervalMs);
      const before = new Set(lasting.map(keyOf));
      lasting = (await look()).filter((finding) => before.has(keyOf(finding)));
    }
    if (lasting.length === 0) this.note(`no ${this.count > 0 ? 'further ' : ''}difference`);
    this.add(lasting);
  }

  add(all: readonly Finding[]): void {
    const added = all.filter((finding) => this.isNew(finding) && this.#known.add(keyOf(finding)));
    appendFileSync(this.#file, added.map((finding) => `${keyOf(finding)}: ${finding.detail}\n`).join(''));
    for (const group of Map.groupBy(added, topicOf).values()) {
      const [{ kind, subject, detail }] = group as [Finding];
      const servers = [...new Set(group.map(({ server }) => server))].join(', ');
      const othersCount = new Set(group.map((each) => each.subject)).size - 1;
      this.note(
        `FOUND on ${servers}: ${kind}: ${subject}: ${detail}${othersCount > 0 ? `, and ${othersCount} more` : ''}`,
      );
    }
  }
}
