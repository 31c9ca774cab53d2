// What a node has not stored of an import, in the node's own words: a tenant can't read its log.
import type { WriteRejection } from '../server/index.ts';
import { count } from './progress.ts';

/** Limits drop series on purpose, and exemplars are no samples. Neither makes an import fail. */
const isLoss = ({ reason }: WriteRejection): boolean => reason !== 'DROPPED' && !isOfExemplars(reason);
const isOfExemplars = (reason: string): boolean => reason.startsWith('EXEMPLAR_');
const samplesIn = (rejections: readonly WriteRejection[]): number =>
  rejections.reduce((sum, { reason, samplesCount }) => sum + (isOfExemplars(reason) ? 0 : samplesCount), 0);

const lineOf = ({ reason, text, samplesCount }: WriteRejection): string =>
  `${reason}, ${count(samplesCount, isOfExemplars(reason) ? 'exemplar' : 'sample')}: ${text}`;

export class Unstored {
  /** With the first example of each cause. */
  readonly #byCause = new Map<string, WriteRejection>();

  add(rejections: readonly WriteRejection[]): void {
    for (const rejection of rejections) {
      const cause = rejection.cause ?? rejection.reason;
      const earlier = this.#byCause.get(cause) ?? { ...rejection, samplesCount: 0 };
      this.#byCause.set(cause, { ...earlier, samplesCount: earlier.samplesCount + rejection.samplesCount });
    }
  }

  get samplesCount(): number {
    return samplesIn([...this.#byCause.values()]);
  }

  /** Whole lines. */
  get warnings(): string[] {
    const harmless = [...this.#byCause.values()].filter((rejection) => !isLoss(rejection));
    return harmless.map((rejection) => `Warning: not stored: ${lineOf(rejection)}.\n`);
  }

  /** Undefined if no sample was skipped. */
  get loss(): string | undefined {
    const losses = [...this.#byCause.values()].filter(isLoss);
    if (losses.length === 0) return undefined;
    const what = `SAMPLES_SKIPPED: the node skipped ${count(samplesIn(losses), 'sample')}`;
    return [`${what}. Remove each cause, shown with an example, and import again:`, ...losses.map(lineOf)].join(
      '\n    ',
    );
  }
}
