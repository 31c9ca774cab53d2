// Keeps earlier releases out of a directory that holds companions (src/model/companions.ts). They would lose histograms and exemplars, and
// show start timestamps as series. So before the first companion is written, MANIFEST gets a version that they refuse to open.
import { hasCode, reportIfBug, type TimbalaError } from '../../base/index.ts';

export class CompanionAllowance {
  #isGiven: boolean;
  #asked: Promise<void> | undefined;
  readonly #ask: () => Promise<void>;
  readonly #busy: (reason: string) => TimbalaError;

  /** `ask` resolves when MANIFEST has that version. `busy` makes the error for writers that must wait. */
  constructor(isGiven: boolean, ask: () => Promise<void>, busy: (reason: string) => TimbalaError) {
    this.#isGiven = isGiven;
    this.#ask = ask;
    this.#busy = busy;
  }

  /** Runs `store`. If it fails because companions are not allowed yet, this waits for the permission and runs it once more. */
  store<Result>(store: () => Result): Result | Promise<Result> {
    try {
      return store();
    } catch (error) {
      if (!this.#asked || !hasCode(error, 'LANE_BUSY')) throw error;
      return this.#asked.then(store);
    }
  }

  /** Throws LANE_BUSY until companions may be written. */
  assert(): void {
    if (this.#isGiven) return;
    this.request().catch(reportIfBug); // the next write asks again
    throw this.#busy('the data directory is being made ready for its first histograms, start timestamps or exemplars');
  }

  get isGiven(): boolean {
    return this.#isGiven;
  }

  /** Asks for the permission, and resolves when companions may be written. Throws LANE_BUSY. */
  request(): Promise<void> {
    this.#asked ??= this.#askOnce();
    return this.#asked;
  }

  async #askOnce(): Promise<void> {
    try {
      await this.#ask();
      this.#isGiven = true;
    } catch (error) {
      reportIfBug(error);
      throw this.#busy(
        `the data directory could not be made ready for histograms, start timestamps and exemplars (${String(error)})`,
      );
    } finally {
      this.#asked = undefined;
    }
  }
}
