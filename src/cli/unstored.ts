// What a node has not stored of an import, in the node's own words: a tenant can't read its log.
import { concernsExemplars, concernsSamples, samplesIn, summedByCause } from '../model/index.ts';
import type { WriteRejection } from '../server/index.ts';
import { count } from './progress.ts';

const lineOf = (rejection: WriteRejection): string =>
  `${rejection.reason}, ${count(rejection.samplesCount, concernsExemplars(rejection) ? 'exemplar' : 'sample')}: ${rejection.text}`;

export class Unstored {
  /** With the first example of each cause. */
  #all: readonly WriteRejection[] = [];

  add(rejections: readonly WriteRejection[]): void {
    this.#all = summedByCause([...this.#all, ...rejections]);
  }

  get samplesCount(): number {
    return samplesIn(this.#all.filter((rejection) => !concernsExemplars(rejection)));
  }

  /** Whole lines. */
  get warnings(): string[] {
    const harmless = this.#all.filter((rejection) => !concernsSamples(rejection));
    return harmless.map((rejection) => `Warning: not stored: ${lineOf(rejection)}.\n`);
  }

  /** Undefined if no sample was skipped. */
  get loss(): string | undefined {
    const losses = this.#all.filter(concernsSamples);
    if (losses.length === 0) return undefined;
    const what = `SAMPLES_SKIPPED: the node skipped ${count(samplesIn(losses), 'sample')}`;
    return [`${what}. Remove each cause, shown with an example, and import again:`, ...losses.map(lineOf)].join(
      '\n    ',
    );
  }
}
