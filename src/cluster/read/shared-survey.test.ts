import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedSurvey } from './shared-survey.ts';

interface Attempt {
  readonly isFirst?: boolean;
  readonly without?: string;
  readonly topologyHash?: string;
  readonly warnings?: string[];
}

/** The number of the survey that each attempt gets. */
async function numbersOf(...attempts: readonly Attempt[]): Promise<number[]> {
  const shared = new SharedSurvey();
  const numbers: number[] = [];
  for (const { isFirst = true, without, topologyHash = 'a', warnings = [] } of attempts) {
    const excluded = new Map(without ? [[without, 'failed']] : []);
    const make = async () => ({ heard: new Map(), warnings, maySpare: false });
    numbers.push((await shared.get({ isFirst, excluded, topologyHash }, make)).surveyNumber);
  }
  return numbers;
}

test('reads share a survey until one of them needs another attempt, or the topology changes', async () => {
  assert.deepEqual(await numbersOf({}, {}, { isFirst: false }, {}), [1, 1, 2, 2]);
  assert.deepEqual(await numbersOf({}, { topologyHash: 'b' }, { topologyHash: 'b' }), [1, 2, 2]);
});

test('further reads do without a failed member only if their answers are complete', async () => {
  assert.deepEqual(await numbersOf({}, { isFirst: false, without: 'n1' }, {}), [1, 2, 2]);
  assert.deepEqual(await numbersOf({}, { isFirst: false, without: 'n1', warnings: ['not heard'] }, {}), [1, 2, 3]);
});
