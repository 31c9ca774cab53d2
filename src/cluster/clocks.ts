// The wall clocks of the members, as their messages show them. A single wrong clock must neither delete samples within the
// retention nor refuse new ones, and operators must learn which clock is wrong.
//
// A clock is stored as its distance from this node's monotonic clock, so that a step of the own wall clock is noticed at once.
// Messages arrive late, never early. So a reading may always move a peer's clock forward, but back only as far as a round trip proves.
// Otherwise a member that stalls would read old messages afterwards, take its own clock for ahead, and stop evaluating rules. A clock
// that was really set back is still found, because every member greets each other one that has not answered it lately.
import { minuteMs, secondMs } from '../base/index.ts';
import type { Clock, Log } from '../ports/index.ts';
import type { NodeName } from './contracts.ts';

/** A clock this far from the others is wrong… */
const wrongMs = 10 * secondMs;
/** …until it is nearer than this. */
const rightMs = 5 * secondMs;
/** Nothing is reported about nodes that were not heard for this long. */
const heardMsMax = 10 * minuteMs;

interface Reading {
  /** The peer's wall clock minus this node's monotonic clock. */
  readonly distanceMs: number;
  /** When the peer was last heard, by this node's monotonic clock. */
  readonly heardMs: number;
}

export interface ClockOffset {
  readonly node: NodeName;
  /** Above 0: it is ahead of most clocks. */
  readonly offsetMs: number;
  readonly isWrong: boolean;
}

export class Clocks {
  readonly #self: NodeName;
  readonly #clock: Clock;
  readonly #readings = new Map<NodeName, Reading>();
  readonly #wrong = new Set<NodeName>();

  constructor(self: NodeName, clock: Clock) {
    this.#self = self;
    this.#clock = clock;
  }

  /** Notes what a peer's clock showed when it sent a message that is read now. `roundTripMs`: if that is an answer. */
  note(peer: NodeName, sentMs: number, roundTripMs = Infinity): void {
    const heardMs = this.#clock.monotonicMs();
    const leastMs = sentMs - heardMs;
    const lastMs = this.#readings.get(peer)?.distanceMs ?? leastMs;
    this.#readings.set(peer, { distanceMs: Math.max(leastMs, Math.min(lastMs, leastMs + roundTripMs)), heardMs });
  }

  /** False until another node was heard: until then this node can't tell whether its clock is right. */
  get hasHeard(): boolean {
    return this.#readings.size > 0;
  }

  /** Time since the last message of this peer; undefined if there was none since the start. */
  silentMs(peer: NodeName): number | undefined {
    const reading = this.#readings.get(peer);
    return reading && Math.round(this.#clock.monotonicMs() - reading.heardMs);
  }

  /** How far the clocks of all nodes that were ever heard are ahead of this node's. */
  get aheadMs(): number[] {
    const ownMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    return [...this.#readings.values()].map(({ distanceMs }) => distanceMs - ownMs);
  }

  /**
   * How far this node's clock is behind most clocks, itself included; 0 if it is not. If two clocks differ, the later one
   * counts.
   */
  get behindMs(): number {
    return Math.max(0, this.correctionMs);
  }

  /** The same, but negative if this node's clock is ahead. */
  get correctionMs(): number {
    return middleOf([0, ...this.aheadMs]);
  }

  #latelyHeard(members: ReadonlySet<NodeName>): [NodeName, Reading][] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#readings].filter(([node, { heardMs }]) => members.has(node) && nowMs - heardMs <= heardMsMax);
  }

  /** The own clock's, and those of members that were heard lately. */
  offsets(members: ReadonlySet<NodeName>): ClockOffset[] {
    const ownMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    const heard = this.#latelyHeard(members);
    if (heard.length === 0) return [];
    const ahead: [NodeName, number][] = heard.map(([node, { distanceMs }]) => [node, distanceMs - ownMs]);
    ahead.unshift([this.#self, 0]);
    const middleMs = middleOf(ahead.map(([, aheadMs]) => aheadMs));
    return ahead.map(([node, aheadMs]) => {
      // Never -0: a metric would show it, and Prometheus stores it but sends it on as 0.
      const offsetMs = Math.round(aheadMs - middleMs) || 0;
      return { node, offsetMs, isWrong: Math.abs(offsetMs) > (this.#wrong.has(node) ? rightMs : wrongMs) };
    });
  }

  /** How far the own clock is ahead of the median. Undefined unless most members were heard, or two clocks agree on the median. */
  aheadOfMedianMs(members: ReadonlySet<NodeName>): number | undefined {
    const ownMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    const all = [ownMs, ...this.#latelyHeard(members).map(([, { distanceMs }]) => distanceMs)];
    const middleMs = middleOf(all);
    const agreeing = all.filter((distanceMs) => Math.abs(distanceMs - middleMs) < secondMs);
    return 2 * all.length > members.size || agreeing.length > 1 ? ownMs - middleMs : undefined;
  }

  /** Logs which clock has become wrong, or right again. */
  watch(members: ReadonlySet<NodeName>, log: Log): void {
    for (const { node, offsetMs, isWrong } of this.offsets(members)) {
      if (isWrong === this.#wrong.has(node)) continue;
      if (isWrong) {
        this.#wrong.add(node);
        const reason = clockText(node, offsetMs);
        log.warn('clock-wrong', { node, offsetMs, isSelf: node === this.#self, reason });
      } else {
        this.#wrong.delete(node);
        log.info('clock-right', { node, offsetMs });
      }
    }
  }
}

/** A wrong clock in words, with what to do. */
export function clockText(node: NodeName, offsetMs: number): string {
  const seconds = Math.round(Math.abs(offsetMs) / secondMs);
  return `the clock of ${node} is ${seconds} s ${offsetMs < 0 ? 'behind' : 'ahead of'} the others; synchronize it with NTP`;
}

function middleOf(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? 0;
}
