// Threads that register and append for the lanes of the ingester's heads. They own nothing: the ingester prepares a call in each lane, and
// changes nothing until all are made. So generations, the WAL and readers keep the rules of a single thread.
//
// The threads start with the first work that is worth them, and end when there has been none for a while. The ingester makes every call
// that no thread takes. It therefore never depends on one, unless that dies in the middle of a call.
import { errorMessage, minuteMs, present, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import { type Channel, type Clock, type Log, sleep, type WorkerHandle } from '../../ports/index.ts';
import { HeadKernel, type LaneRunner, type LaneWork } from '../../wasm/index.ts';
import { LaneBoard } from './lane-board.ts';

type Memories = readonly WebAssembly.Memory[];

type LaneHandlers = {
  /** `share`: where among the lanes the thread looks first, from 0 to 1. So threads seldom try the same one. */
  readonly begin: (argument: { readonly board: SharedArrayBuffer; readonly share: number }) => void;
  readonly attach: (argument: { readonly head: number; readonly memories: Memories }) => void;
};

export interface LaneThreadsOptions {
  readonly clock: Clock;
  readonly log: Log;
  /** The threads at usual times, which may be none, and within `withAll`. */
  readonly count: number;
  readonly countMax: number;
  /** Starts a thread that calls `serveLanes`. */
  readonly spawn: () => WorkerHandle;
  readonly onFatal: (error: unknown) => void;
}

/** An ingester has no more heads, and the threads forget older ones. */
const headsMax = 2;
const idleMsMax = 10 * minuteMs;
/** If the threads leave calls for this long, the ingester makes them. */
const patienceMs = 20;
/** A call takes milliseconds. Counted in short waits, so that the time in which the whole process was stopped does not count. */
const secondsUntilLost = 60;
/** A thread blocks while there is work, and answers messages in between. */
const blockedMsMax = 50;

export class LaneThreads implements LaneRunner {
  readonly #options: LaneThreadsOptions;
  readonly #board = new LaneBoard();
  #threads: { readonly handle: WorkerHandle; readonly peer: RpcPeer<LaneHandlers> }[] = [];
  /** The heads that the threads were told, the oldest first. */
  #heads: { readonly head: number; readonly memories: Memories; isKnown: boolean }[] = [];
  #lastHead = 0;
  #usedMs = 0;
  /** A thread has died. New ones start after the next `tick`, so that a lasting cause does not keep the node busy. */
  #isResting = false;
  #hasAll = false;

  constructor(options: LaneThreadsOptions) {
    this.#options = options;
  }

  get #count(): number {
    return this.#hasAll ? this.#options.countMax : this.#options.count;
  }

  /** Gives `work` all processors: there are more threads, and the ingester makes calls too. The threads end with it. */
  async withAll<Result>(work: () => Promise<Result>): Promise<Result> {
    this.stop();
    this.#hasAll = true;
    try {
      return await work();
    } finally {
      this.#hasAll = false;
      this.stop();
    }
  }

  run(work: LaneWork): boolean {
    const { memories, calls, threadsCount, meanwhile } = work;
    if (this.#isResting || this.#count === 0) return false;
    this.#usedMs = this.#options.clock.monotonicMs();
    const { head, isKnown } = this.#heads.find((each) => each.memories === memories) ?? this.#attach(memories);
    if (!isKnown) return false;
    this.#board.offer(head, calls, threadsCount);
    try {
      meanwhile?.();
    } finally {
      this.#finish(head, work);
    }
    return true;
  }

  #finish(head: number, { calls, make }: LaneWork): void {
    const board = this.#board;
    // From the last lane, because the first thread begins with the first one.
    if (this.#hasAll || !board.waitForEnd(patienceMs))
      for (let lane = calls.length - 1; lane >= 0; lane--) board.take(head, lane, (call) => make(lane, call));
    let isDone = false;
    for (let seconds = 0; !isDone && seconds < secondsUntilLost; seconds++) isDone = board.waitForEnd(secondMs);
    if (isDone && !board.hasFailed) return;
    const error = new TimbalaError(
      'LANE_FAILED',
      'a thread failed while it changed the head; the next start replays the WAL',
    );
    this.#options.onFatal(error);
    throw error;
  }

  #attach(memories: Memories): { readonly head: number; readonly isKnown: boolean } {
    while (this.#threads.length < this.#count) this.#start();
    const told = { head: ++this.#lastHead, memories, isKnown: false };
    this.#heads = [...this.#heads, told].slice(-headsMax);
    Promise.any(this.#threads.map(({ peer }) => peer.call('attach', { head: told.head, memories }))).then(
      () => (told.isKnown = true),
      () => undefined, // all have ended
    );
    return told;
  }

  #start(): void {
    const handle = this.#options.spawn();
    const peer = new RpcPeer<LaneHandlers>(handle.channel);
    peer.notify('begin', { board: this.#board.buffer, share: this.#threads.length / this.#count });
    this.#threads.push({ handle, peer });
    void handle.ended.then((error) => {
      peer.close('the thread has ended');
      if (error === undefined) return;
      this.#options.log.warn('lane-thread-ended', { reason: errorMessage(error) });
      this.#isResting = true;
      this.stop();
      return undefined;
    });
  }

  /** To be called from time to time. Idle threads would keep the memory of heads that no longer exist. */
  tick(): void {
    this.#isResting = false;
    if (this.#options.clock.monotonicMs() - this.#usedMs >= idleMsMax) this.stop();
  }

  stop(): void {
    for (const { handle } of this.#threads) void handle.terminate();
    this.#threads = [];
    this.#heads = [];
  }
}

/** The side of a thread. */
export function serveLanes(ingester: Channel, module: WebAssembly.Module, clock: Clock): void {
  const heads = new Map<number, readonly HeadKernel[]>();
  const takeCalls = (board: LaneBoard, share: number): void => {
    for (const [head, kernels] of heads) {
      for (let i = 0; i < kernels.length; i++) {
        const lane = (Math.floor(share * kernels.length) + i) % kernels.length;
        board.take(head, lane, (call) => present(kernels[lane], 'lane').run(call));
      }
    }
  };
  const work = async (board: LaneBoard, share: number): Promise<void> => {
    for (let round = board.round; ;) {
      await board.offered(round);
      const untilMs = clock.monotonicMs() + blockedMsMax;
      do {
        ({ round } = board);
        takeCalls(board, share);
      } while (clock.monotonicMs() < untilMs && board.waitForOffer(round, blockedMsMax));
      await sleep(clock, 0);
    }
  };
  const handlers: LaneHandlers = {
    // If a call throws, the rejection ends the thread.
    begin: ({ board, share }) => void work(new LaneBoard(board), share),
    attach: ({ head, memories }) => {
      heads.set(
        head,
        memories.map((memory) => new HeadKernel(module, memory)),
      );
      for (const old of [...heads.keys()].slice(0, -headsMax)) heads.delete(old);
    },
  };
  void new RpcPeer(ingester, handlers);
}
