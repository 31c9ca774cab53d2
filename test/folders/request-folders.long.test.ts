// docs/architecture.md shows the folders that a write and a query cross in a cluster. A real run must agree.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { enteredAgain, requestFolders } from './request-folders.ts';

test('requests cross the folders that docs/architecture.md shows, and it says why one is entered again', async () => {
  const manual = readFileSync(new URL('../../docs/architecture.md', import.meta.url), 'utf8');
  const crossed = await requestFolders();
  assert.ok(manual.includes(crossed), `docs/architecture.md does not show what \`npm run folders\` draws:\n${crossed}`);
  for (const folder of enteredAgain(crossed)) {
    const reason = `- \`${folder}\` is entered again`;
    assert.ok(manual.includes(reason), `docs/architecture.md has no line "${reason}, because …"`);
  }
});
