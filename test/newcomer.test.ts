// What somebody meets first in a fresh checkout: the commands of npm.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from './support/servers.ts';

test('every command of npm changes to the pinned Node, which not every npm puts on the PATH', () => {
  const { scripts } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>;
  };
  const unpinned = /\bnode (?!--import=\.\/scripts\/use-pinned-node\.mjs |scripts\/(?:run|timbala)\.mjs)/;
  // What `prepare` builds does not depend on the Node that runs it.
  assert.deepEqual(
    Object.keys(scripts).filter((name) => unpinned.test(scripts[name] ?? '')),
    ['prepare'],
  );
});
