import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { hasV8Flags, v8Flags } from './process.ts';

test('this Node.js knows every flag of V8 that a node sets', () => {
  assert.ok(hasV8Flags, `measure the flags again with V8 ${process.versions.v8}, and then allow that version`);
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  // garbage.ts sets the last one.
  for (const flag of [...Object.values(v8Flags), '--expose-gc'])
    assert.ok(known.includes(`  ${flag.replace(/^--no-/, '--').replace(/=.*/, '')} (`), flag);
});
