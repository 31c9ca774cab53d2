// The latest status of the compactor. While the compactor writes a part, it may answer no calls for
// minutes. It sends reports instead, so that metrics and the storage page never wait.
import type { CompactorReport } from '../../storage/index.ts';

export class CompactorReports {
  readonly #ask: () => Promise<CompactorReport>;
  #told: CompactorReport | undefined;
  readonly #waiting = new Set<(report: CompactorReport) => void>();

  constructor(ask: () => Promise<CompactorReport>) {
    this.#ask = ask;
  }

  /** Takes a report that the compactor sends before, during and after the writing of a part. */
  take(report: CompactorReport): void {
    this.#told = report;
    for (const resolve of this.#waiting) resolve(report);
    this.#waiting.clear();
  }

  /**
   * The current status; while a part is written, it may be about a second old. Rejects with RPC_CLOSED if the compactor
   * has ended.
   */
  async latest(): Promise<CompactorReport> {
    if (this.#told?.work) return this.#told;
    const { promise: told, resolve } = Promise.withResolvers<CompactorReport>();
    this.#waiting.add(resolve);
    try {
      return await Promise.race([this.#ask(), told]);
    } finally {
      this.#waiting.delete(resolve);
    }
  }
}
