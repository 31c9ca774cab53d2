// The contents of a slot of the board (row-board.ts). The owner writes a task and some stored series, and a helper replaces them by their
// rows. Both threads run the same build, so this is no format that must last.
//
// request  {bytes of the task u32, words of the series u32, the task as JSON, padded to 4, the series as the storage has packed them}.
// rows     {values f64 of each series and step, counts u32 of each series, presence u8 of each series and step}.
import { utf8Text } from '../../base/index.ts';
import { type EngineKernels, newEvaluation } from '../operators/evaluation.ts';
import { expectAll, Row } from '../operators/operator.ts';
import { operatorOfTask, type RowTask } from '../operators/row-task.ts';
import type { PortableList, QueryControl, SelectedSeries } from '../queryable.ts';
import { slotBytes } from './row-board.ts';

const requestHeaderBytes = 8;
/** The counts of a series: its steps with a value, the samples that were read, and those that were held. */
const countsPerSeries = 3;

/** The most rows that fit into a slot. */
export const rowsCountMax = (stepsCount: number): number =>
  Math.floor(slotBytes / (Row.bytes(stepsCount) + 4 * countsPerSeries));

export const encodeTask = (task: RowTask): Uint8Array => new TextEncoder().encode(JSON.stringify(task));

function seriesWords(slot: Uint8Array, taskBytes: number): Uint32Array {
  const start = requestHeaderBytes + 4 * Math.ceil(taskBytes / 4);
  return new Uint32Array(slot.buffer, slot.byteOffset + start, (slot.length - start) / 4);
}

/** Returns how many of the series it has written. */
export function writeRequest(
  slot: Uint8Array,
  task: Uint8Array,
  list: PortableList,
  indexes: readonly number[],
): number {
  slot.set(task, requestHeaderBytes);
  const { seriesCount, wordsCount } = list.pack(indexes, seriesWords(slot, task.length));
  new Uint32Array(slot.buffer, slot.byteOffset, 2).set([task.length, wordsCount]);
  return seriesCount;
}

export class BatchRows {
  readonly #stepsCount: number;
  readonly #values: Float64Array;
  readonly #counts: Uint32Array;
  readonly #presence: Uint8Array;

  constructor({ buffer, byteOffset }: Uint8Array, seriesCount: number, stepsCount: number) {
    this.#stepsCount = stepsCount;
    this.#values = new Float64Array(buffer, byteOffset, seriesCount * stepsCount);
    this.#counts = new Uint32Array(buffer, byteOffset + this.#values.byteLength, countsPerSeries * seriesCount);
    this.#presence = new Uint8Array(
      buffer,
      this.#counts.byteOffset + this.#counts.byteLength,
      seriesCount * stepsCount,
    );
  }

  write(index: number, row: Row, loadedCount: number, heldCount: number): void {
    const counts = this.#counts;
    counts[countsPerSeries * index] = row.presentCount;
    counts[countsPerSeries * index + 1] = loadedCount;
    counts[countsPerSeries * index + 2] = heldCount;
    if (this.#stepsCount === 1) this.#values[index] = row.values[0] as number;
    else this.#values.set(row.values, index * this.#stepsCount);
    if (row.presentCount > 0 && !row.isFull) this.#presence.set(row.presence, index * this.#stepsCount);
  }

  read(index: number, into: Row): void {
    const presentCount = this.#counts[countsPerSeries * index] as number;
    if (presentCount === 0) return into.clear();
    const first = index * this.#stepsCount;
    const end = (index + 1) * this.#stepsCount;
    if (this.#stepsCount === 1) into.values[0] = this.#values[index] as number;
    else into.values.set(this.#values.subarray(first, end));
    if (presentCount === this.#stepsCount) return into.markFull();
    into.presence.set(this.#presence.subarray(first, end));
    into.presentCount = presentCount;
    into.histograms = undefined;
  }

  loadedCount(index: number): number {
    return this.#counts[countsPerSeries * index + 1] as number;
  }

  heldCount(index: number): number {
    return this.#counts[countsPerSeries * index + 2] as number;
  }
}

/** Gives the series that `PortableList.pack` has written in another thread. Throws if this thread cannot read the same samples. */
export type UnpackSeries = (words: Uint32Array) => readonly SelectedSeries[];

/** A helper's work: replaces the request in a slot by its rows. Throws what the storage and `control` throw. */
export function computeBatch(
  slot: Uint8Array,
  unpack: UnpackSeries,
  control: QueryControl,
  kernels: EngineKernels | undefined,
): void {
  const [taskBytes = 0, wordsCount = 0] = new Uint32Array(slot.buffer, slot.byteOffset, 2);
  const task = JSON.parse(utf8Text(slot.slice(requestHeaderBytes, requestHeaderBytes + taskBytes))) as RowTask;
  const series = unpack(seriesWords(slot, taskBytes).slice(0, wordsCount));
  const evaluation = newEvaluation({ lookbackDeltaMs: task.rangeMs, delayedNameRemoval: false, control, kernels });
  const operator = operatorOfTask(task, series, evaluation);
  const rows = new BatchRows(slot, series.length, task.stepsCount);
  const row = new Row(task.stepsCount);
  const { stats } = evaluation;
  expectAll(operator);
  for (let index = 0; index < series.length; index++) {
    stats.samplesLoadedCount = stats.samplesPeakCount = 0;
    operator.read(index, row);
    rows.write(index, row, stats.samplesLoadedCount, stats.samplesPeakCount);
  }
}
