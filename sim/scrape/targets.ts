// Simulated exporters. All that one does follows from the time, so the checker knows what each scrape should have seen.
import type { SeededRandom } from '../../src/base/index.ts';

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export const isWithin = (timeMs: number, { fromMs, toMs }: Period): boolean => timeMs >= fromMs && timeMs < toMs;

export class SimTarget {
  readonly host: string;
  /** While discovery names it. */
  readonly listed: Period;
  /** While it refuses connections. */
  readonly down: Period;
  readonly answerMsMax: number;
  /** Of each series of the metric `task`. */
  readonly lives: readonly Period[];
  readonly requests: (Period & { readonly member: string })[] = [];

  constructor(index: number, random: SeededRandom, run: Period, intervalMs: number) {
    const anyTime = (): number => run.fromMs + random.below(run.toMs - run.fromMs);
    const period = (fromMs: number): Period => ({ fromMs, toMs: fromMs + (1 + 5 * random.float()) * intervalMs });
    this.host = `target-${index}`;
    this.listed = { fromMs: index % 4 === 1 ? anyTime() : 0, toMs: index % 4 === 2 ? anyTime() : Infinity };
    this.down = period(index % 4 === 3 ? anyTime() : 0);
    this.answerMsMax = index % 3 === 0 ? 0.4 * intervalMs : 50;
    this.lives = Array.from({ length: 6 }, () => period(anyTime()));
  }

  textAt(timeMs: number): string {
    const tasks = this.lives.flatMap((life, id) => (isWithin(timeMs, life) ? `task{id="${id}"} 1\n` : []));
    return `# TYPE read_total counter\n${tasks.join('')}read_total ${Math.floor(timeMs)}\n`;
  }
}
