import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { answerMsMax, timeBesideCrowd } from './crowd.ts';

test('clients that stand still shut out neither writes nor queries', async () => {
  const size = { uploadsCount: 10, uploadedBytes: 8 * mib, readersCount: 22, idleCount: 200 };
  const { writeMs, queryMs } = await timeBesideCrowd(size);
  assert.ok(writeMs < answerMsMax, `a write took ${writeMs} ms`);
  assert.ok(queryMs < answerMsMax, `a query took ${queryMs} ms`);
});
