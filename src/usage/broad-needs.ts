// Finds the metrics that a broad read may need: those of which its selector finds a recent series. If that can't be found out, the read
// may need any metric.
import { reportIfBug, secondMs } from '../base/index.ts';
import { tenantLabel } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import type { LabelRequest } from '../promql/index.ts';
import { parseSelector } from '../promql/parse/index.ts';
import type { KnownBroadRead } from './last-reads.ts';

/** For all selectors of a report together. */
const lookupsMsMax = 10 * secondMs;

/** The names of the metrics in the whole cluster that a request finds. Rejects if some may be missing. */
export type FindMetrics = (tenant: string, request: LabelRequest, timeoutMs: number) => Promise<readonly string[]>;

/** Serves one report. */
export class BroadNeeds {
  readonly #clock: Clock;
  readonly #findMetrics: FindMetrics;
  readonly #sinceMs: number;
  /** Several users may have read the same selector. */
  readonly #found = new Map<string, ReadonlySet<string> | 'any'>();
  #deadlineMs: number | undefined;

  /** A series is recent if it has a sample from `sinceMs` on. */
  constructor(clock: Clock, findMetrics: FindMetrics, sinceMs: number) {
    this.#clock = clock;
    this.#findMetrics = findMetrics;
    this.#sinceMs = sinceMs;
  }

  async of(tenant: string, { needs }: KnownBroadRead): Promise<ReadonlySet<string> | 'any'> {
    if (typeof needs !== 'string') return needs;
    const key = `${tenant} ${needs}`;
    const found = this.#found.get(key) ?? (await this.#find(tenant, needs));
    this.#found.set(key, found);
    return found;
  }

  async #find(tenant: string, selector: string): Promise<ReadonlySet<string> | 'any'> {
    const clock = this.#clock;
    const leftMs = (this.#deadlineMs ??= clock.monotonicMs() + lookupsMsMax) - clock.monotonicMs();
    if (leftMs <= 0) return 'any';
    try {
      // A selector that was cut does not parse. Only a reader of several tenants sees their label, so the lookup leaves it out.
      const matchers = parseSelector(selector).filter(({ name }) => name !== tenantLabel);
      const range = { startMs: this.#sinceMs, endMs: Number.MAX_SAFE_INTEGER };
      return new Set(await this.#findMetrics(tenant, { selectors: [matchers], ...range }, leftMs));
    } catch (error) {
      return reportIfBug(error) ?? 'any';
    }
  }
}
