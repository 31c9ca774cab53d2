// Figures of this node for operators, shown here and on its peers: version, memory, disk and load. They are updated
// with the node's own metrics, every 15 seconds, so that a request for them causes no work in other threads.
import type { MemberVitals } from '../../cluster/index.ts';
import { minuteMs } from '../../base/index.ts';
import type { CollectedStatus } from '../metrics/node-metrics.ts';

/** Two updates may be close together: one by the node, one by a Prometheus that scrapes it. */
const spanMsMin = 5_000;

interface Reading {
  readonly atMs: number;
  readonly count: number;
}

/** Growth of a counter per minute, measured over the last minute. */
class MinuteRate {
  #readings: readonly Reading[] = [];

  /** `atMs` is monotonic. Undefined until there are two readings that are far enough apart. */
  perMinute(atMs: number, count: number): number | undefined {
    this.#readings = [...this.#readings.filter((reading) => atMs - reading.atMs <= minuteMs), { atMs, count }];
    const first = this.#readings[0] ?? { atMs, count };
    const spanMs = atMs - first.atMs;
    return spanMs < spanMsMin ? undefined : Math.round(((count - first.count) * minuteMs) / spanMs);
  }
}

export class Vitals {
  readonly #samples = new MinuteRate();
  readonly #queries = new MinuteRate();
  #current: MemberVitals;

  constructor(version: string, startedMs: number) {
    this.#current = {
      version,
      webUrl: '',
      startedMs,
      residentBytes: 0,
      storedBytes: undefined,
      diskFreeBytes: undefined,
      isDiskFull: false,
      samplesPerMinute: undefined,
      queriesPerMinute: undefined,
    };
  }

  get current(): MemberVitals {
    return this.#current;
  }

  /** URL for browsers. It is known once the node listens. */
  setWebUrl(webUrl: string): void {
    this.#current = { ...this.#current, webUrl };
  }

  /** If a thread did not answer, its last figures stay. */
  note({ ingester, compactor, usage }: CollectedStatus, queriesCount: number, atMs: number): void {
    const last = this.#current;
    this.#current = {
      ...last,
      residentBytes: usage.residentBytes,
      storedBytes: ingester && compactor ? compactor.partsBytes + ingester.logBytes : last.storedBytes,
      // Simulated disks have infinite space, which JSON can't carry.
      diskFreeBytes: compactor ? Math.min(compactor.diskFreeBytes, Number.MAX_SAFE_INTEGER) : last.diskFreeBytes,
      isDiskFull: compactor?.isDiskFull ?? last.isDiskFull,
      samplesPerMinute: ingester ? this.#samples.perMinute(atMs, ingester.samplesTotal) : last.samplesPerMinute,
      queriesPerMinute: this.#queries.perMinute(atMs, queriesCount),
    };
  }
}
