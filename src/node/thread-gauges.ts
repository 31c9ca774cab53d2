// Measures one thread from the main thread. No worker has a timer for this, so an idle one is woken only when its figures are read.
//
// The delay of a worker's event loop is the time that a probe waits for it. The worker writes it to shared memory: an answer by
// message would include the delay of main.
import { getHeapStatistics, type HeapInfo } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { secondMs } from '../base/index.ts';

/** The words that a worker writes, in nanoseconds. */
const words = { delay: 0, finalCpu: 1 } as const;
const unanswered = -1n;
/** A worker that has worked less since its last probe has delayed nothing for longer. */
const workedMsMin = 10;

const secondsOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1e6;

export abstract class ThreadGauge {
  cpuSeconds = 0;
  heapBytes = 0;
  heapBytesMax = 0;
  #delayMs = 0;
  #earlierDelayMs = 0;

  /** The longest of this period and the one before. */
  get delaySeconds(): number {
    return Math.max(this.#delayMs, this.#earlierDelayMs) / secondMs;
  }

  noteDelay(delayMs: number): void {
    this.#delayMs = Math.max(this.#delayMs, delayMs);
  }

  beginPeriod(): void {
    this.#earlierDelayMs = this.#delayMs;
    this.#delayMs = 0;
  }

  /** Updates CPU time and heap. Never rejects, but may never resolve. */
  abstract read(): Promise<void>;

  protected note(cpu: NodeJS.CpuUsage, heap: HeapInfo): void {
    this.cpuSeconds = Math.max(this.cpuSeconds, secondsOf(cpu));
    this.heapBytes = heap.used_heap_size;
    this.heapBytesMax = heap.heap_size_limit;
  }
}

export class MainGauge extends ThreadGauge {
  async read(): Promise<void> {
    this.note(process.threadCpuUsage(), getHeapStatistics());
  }
}

export const newGaugeMemory = (): SharedArrayBuffer =>
  new SharedArrayBuffer(Object.keys(words).length * BigInt64Array.BYTES_PER_ELEMENT);

export class WorkerGauge extends ThreadGauge {
  readonly #worker: Worker;
  readonly #words: BigInt64Array;
  #probedNs = 0n;
  #workedMs = 0;
  #isReading = false;

  /** The worker gives the same `memory` to `serveGauge`. */
  constructor(worker: Worker, memory: SharedArrayBuffer) {
    super();
    this.#worker = worker;
    this.#words = new BigInt64Array(memory);
  }

  /** Node interrupts the worker for this, so it also answers in the middle of long work. */
  async read(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      this.note(...(await Promise.all([this.#worker.cpuUsage(), this.#worker.getHeapStatistics()])));
    } catch {
      // It has not begun to run, or has ended.
    }
    this.#isReading = false;
  }

  /** Notes how long the last probe has waited, and sends the next. */
  probe(): void {
    const nowNs = process.hrtime.bigint();
    const delayNs = Atomics.load(this.#words, words.delay);
    this.noteDelay(Number(delayNs === unanswered ? nowNs - this.#probedNs : delayNs) / 1e6);
    if (delayNs === unanswered) return;
    const workedMs = this.#worker.performance.eventLoopUtilization().active;
    const isDue = workedMs - this.#workedMs >= workedMsMin;
    Atomics.store(this.#words, words.delay, isDue ? unanswered : 0n);
    if (!isDue) return;
    this.#workedMs = workedMs;
    this.#probedNs = nowNs;
    this.#worker.postMessage(nowNs);
  }

  /** After its end. A worker that was killed has not written it. */
  get finalCpuSeconds(): number {
    return Math.max(this.cpuSeconds, Number(Atomics.load(this.#words, words.finalCpu)) / 1e9);
  }
}

/** In a worker: returns the function that answers a probe. */
export function serveGauge(memory: SharedArrayBuffer): (probedNs: bigint) => void {
  const shared = new BigInt64Array(memory);
  process.on('exit', () => {
    Atomics.store(shared, words.finalCpu, BigInt(Math.round(secondsOf(process.threadCpuUsage()) * 1e9)));
  });
  return (probedNs) => void Atomics.store(shared, words.delay, process.hrtime.bigint() - probedNs);
}
