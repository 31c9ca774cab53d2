// A head that is larger than one kernel's memory can be. It consists of lanes, each a Head for a fixed range of partitions. To its writer
// it is one head: a reference is a lane's own × lanes + lane, so the WAL and other nodes do not see lanes. A reader may take each lane for
// a head of its own.
//
// Invariants:
// - A generation has the same slot in all lanes.
// - An append changes all lanes or none.
// - Every method is synchronous. Threads may do the work of the lanes (`LaneRunner`), but only until the method returns.
//
// A batch is staged in a head without series, the desk, and divided from there. A single lane is its own desk, and nothing is copied.
import { assert, concatenated, mib, present, sumOf } from '../base/index.ts';
import {
  type AppendOutcome,
  type GenerationStats,
  type HeadStats,
  rejectedRef,
  type SeriesBody,
  type StagedBatch,
} from './head-contract.ts';
import { type HeadCall, headBytesMin } from './head-kernel.ts';
import { Head, type HeadOptions } from './head.ts';
import { laneOf, refOf, Registration, type RunCalls } from './lanes-registration.ts';
import type { SampleBatch } from './sample-batch.ts';

export const lanesMax = 32;
/** With less, what a kernel reserves for the worst case leaves little room for samples. */
export const laneBytesMin = 16 * mib;

export interface LaneWork {
  /** `calls[i]` is to be made in `memories[i]`. */
  readonly memories: readonly WebAssembly.Memory[];
  readonly calls: readonly (HeadCall | undefined)[];
  /** The number of threads that it is worth. */
  readonly threadsCount: number;
  /** Makes a call in the writer's own thread. */
  readonly make: (lane: number, call: HeadCall) => void;
  /** What the writer has to do while the calls are made. If it throws, the calls still end first. */
  readonly meanwhile?: (() => void) | undefined;
}

/** Has other threads make calls of kernels. */
export interface LaneRunner {
  /** Returns when all calls have ended. Returns false if there are no threads now; then it has done nothing. */
  run(work: LaneWork): boolean;
}

export interface LanesOptions extends HeadOptions {
  /** A power of two, at most `lanesMax`. The lanes share `bytesMax` equally, unless that leaves each less than `laneBytesMin`. */
  readonly lanesCount: number;
  readonly runner?: LaneRunner | undefined;
}

/** A lane in which its rows of the batch are staged. */
interface Share {
  readonly lane: number;
  readonly head: Head;
  /** For each of its rows, that of the whole batch. */
  readonly rows: Uint32Array;
}

/** Less work than this is not worth waking another thread. */
const samplesPerThread = 500;
const seriesPerThread = 50;

export class Lanes {
  /** Post these to other threads, for HeadReader.attach. */
  readonly memories: readonly WebAssembly.Memory[];
  readonly #heads: readonly Head[];
  readonly #desk: Head;
  readonly #bits: number;
  readonly #runner: LaneRunner | undefined;

