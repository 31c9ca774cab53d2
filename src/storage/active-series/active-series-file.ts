// Keeps the active series in the file `active-series` while there are limits of series (docs/formats/active-series.md). After a restart
// the WAL may hold only seconds, and a flood would take the places of the series that it lacks. No write waits for the file, and a node
// also runs without it. It is saved at every stop, because the first limit may come with the next start.
import { discard, errorMessage, reportIfBug, secondMs } from '../../base/index.ts';
import type { Timer } from '../../ports/index.ts';
import type { StoragePorts } from '../contracts.ts';
import { hasRoom } from '../space/reserve.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import type { ActiveSeries } from './active-series.ts';

const lookMs = 5 * secondMs;
/** The file is saved every second round, and when this fraction of the series is not in it. */
const unsavedFractionMax = 0.02;
const roundsPerSave = 2;

type Ports = Pick<StoragePorts, 'disk' | 'clock' | 'log'>;

export class ActiveSeriesFile {
  readonly #series: ActiveSeries;
  readonly #ports: Ports;
  readonly #files: StateFiles;
  #saved = { addedCount: 0, round: 0 };
  #saving: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #isClosed = false;

  /** Adds the content of the file to `series`. */
  constructor(series: ActiveSeries, ports: Ports, onFatal: (error: unknown) => void) {
    this.#series = series;
    this.#ports = ports;
    this.#files = new StateFiles(ports.disk, onFatal, '.');
    try {
      const content = this.#files.load(stateFiles.activeSeries.name);
      if (content) series.restore(content);
    } catch (error) {
      reportIfBug(error);
      ports.log.warn('active-series-not-read', { file: stateFiles.activeSeries.name, reason: errorMessage(error) });
    }
  }

  /** To be called when the limits are known, and whenever they change. */
  follow(): void {
    this.#timer?.cancel();
    this.#timer = this.#ports.clock.setTimer(lookMs, () => {
      this.#saving = this.#saving.then(() => this.#look());
    });
  }

  async #look(): Promise<void> {
    if (this.#isDue || !this.#series.limitsSeries) await this.#save();
    if (this.#series.limitsSeries && !this.#isClosed) this.follow();
  }

  get #isDue(): boolean {
    const { addedCount, round, size } = this.#series.progress;
    return (
      addedCount - this.#saved.addedCount > unsavedFractionMax * size || round - this.#saved.round >= roundsPerSave
    );
  }

  /** Without limits, it removes the file: nothing would keep it up to date. */
  async #save(isWanted = this.#series.limitsSeries): Promise<void> {
    const { disk, log } = this.#ports;
    this.#saved = this.#series.progress;
    try {
      if (!isWanted) {
        if (disk.exists(stateFiles.activeSeries.name)) disk.removeFile(stateFiles.activeSeries.name);
      } else if (hasRoom(disk)) {
        const content = this.#series.encode();
        await this.#files.saveAsync(stateFiles.activeSeries.name, content);
        discard(content);
      }
    } catch (error) {
      reportIfBug(error);
      log.warn('active-series-not-saved', { file: stateFiles.activeSeries.name, reason: errorMessage(error) });
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#saving;
    await this.#save(this.#series.limitsSeries || this.#series.progress.size > 0);
  }
}
