import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PinnedSurvey } from './pinned-survey.ts';
import type { Survey } from './survey.ts';

const surveyOf = async (more: Partial<Survey> = {}): Promise<Survey> => ({
  heard: new Map(),
  warnings: [],
  maySpare: false,
  avoided: new Set(),
  ...more,
});

test('each survey of a pin has the next number, and later reads need not confirm it', async () => {
  const pin = new PinnedSurvey();
  assert.ok((await pin.replace(surveyOf({ assumed: new Map() }), 'a', false)).assumed);
  const { number, assumed } = await pin.reuse();
  assert.deepEqual([pin.topologyHash, number, assumed], ['a', 1, undefined]);
  await pin.replace(surveyOf(), 'b', false);
  assert.deepEqual([pin.topologyHash, (await pin.reuse()).number], ['b', 2]);
});

test('further reads do without a failed member only if their answers are complete', async () => {
  const pin = new PinnedSurvey();
  await pin.replace(surveyOf(), 'a', true);
  assert.equal(pin.topologyHash, 'a');
  await pin.replace(surveyOf({ warnings: ['not heard'] }), 'a', true);
  assert.equal(pin.topologyHash, undefined);
});
