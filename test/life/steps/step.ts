// What a step of a life is.
import type { SeededRandom } from '../../../src/base/index.ts';
import type { Life } from '../life.ts';
import type { Site } from '../site.ts';

export interface Scene {
  readonly life: Life;
  readonly site: Site;
  /** The step's own, so that it does much the same if earlier steps are left out. */
  readonly random: SeededRandom;
}

/** Resolves with what it has done, or with undefined if it is not possible now. */
export type Step = (scene: Scene) => Promise<string | undefined>;

export const dayText = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);
