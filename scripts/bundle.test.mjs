// What the bundle of this checkout loads.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildProgram } from './build-program.mjs';

const listingFiles = `import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.log('loaded', url), next(url, context)) });`;

function loadedBytes(...words) {
  const preload = `--import=data:text/javascript,${encodeURIComponent(listingFiles)}`;
  const printed = execFileSync(process.execPath, [preload, join(buildProgram(), 'main.js'), ...words], {
    encoding: 'utf8',
  });
  const files = Array.from(printed.matchAll(/^loaded (file:.*)$/gm), ([, url]) => statSync(new URL(url)));
  assert.ok(files.length > 1);
  return files.reduce((sum, { size }) => sum + size, 0);
}

test('a command loads neither the code of a node nor that of other commands', () => {
  const bytesCount = loadedBytes('export', '--help');
  assert.ok(
    bytesCount < 600_000,
    `${bytesCount} bytes; does src/cli/commands.ts import something that only a running command needs?`,
  );
});
