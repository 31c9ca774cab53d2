// Writes log lines to a file descriptor, synchronously, so that none is lost when the process ends. Lines that can't be
// written are dropped and counted. A full disk or a missing reader must neither end the node nor fill its memory.
import fs from 'node:fs';
import { errorMessage, hasCode, reportIfBug, secondMs } from '../base/index.ts';

/** How long a line waits for a slow reader. */
const patienceMs = secondMs;
const pauseMs = 10;

export class LogOutput {
  readonly #descriptor: number;
  readonly #fields: Readonly<Record<string, unknown>>;
  #lostCount = 0;
  #reason = '';
  /** The last line was written only in part, so the next write must begin a new line. */
  #isTorn = false;

  /** `fields`: the common fields of all lines, for the line that reports the number of lost ones. */
  constructor(descriptor: number, fields: Readonly<Record<string, unknown>> = {}) {
    this.#descriptor = descriptor;
    this.#fields = fields;
  }

  /** Writes one line, which ends with a newline. Never throws. */
  write(line: string): void {
    const text = `${this.#isTorn ? '\n' : ''}${this.#lossLine()}${line}`;
    try {
      this.#writeAll(Buffer.from(text));
      this.#lostCount = 0;
    } catch (error) {
      reportIfBug(error);
      this.#lostCount++;
      this.#reason = errorMessage(error);
    }
  }

  #lossLine(): string {
    if (this.#lostCount === 0) return '';
    const time = new Date().toISOString();
    const facts = { event: 'log-lines-lost', linesCount: this.#lostCount, reason: this.#reason };
    return `${JSON.stringify({ level: 'warn', time, ...this.#fields, ...facts })}\n`;
  }

  #writeAll(bytes: Buffer): void {
    // After a lost line, later ones do not wait, so that the thread is not blocked by each of them.
    let leftMs = this.#lostCount > 0 ? 0 : patienceMs;
    for (let done = 0; done < bytes.length;) {
      try {
        done += fs.writeSync(this.#descriptor, bytes, done);
        this.#isTorn = done < bytes.length;
      } catch (error) {
        // EAGAIN: the pipe does not block, and is full.
        if (!hasCode(error, 'EAGAIN') || leftMs <= 0) throw error;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
        leftMs -= pauseMs;
      }
    }
  }
}
