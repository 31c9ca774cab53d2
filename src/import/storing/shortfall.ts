// Collects what a node has not stored of an import, in the node's own words: a tenant can't read its log.
import { count, timeText } from '../../base/index.ts';
import { readFromNode, writeToNode } from '../../client/index.ts';
import { concernsExemplars, concernsSamples, type Rejection, samplesIn, summedByCause } from '../../model/index.ts';
import { hasSampleBefore, unwrapSnappy, withoutSamples, wrapSnappy } from '../../wire/index.ts';
import { CheckedSender } from '../checked-sender.ts';
import { type OtherValues, together } from '../other-values.ts';
import type { SendWrite } from '../requests.ts';
import { hiddenIn } from '../stored-labels.ts';
import { isInRanges, type SourceRange } from '../time-ranges.ts';
import type { ImportTarget } from './destination.ts';

const lineOf = (rejection: Rejection): string =>
  `${rejection.reason}, ${count(rejection.samplesCount, concernsExemplars(rejection) ? 'exemplar' : 'sample')}: ${rejection.text}`;

export class ImportShortfall {
  /** Samples that were left out on purpose: outside of the asked time, or derived for an hour that the node has. */
  unneededCount = 0;
  lost: OtherValues | undefined;
  /** Further losses, each with its code. */
  readonly others: string[] = [];
  /** With the first example of each cause. */
  #rejections: readonly Rejection[] = [];

  noteRejected(...rejections: readonly Rejection[]): void {
    this.#rejections = summedByCause([...this.#rejections, ...rejections]);
  }

  noteExpired(samplesCount: number, horizonMs: number): void {
    const text =
      `they are from before ${timeText(horizonMs)}, and past the node's --retention. ` +
      'Make that longer, or leave them out with --start';
    if (samplesCount > 0) this.noteRejected({ reason: 'OUT_OF_BOUNDS_OLD', text, samplesCount });
  }

  /** Call when the sender has ended. */
  noteSender({ lost, unneededCount }: CheckedSender): void {
    this.lost = together(this.lost, lost);
    this.unneededCount += unneededCount;
  }

  add(other: ImportShortfall): void {
    this.noteRejected(...other.#rejections);
    this.others.push(...other.others);
    this.lost = together(this.lost, other.lost);
    this.unneededCount += other.unneededCount;
  }

  /** All that were read, and are not stored. */
  get samplesCount(): number {
    const rejectedCount = samplesIn(this.#rejections.filter((rejection) => !concernsExemplars(rejection)));
    return rejectedCount + (this.lost?.count ?? 0) + this.unneededCount;
  }

  get warnings(): string[] {
    return this.#rejections.flatMap((rejection) =>
      concernsSamples(rejection) ? [] : `not stored: ${lineOf(rejection)}`,
    );
  }

  /** Each begins with its code. */
  get losses(): string[] {
    return [this.#skipped(), this.#differing(), ...this.others].filter((loss) => loss !== undefined);
  }

  #differing(): string | undefined {
    const { lost } = this;
    if (!lost) return undefined;
    const { series, timeMs, sent, stored } = lost.example;
    const [start, end, time] = [lost.startMs, lost.endMs, timeMs].map((ms) => new Date(ms).toISOString());
    return (
      `SAMPLES_DIFFER: the node keeps another value for ${count(lost.count, 'sample')}. ` +
      `For example, ${series} has ${stored} at ${time}, and not ${sent}. If the node's values are right, nothing needs doing. ` +
      'If they are those of another server or site, keep the two apart with --label. ' +
      `To replace them, first delete their series from ${start} to ${end} with timbala delete, and import again. ` +
      'A delete removes all samples in that time'
    );
  }

  #skipped(): string | undefined {
    const losses = this.#rejections.filter(concernsSamples);
    if (losses.length === 0) return undefined;
    const what = `SAMPLES_SKIPPED: the node skipped ${count(samplesIn(losses), 'sample')}`;
    return [`${what}. Remove each cause, shown with an example, and import again:`, ...losses.map(lineOf)].join(
      '\n    ',
    );
  }
}

/** The sender's methods throw IMPORT_REFUSED. */
export function senderTo(target: ImportTarget, shortfall: ImportShortfall, holdsWholeHours = false): CheckedSender {
  const { node, clock, deletes } = target;
  const calls: ConstructorParameters<typeof CheckedSender>[0] = {
    write: (body, version) =>
      deletes.guard([body, version], async () =>
        shortfall.noteRejected(...(await writeToNode(node, body, clock, version))),
      ),
    read: (body) => readFromNode(node, body, clock),
  };
  return new CheckedSender(calls, hiddenIn(target), holdsWholeHours);
}

/** For a source that can't be read by time. `onLeftOut` gets the number of samples outside the range. */
export function sendingWithin(range: SourceRange, send: SendWrite, onLeftOut: (count: number) => void): SendWrite {
  if (range.startMs === -Infinity && range.endMs === Infinity) return send;
  return async (body, version = 1) => {
    const message = unwrapSnappy(body, Infinity);
    if (range.endMs === Infinity && !hasSampleBefore(message, version, range.startMs)) return send(body, version);
    let leftOutCount = 0;
    const rest = withoutSamples(message, version, (_, timeMs) => !isInRanges([range], timeMs) && ++leftOutCount > 0);
    onLeftOut(leftOutCount);
    if (rest) await send(wrapSnappy(rest), version);
  };
}

/** Sends what a WAL or a text gives to `use`, and notes in `shortfall` what is not stored. Without a target, nothing is sent. */
export async function sendStream<Result>(
  destination: { readonly target: ImportTarget; readonly horizonMs: number } | undefined,
  range: SourceRange,
  shortfall: ImportShortfall,
  use: (send: SendWrite) => Promise<Result>,
  beforeSending: SendWrite = async () => {},
): Promise<Result> {
  const sender = destination && senderTo(destination.target, shortfall);
  const horizonMs = destination?.horizonMs ?? -Infinity;
  const send: SendWrite = async (body, version) => {
    await beforeSending(body, version);
    await sender?.send(body, version);
  };
  const retained = sendingWithin({ startMs: horizonMs, endMs: Infinity }, send, (n) =>
    shortfall.noteExpired(n, horizonMs),
  );
  try {
    const result = await use(
      sendingWithin(range, retained, (leftOutCount) => (shortfall.unneededCount += leftOutCount)),
    );
    await destination?.target.deletes.look();
    return result;
  } finally {
    if (sender) shortfall.noteSender(sender);
  }
}
