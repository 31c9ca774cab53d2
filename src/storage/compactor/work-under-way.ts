// Reports which part the compactor is writing, and how far it is. The compactor's thread may answer no calls for minutes in that time, so
// it reports before it begins and about once a second until it has finished.
import { secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { CompactorWork } from '../contracts.ts';
import type { SeriesSource } from '../part/index.ts';

const tellIntervalMs = secondMs;

export class WorkUnderWay {
  readonly #clock: Clock;
  #work: Omit<CompactorWork, 'samplesDoneCount'> | undefined;
  #samplesDoneCount = 0;
  #toldMs = 0;
  /** Called after each change. Must not throw, because a failed report must not end the writing of a part. */
  onChange: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get current(): CompactorWork | undefined {
    return this.#work && { ...this.#work, samplesDoneCount: this.#samplesDoneCount };
  }

  /** Reports `work` until the result is disposed of. After that, the work that it has interrupted is reported again. */
  begin(work: Omit<CompactorWork, 'startedMs' | 'samplesDoneCount'>): Disposable {
    const interrupted = this.current;
    this.#work = { ...work, startedMs: this.#clock.nowMs() };
    this.#samplesDoneCount = 0;
    this.#tell();
    return {
      [Symbol.dispose]: () => {
        this.#work = interrupted;
        this.#samplesDoneCount = interrupted?.samplesDoneCount ?? 0;
        this.#tell();
      },
    };
  }

  /** Returns the same source, but counts the samples that are read from it as done. */
  following(source: SeriesSource): SeriesSource {
    return {
      next: () => {
        const series = source.next();
        this.#samplesDoneCount += series?.samples.count ?? 0;
        if (this.#clock.monotonicMs() - this.#toldMs >= tellIntervalMs) this.#tell();
        return series;
      },
    };
  }

  #tell(): void {
    this.#toldMs = this.#clock.monotonicMs();
    this.onChange();
  }
}
