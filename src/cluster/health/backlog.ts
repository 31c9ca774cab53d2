// A node's progress with its backlog of copies, and the time left at its pace of the last minute.
import { minuteMs, secondMs } from '../../base/index.ts';

/** A shorter time says nothing about the pace. */
const paceMsMin = 5 * secondMs;

export interface BacklogStatus {
  /** Marks that could be cleared now if their owners answered. */
  readonly dueCount: number;
  /** Marks cleared since the node last had none that were due. */
  readonly doneCount: number;
  /** Undefined if no pace is known yet, or the backlog does not get shorter. */
  readonly leftMs: number | undefined;
}

interface Reading {
  readonly atMs: number;
  readonly clearedCount: number;
}

export class Backlog {
  /** Of the last minute, the oldest first. */
  #readings: readonly Reading[] = [];
  #clearedAtRest = 0;

  /** `clearedCount`: marks cleared since the start. */
  status(atMs: number, dueCount: number, clearedCount: number): BacklogStatus {
    if (dueCount === 0) {
      this.#readings = [];
      this.#clearedAtRest = clearedCount;
      return { dueCount, doneCount: 0, leftMs: undefined };
    }
    const kept = this.#readings.filter((reading) => atMs - reading.atMs <= minuteMs);
    const last = kept.at(-1);
    this.#readings = last && atMs - last.atMs < secondMs ? kept : [...kept, { atMs, clearedCount }];
    const first = this.#readings[0] ?? { atMs, clearedCount };
    const elapsedMs = atMs - first.atMs;
    const clearedSince = clearedCount - first.clearedCount;
    const isPaced = elapsedMs >= paceMsMin && clearedSince > 0;
    return {
      dueCount,
      doneCount: clearedCount - this.#clearedAtRest,
      leftMs: isPaced ? Math.round((dueCount * elapsedMs) / clearedSince) : undefined,
    };
  }
}
