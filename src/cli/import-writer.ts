// Sends an import to a node, and collects what the node has not stored of it, in the node's own words: a tenant can't read its log.
import { CheckedSender, type SendWrite } from '../import/index.ts';
import { concernsExemplars, concernsSamples, samplesIn, summedByCause } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import type { WriteRejection } from '../server/index.ts';
import type { AskedNode } from './asked-node.ts';
import { count } from './progress.ts';
import { readFromNode, writeToNode } from './write-to-node.ts';

const lineOf = (rejection: WriteRejection): string =>
  `${rejection.reason}, ${count(rejection.samplesCount, concernsExemplars(rejection) ? 'exemplar' : 'sample')}: ${rejection.text}`;

const unchecked =
  'Warning: the import could not read from the node, which needs the role read. So it has not checked for stored values ' +
  'of the same times, of which a larger one wins.\n';

export class ImportWriter {
  /** With the first example of each cause. */
  #all: readonly WriteRejection[] = [];

  readonly #sender: CheckedSender;

  constructor(node: AskedNode, clock: Clock) {
    this.#sender = new CheckedSender({
      write: async (body, version) => {
        const rejections = await writeToNode(node, body, clock, version);
        this.#all = summedByCause([...this.#all, ...rejections]);
      },
      read: (body) => readFromNode(node, body, clock),
    });
  }

  /** Throws IMPORT_REFUSED. */
  readonly send: SendWrite = (body, version) => this.#sender.send(body, version);

  get samplesCount(): number {
    return samplesIn(this.#all.filter((rejection) => !concernsExemplars(rejection))) + (this.#sender.lost?.count ?? 0);
  }

  /** Whole lines. */
  get warnings(): string[] {
    const harmless = this.#all.filter((rejection) => !concernsSamples(rejection));
    const lines = harmless.map((rejection) => `Warning: not stored: ${lineOf(rejection)}.\n`);
    return this.#sender.isChecking ? lines : [...lines, unchecked];
  }

  /** Each begins with its code. */
  get losses(): string[] {
    return [this.#skipped(), this.#overruled()].filter((loss) => loss !== undefined);
  }

  #overruled(): string | undefined {
    const { lost } = this.#sender;
    if (!lost) return undefined;
    const { labels, timeMs, sent, stored } = lost.example;
    const [start, end, time] = [lost.startMs, lost.endMs, timeMs].map((ms) => new Date(ms).toISOString());
    return (
      `SAMPLES_DIFFER: the node keeps another value for ${count(lost.count, 'sample')}, because the larger of two values wins. ` +
      `For example, ${labels} has ${stored} at ${time}, and not ${sent}. ` +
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
