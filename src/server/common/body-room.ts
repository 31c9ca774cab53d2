// Limits the memory of request bodies. A body is counted as its bytes arrive, and until its answer is sent. A
// Content-Length alone reserves nothing, so that stalled uploads can't block others. If the memory is used up, stalled
// uploads are aborted in favour of those that make progress.
//
// Groups of clients share the room, such as tenants, and the users within each. A group may hold a multiple of what is still free, like a
// port of a switch with dynamic buffer thresholds. So busy groups end with equal shares, and some room is left for one that holds nothing.
import { kib, secondMs } from '../../base/index.ts';
import type { BodyReservation, Clock } from '../../ports/index.ts';

/** An upload is slow if it brings less than this in `slowMs`. It may then be aborted to free memory. */
const slowBytes = 64 * kib;
const slowMs = secondMs / 4;

export interface HeldBody extends BodyReservation {
  /** Frees the memory of this body. */
  release(): void;
}

interface Body {
  /** The keys of its groups, from the widest to the narrowest. */
  readonly groups: readonly string[];
  heldBytes: number;
  /** `heldBytes` at the last progress, and the monotonic time of that. */
  movedBytes: number;
  movedMs: number;
  abandon: ((error: Error) => void) | undefined;
}

const bytesOf = (bodies: readonly Body[]): number => bodies.reduce((sum, { heldBytes }) => sum + heldBytes, 0);

const inGroupOf = (body: Body, level: number, others: readonly Body[]): Body[] =>
  others.filter(({ groups }) => groups[level] === body.groups[level]);

export class BodyRoom {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #shareFactors: readonly number[];
  readonly #fullError: () => Error;
  readonly #bodies = new Set<Body>();
  /** Only groups that hold some bytes. */
  readonly #heldByGroup = new Map<string, number>();
  #heldBytes = 0;
  #whenIdle: (() => void)[] = [];

  /**
   * `shareFactors`: for each level of groups, how many times the free room a group may hold. They must fall from level to level, so that
   * a group leaves room within the one above it. `fullError` makes the error for refused bodies.
   */
  constructor(clock: Clock, bytesMax: number, shareFactors: readonly number[], fullError: () => Error) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
    this.#shareFactors = shareFactors;
    this.#fullError = fullError;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get isOverHalf(): boolean {
    return this.#heldBytes > this.#bytesMax / 2;
  }

  /**
   * Registers a new body, which holds no memory yet. Throws if a body of `lengthBytes` (0: unknown) would not fit, even
   * if all slow uploads were aborted. `path` names its group at each level.
   */
  enter(lengthBytes: number, path: readonly string[] = []): HeldBody {
    const groups = path.map((_, level) => JSON.stringify(path.slice(0, level + 1)));
    const body: Body = { groups, heldBytes: 0, movedBytes: 0, movedMs: this.#clock.monotonicMs(), abandon: undefined };
    if (this.#lacksRoom(body, lengthBytes)) {
      const slow = this.#slowOthers(body);
      const isOver = (level: number): boolean =>
        this.#isOverShare(body, level, lengthBytes - bytesOf(inGroupOf(body, level, slow)));
      if (this.#isFull(body, lengthBytes - bytesOf(slow)) || groups.keys().some(isOver)) throw this.#fullError();
    }
    this.#bodies.add(body);
    return {
      take: (count) => this.#take(body, count),
      onAbandon: (abandon) => {
        body.abandon = abandon;
      },
      release: () => this.#release(body),
    };
  }

  /** Counts a body that the node has made itself. It always fits: scrapes and rules limit their own memory, and go before clients. */
  enterOwn(lengthBytes: number): Pick<HeldBody, 'release'> {
    const body: Body = { groups: [], heldBytes: 0, movedBytes: 0, movedMs: 0, abandon: undefined };
    this.#bodies.add(body);
    this.#hold(body, lengthBytes);
    return { release: () => this.#release(body) };
  }

  #take(body: Body, count: number): void {
    this.#makeRoom(body, count);
    this.#hold(body, count);
    if (body.heldBytes - body.movedBytes < slowBytes) return;
    body.movedBytes = body.heldBytes;
    body.movedMs = this.#clock.monotonicMs();
  }

  #hold(body: Body, count: number): void {
    body.heldBytes += count;
    this.#heldBytes += count;
    for (const group of body.groups) {
      const heldBytes = (this.#heldByGroup.get(group) ?? 0) + count;
      if (heldBytes > 0) this.#heldByGroup.set(group, heldBytes);
      else this.#heldByGroup.delete(group);
    }
  }

  #lacksRoom(body: Body, count: number): boolean {
    return this.#isFull(body, count) || body.groups.some((_, level) => this.#isOverShare(body, level, count));
  }

  /** Whether `count` more bytes of `body` exceed the limit. A body that is alone always fits, however large it is. */
  #isFull(body: Body, count: number): boolean {
    return this.#heldBytes > body.heldBytes && this.#heldBytes + count > this.#bytesMax;
  }

  /** The only body of a group is never over its share. */
  #isOverShare({ groups, heldBytes }: Body, level: number, count: number): boolean {
    const groupBytes = this.#heldByGroup.get(groups[level] ?? '') ?? 0;
    const freeBytes = this.#bytesMax - this.#heldBytes - count;
    return groupBytes > heldBytes && groupBytes + count > (this.#shareFactors[level] ?? Infinity) * freeBytes;
  }

  #slowOthers(body: Body): Body[] {
    const slowSinceMs = this.#clock.monotonicMs() - slowMs;
    return [...this.#bodies].filter((each) => each !== body && each.abandon && each.movedMs <= slowSinceMs);
  }

  /** Aborts slow uploads until `count` more bytes fit, the largest first, so that few are aborted. */
  #makeRoom(body: Body, count: number): void {
    if (!this.#lacksRoom(body, count)) return;
    const slow = this.#slowOthers(body).sort((left, right) => right.heldBytes - left.heldBytes);
    const abortWhile = (bodies: readonly Body[], lacksRoom: () => boolean): void => {
      for (const each of bodies) {
        if (!lacksRoom()) return;
        each.abandon?.(this.#fullError());
        this.#giveBack(each);
      }
      if (lacksRoom()) throw this.#fullError();
    };
    // A group that is over its share must not cost others their uploads.
    for (let level = body.groups.length - 1; level >= 0; level--)
      abortWhile(inGroupOf(body, level, slow), () => this.#isOverShare(body, level, count));
    abortWhile(slow, () => this.#isFull(body, count));
  }

  #giveBack(body: Body): void {
    this.#hold(body, -body.heldBytes);
    body.movedBytes = 0;
    body.abandon = undefined;
  }

  #release(body: Body): void {
    this.#giveBack(body);
    if (!this.#bodies.delete(body) || this.#bodies.size > 0) return;
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  /** Resolves when no body is held. */
  idle(): Promise<void> {
    if (this.#bodies.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#whenIdle.push(resolve));
  }
}
