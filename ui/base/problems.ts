// The problems of all members, as far as this user may see them. The mark in the navigation asks for them, and the pages Status and Rules
// show the same answer, so that they never contradict it.
import { signal } from '@preact/signals';
import type { ProblemsPage } from '../../src/api/problem-pages.ts';
import type { ApiFailure } from './node-api.ts';

/** At most one of the two is there. Neither is until the node has responded. */
export interface ProblemsAnswer {
  readonly page?: ProblemsPage;
  readonly failure?: ApiFailure;
}

export const problems = signal<ProblemsAnswer>({});
