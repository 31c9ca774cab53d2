// The request `backup-run`, as version 29 of the protocol first wrote it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../src/cluster/codec.ts';
import { backupRunQuestion } from '../../../src/server/backups/service.ts';

test('the request `backup-run` and its answer', () => {
  assert.equal(encode(backupRunQuestion.request, {}).length, 0);
  assert.equal(encode(backupRunQuestion.reply, { isAtWork: true }).toHex(), '01');
  assert.deepEqual(decode(backupRunQuestion.reply, Uint8Array.of(0)), { isAtWork: false });
});