  constructor(module: WebAssembly.Module, { lanesCount, runner, ...options }: LanesOptions) {
    this.#bits = Math.log2(lanesCount);
    assert(Number.isInteger(this.#bits) && lanesCount <= lanesMax, `${lanesCount} lanes are possible`);
    const bytesMax = Math.max(Math.min(options.bytesMax, laneBytesMin), options.bytesMax / lanesCount);
    this.#heads = Array.from({ length: lanesCount }, () => Head.create(module, { ...options, bytesMax }));
    this.#desk = lanesCount === 1 ? this.#head(0) : Head.create(module, { bytesMax: headBytesMin });
    this.memories = this.#heads.map(({ memory }) => memory);
    this.#runner = runner;
  }

  get lanesCount(): number {
    return this.#heads.length;
  }

  #head(lane: number): Head {
    return this.#heads[lane] as Head;
  }

  /** `meanwhile` may only read the lanes, as any reader does. It is called while threads make the calls, or after them. */
  #run(calls: readonly (HeadCall | undefined)[], threadsCount: number, meanwhile?: () => void): void {
    const make = (lane: number, call: HeadCall): void => this.#head(lane).run(call);
    const work = { memories: this.memories, calls, threadsCount, make, meanwhile };
    if (threadsCount > 1 && this.#bits > 0 && this.#runner?.run(work)) return;
    for (const [lane, call] of calls.entries()) if (call) make(lane, call);
    meanwhile?.();
  }

  // ---- series and generations; see Head for the methods without a comment ----

  reset(random?: HeadOptions['random']): void {
    for (const head of this.#heads) head.reset(random);
  }

  register(labels: Uint8Array, fingerprint: Uint8Array): number {
    const lane = laneOf(fingerprint, this.#bits);
    return refOf(lane, this.#head(lane).register(labels, fingerprint), this.#bits);
  }

  /**
   * Begins to register many series. It must be finished before the next one begins. `meanwhile` is called once or more, and may read the
   * series and the staged batch. Throws HEAD_MEMORY_FULL.
   */
  registration(meanwhile?: () => void): Registration {
    const run: RunCalls = (calls, count, work) => this.#run(calls, Math.floor(count / seriesPerThread), work);
    return new Registration(this.#heads, run, meanwhile);
  }

  /** A test for the references that are registered now. */
  registered(): (ref: number) => boolean {
    const counts = this.#heads.map(({ seriesCount }) => seriesCount);
    const bits = this.#bits;
    return (ref) => ref >>> bits < (counts[ref & (counts.length - 1)] as number);
  }

  openGeneration(): number {
    const slots = this.#heads.map((head) => head.openGeneration());
    assert(new Set(slots).size === 1, 'all lanes use the same slots');
    return present(slots[0], 'slot');
  }

  freezeGeneration(slot: number): void {
    for (const head of this.#heads) head.freezeGeneration(slot);
  }

  dropGeneration(slot: number): void {
    for (const head of this.#heads) head.dropGeneration(slot);
  }

  stats(): Pick<HeadStats, 'seriesCount' | 'bytes' | 'bytesMax' | 'registryBytes'> {
    const all = this.#heads.map((head) => head.stats());
    return {
      seriesCount: sumOf(all, (each) => each.seriesCount),
      bytes: sumOf(all, (each) => each.bytes),
      bytesMax: sumOf(all, (each) => each.bytesMax),
      registryBytes: sumOf(all, (each) => each.registryBytes),
    };
  }

  /** The fraction of its memory that the fullest lane uses. */
  get fullestFraction(): number {
    return Math.max(...this.#heads.map((head) => head.stats()).map(({ bytes, bytesMax }) => bytes / bytesMax));
  }

  /** The figures of a generation in each lane. */
  laneStats(slot: number): GenerationStats[] {
    return this.#heads.map((head) => head.generationStats(slot));
  }

  generationStats(slot: number): GenerationStats {
    return this.laneStats(slot).reduce((sum, each) => ({
      state: sum.state,
      bytes: sum.bytes + each.bytes,
      seriesCount: sum.seriesCount + each.seriesCount,
      samplesCount: sum.samplesCount + each.samplesCount,
      minMs: sum.samplesCount === 0 || each.minMs < sum.minMs ? each.minMs : sum.minMs,
      maxMs: sum.samplesCount === 0 || each.maxMs > sum.maxMs ? each.maxMs : sum.maxMs,
    }));
  }

  deadSeriesFraction(): number {
    const deadCount = sumOf(this.#heads, (head) => head.deadSeriesFraction() * head.seriesCount);
    return deadCount / Math.max(1, this.stats().seriesCount);
  }

  /** `refs` are the lane's own. */
  outlineSeries(lane: number, slot: number, refs: Uint32Array): Uint8Array<ArrayBuffer> {
    return this.#head(lane).outlineSeries(slot, refs);
  }

  // ---- the staged batch ----

  stage(rowsCount: number, samplesCount: number): StagedBatch {
    return this.#desk.stage(rowsCount, samplesCount);
  }

  stageCopy(columns: SampleBatch): void {
    this.#desk.stageCopy(columns);
  }

  get staged(): StagedBatch {
    return this.#desk.staged;
  }

  encodeSamples(): Uint8Array {
    return this.#desk.encodeSamples();
  }

  decodeSamples(payload: Uint8Array): StagedBatch {
    return this.#desk.decodeSamples(payload);
  }

  decodeRecords(payloads: readonly Uint8Array[]): StagedBatch {
    return this.#desk.decodeRecords(payloads);
  }

  hasValidTimestamps(): boolean {
    return this.#desk.hasValidTimestamps();
  }

  keepGroups(kept: Uint16Array): ReturnType<Head['keepGroups']> {
    return this.#desk.keepGroups(kept);
  }

  /** Stages in each lane its rows of the batch. Callers change the references of a batch in place, so this is done for each use. */
  #divide(): Share[] {
    return this.#desk.divideRows(this.#bits).flatMap(({ rows, ...columns }, lane) => {
      if (rows.length === 0) return [];
      const head = this.#head(lane);
      head.stageCopy(columns);
      return { lane, head, rows };
    });
  }

  /** The heads in which the batch is staged for functions that need its series. */
  #holders(): readonly Head[] {
    return this.#bits === 0 ? this.#heads : this.#divide().map(({ head }) => head);
  }

  /** If it throws, some lanes may have kept their bodies. A body without a sample is never read. */
  keepBodies(slot: number, bodies: readonly SeriesBody[]): void {
    if (this.#bits === 0) return this.#desk.keepBodies(slot, bodies);
    for (const [lane, ofLane] of Map.groupBy(bodies, ({ ref }) => ref & (this.lanesCount - 1))) {
      const own = ofLane.map(({ ref, timestampMs, encoded }) => ({ ref: ref >>> this.#bits, timestampMs, encoded }));
      this.#head(lane).keepBodies(slot, own);
    }
  }

  /**
   * `meanwhile` may read the series and the staged batch, of which it gets the share of each lane. If it throws, the batch has been
   * appended.
   */
  append(slot: number, meanwhile?: (lanes: readonly Pick<Head, 'stagedCells'>[]) => void): AppendOutcome {
    if (this.#bits === 0) {
      const outcome = this.#desk.append(slot);
      meanwhile?.(this.#heads);
      return outcome;
    }
    const shares = this.#divide();
    const calls: (HeadCall | undefined)[] = this.#heads.map(() => undefined);
    for (const { lane, head } of shares) calls[lane] = head.reserveAppend(slot);
    const threadsCount = Math.floor(this.staged.samplesCount / samplesPerThread);
    this.#run(calls, threadsCount, meanwhile && (() => meanwhile(shares.map(({ head }) => head))));
    const outcomes = shares.map(({ lane, head, rows }) => ({ lane, rows, outcome: head.appendOutcome() }));
    const firstUsed = outcomes.map(({ lane, outcome }) => refsOfLane(lane, outcome.firstUsed, this.#bits));
    const lateRows = outcomes.map(({ rows, outcome }) => outcome.lateRows.map((row) => rows[row] as number));
    return {
      appended: sumOf(outcomes, ({ outcome }) => outcome.appended),
      duplicates: sumOf(outcomes, ({ outcome }) => outcome.duplicates),
      firstUsed: concatenated(Uint32Array, firstUsed),
      lateRows: concatenated(Uint32Array, lateRows),
    };
  }

  markPassing(): void {
    for (const head of this.#holders()) head.markPassing();
  }

  clearPassing(): void {
    for (const head of this.#heads) head.clearPassing();
  }

  setGroups(groupOf: Uint16Array): void {
    for (const head of new Set([this.#desk, ...this.#heads])) head.setGroups(groupOf);
  }

  groupRows(): ReturnType<Head['groupRows']> {
    if (this.#bits === 0) return this.#desk.groupRows();
    const whole = this.staged;
    const found = new Set<number>();
    let samplesCount = 0;
    for (const { head, rows } of this.#divide()) {
      const grouped = head.groupRows();
      samplesCount += grouped.samplesCount;
      for (const group of grouped.groups) found.add(group);
      const { refs, groups } = head.staged;
      for (let own = 0; own < rows.length; own++) {
        const row = rows[own] as number;
        whole.groups[row] = groups[own] as number;
        if (refs[own] === rejectedRef) whole.refs[row] = rejectedRef;
      }
    }
    return { groups: Uint16Array.from(found), samplesCount };
  }

  stagedCells(): Float64Array<ArrayBuffer> {
    if (this.#bits === 0) return this.#desk.stagedCells();
    const ofLanes = this.#holders().map((head) => head.stagedCells());
    return concatenated(Float64Array, ofLanes);
  }

  fingerprintSum(): bigint {
    const sum = this.#holders().reduce((total, head) => total + head.fingerprintSum(), 0n);
    return BigInt.asUintN(64, sum);
  }
}

function refsOfLane(lane: number, ownRefs: Uint32Array, laneBits: number): Uint32Array {
  const refs = new Uint32Array(ownRefs.length);
  for (let i = 0; i < refs.length; i++) refs[i] = refOf(lane, ownRefs[i] as number, laneBits);
  return refs;
}
