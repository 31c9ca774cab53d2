// Writes lines to a file in the background. Adding a line never waits. Lines that the file does not take are dropped and counted, so a slow
// or full disk costs a bounded amount of memory. One operation is under way at a time, so a disk that hangs holds one thread of the pool.
import { errorMessage, mib, reportIfBug, secondMs } from '../../base/index.ts';
import { type AppendedFile, type Clock, type OpenAppendedFile, sleep, type Timer } from '../../ports/index.ts';

/** A write costs more than the line of a small query, so lines are collected for this long. */
const collectMs = 200;
/** So much is written without waiting for more. */
const batchLength = mib;
/** A file that needs this long for one batch does not keep up. */
const stallMs = 2 * secondMs;
/** Further lines are lost. Many large queries can end during one write, so a file that works gets more room. */
const waitingLengthMax = { stalled: 8 * mib, working: 64 * mib };
const newline = 0x0a;

/** The texts of waiting lines are made in one loop, which keeps that work out of the handling of each request. */
export interface WaitingLine {
  /** An estimate, which bounds the memory. */
  readonly length: number;
  /** It has no line break. */
  text(): string;
}

export interface LineFilePorts {
  readonly clock: Clock;
  readonly openAppended: OpenAppendedFile;
  /** `linesCount` is 0 if the file can't be opened while no line waits. */
  onLoss(linesCount: number, reason: string): void;
}

export class LineFile {
  /** True from a failure until the file works again. */
  isFailing = false;
  readonly #ports: LineFilePorts;
  #path: string | undefined;
  #file: AppendedFile | undefined;
  /** Set while the file is to be opened again. */
  #next: { readonly path: string | undefined } | undefined;
  #waiting: WaitingLine[] = [];
  #waitingLength = 0;
  #timer: Timer | undefined;
  #working: Promise<void> | undefined;
  /** The monotonic time at which the last batch began. */
  #batchMs = 0;
  /** The last line was written only in part, so the next write must begin a new line. */
  #isTorn = false;

  constructor(ports: LineFilePorts) {
    this.#ports = ports;
  }

  add(line: WaitingLine): void {
    const isStalled = this.#working !== undefined && this.#ports.clock.monotonicMs() - this.#batchMs >= stallMs;
    if (this.#waitingLength >= waitingLengthMax[isStalled ? 'stalled' : 'working'])
      return this.#lose(1, 'the file takes lines more slowly than they come');
    this.#waiting.push(line);
    this.#waitingLength += line.length;
    this.#plan();
  }

  #plan(): void {
    if (this.#waitingLength >= batchLength) void this.#work();
    else this.#timer ??= this.#ports.clock.setTimer(collectMs, () => void this.#work());
  }

  /** Writes the waiting lines, closes the file, and opens the one at `path`. Never rejects. */
  reopen(path: string | undefined): Promise<void> {
    this.#next = { path };
    return this.#work();
  }

  #work(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    return (this.#working ??= this.#turn().then(() => {
      this.#working = undefined;
      if (this.#next) return this.#work();
      if (this.#waiting.length > 0) this.#plan();
      return undefined;
    }));
  }

  async #turn(): Promise<void> {
    const next = this.#next;
    const lines = this.#waiting;
    this.#next = undefined;
    this.#waiting = [];
    this.#waitingLength = 0;
    this.#batchMs = this.#ports.clock.monotonicMs();
    if (lines.length > 0) await this.#write(lines.map((line) => line.text()));
    if (!next) return;
    await this.#file?.close().catch(reportIfBug);
    this.#path = next.path;
    this.#file = undefined;
    await this.#write([]);
  }

  async #write(lines: readonly string[]): Promise<void> {
    if (this.#path === undefined) return void (this.isFailing = false);
    const start = this.#isTorn && lines.length > 0 ? '\n' : '';
    const bytes = Buffer.from(lines.length > 0 ? `${start}${lines.join('\n')}\n` : '');
    let done = 0;
    try {
      this.#file ??= await this.#ports.openAppended(this.#path);
      while (done < bytes.length) {
        const count = await this.#file.write(bytes.subarray(done));
        done += count;
        if (count > 0) this.#isTorn = bytes[done - 1] !== newline;
        else if (this.#next) throw new Error('the pipe is full');
        else await sleep(this.#ports.clock, collectMs);
      }
      this.isFailing = false;
    } catch (error) {
      reportIfBug(error);
      const rest = bytes.subarray(Math.max(done, start.length));
      this.#lose(
        rest.reduce((count, byte) => count + Number(byte === newline), 0),
        errorMessage(error),
      );
    }
  }

  #lose(linesCount: number, reason: string): void {
    this.isFailing = true;
    this.#ports.onLoss(linesCount, reason);
  }
}
