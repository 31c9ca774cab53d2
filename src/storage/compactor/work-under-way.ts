// Reports which flush or merge is being written, and how far it is. The compactor's thread may answer no calls for minutes in that time, so
// it reports before the work begins and about once a second until it has finished.
import { secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { CompactorWork } from '../contracts.ts';

const tellIntervalMs = secondMs;

export interface WorkReport extends Disposable {
  /** Counts further samples as done. */
  readonly advance: (samplesCount: number) => void;
}

export class WorkUnderWay {
  readonly #clock: Clock;
  /** In the order in which they began. */
  readonly #running = new Set<{ work: CompactorWork }>();
  #toldMs = 0;
  /** Called after each change. Must not throw, because a failed report must not end the writing of a part. */
  onChange: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The flush if there is one, and otherwise the merge that began first. */
  get current(): CompactorWork | undefined {
    const running = Array.from(this.#running, ({ work }) => work);
    return running.find(({ kind }) => kind === 'flush') ?? running[0];
  }

  /** Reports `work` until the result is disposed of. */
  begin(work: Omit<CompactorWork, 'startedMs' | 'samplesDoneCount'>): WorkReport {
    const own = { work: { ...work, startedMs: this.#clock.nowMs(), samplesDoneCount: 0 } };
    this.#running.add(own);
    this.#tell();
    return {
      advance: (samplesCount) => {
        own.work = { ...own.work, samplesDoneCount: own.work.samplesDoneCount + samplesCount };
        if (this.#clock.monotonicMs() - this.#toldMs >= tellIntervalMs) this.#tell();
      },
      [Symbol.dispose]: () => {
        this.#running.delete(own);
        this.#tell();
      },
    };
  }

  #tell(): void {
    this.#toldMs = this.#clock.monotonicMs();
    this.onChange();
  }
}
