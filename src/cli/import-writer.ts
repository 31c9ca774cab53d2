// Sends an import to a node, and collects what the node has not stored of it, in the node's own words: a tenant can't read its log.
import { count } from '../base/index.ts';
import { type Area, CheckedSender, isEmptyArea, type OtherValues, type SendWrite, together } from '../import/index.ts';
import { concernsExemplars, concernsSamples, type Rejection, samplesIn, summedByCause } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import { type AskedNode, readFromNode, writeToNode } from '../client/index.ts';

const lineOf = (rejection: Rejection): string =>
  `${rejection.reason}, ${count(rejection.samplesCount, concernsExemplars(rejection) ? 'exemplar' : 'sample')}: ${rejection.text}`;

export class ImportWriter {
  /** With the first example of each cause. */
  #all: readonly Rejection[] = [];
  readonly #sender: CheckedSender;
  readonly #node: AskedNode;

  constructor(node: AskedNode, clock: Clock) {
    this.#node = node;
    this.#sender = new CheckedSender({
      write: async (body, version) => {
        this.noteRejected(...(await writeToNode(node, body, clock, version)));
      },
      read: (body) => readFromNode(node, body, clock),
    });
  }

  /** Throws IMPORT_REFUSED. */
  readonly send: SendWrite = (body, version) => this.#sender.send(body, version);

  readonly sendIfEmpty = async (area: Area): Promise<SendWrite | undefined> =>
    (await isEmptyArea(this.#node, area)) ? (body, version) => this.#sender.sendUnchecked(body, version) : undefined;

  noteRejected(...rejections: readonly Rejection[]): void {
    this.#all = summedByCause([...this.#all, ...rejections]);
  }

  /** For samples that were not sent through `send`. */
  noteLost(lost: OtherValues | undefined): void {
    this.#sender.lost = together(this.#sender.lost, lost);
  }

  get samplesCount(): number {
    return samplesIn(this.#all.filter((rejection) => !concernsExemplars(rejection))) + (this.#sender.lost?.count ?? 0);
  }

  /** Whole lines. */
  get warnings(): string[] {
    const harmless = this.#all.filter((rejection) => !concernsSamples(rejection));
    return harmless.map((rejection) => `Warning: not stored: ${lineOf(rejection)}.\n`);
  }

  /** Each begins with its code. */
  get losses(): string[] {
    return [this.#skipped(), this.#overruled()].filter((loss) => loss !== undefined);
  }

  #overruled(): string | undefined {
    const { lost } = this.#sender;
    if (!lost) return undefined;
    const { series, timeMs, sent, stored } = lost.example;
    const [start, end, time] = [lost.startMs, lost.endMs, timeMs].map((ms) => new Date(ms).toISOString());
    return (
      `SAMPLES_DIFFER: the node keeps another value for ${count(lost.count, 'sample')}, because the larger of two values wins. ` +
      `For example, ${series} has ${stored} at ${time}, and not ${sent}. ` +
      `To replace such values, first delete their series from ${start} to ${end} ` +
      'with timbala delete, and import again. A delete removes all samples in that time'
    );
  }

  #skipped(): string | undefined {
    const losses = this.#all.filter(concernsSamples);
    if (losses.length === 0) return undefined;
    const what = `SAMPLES_SKIPPED: the node skipped ${count(samplesIn(losses), 'sample')}`;
    return [`${what}. Remove each cause, shown with an example, and import again:`, ...losses.map(lineOf)].join(
      '\n    ',
    );
  }
}
