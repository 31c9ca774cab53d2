// What somebody meets first in a fresh checkout: `npm ci`, and commands in the documents.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from './support/servers.ts';

test('every package accepts Node 20, so that npm ci warns of none', () => {
  const { packages } = JSON.parse(readFileSync(join(repositoryRoot, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { engines?: { node?: string } }>;
  };
  const accepts20 = (range: string): boolean => {
    const [, operator, major] = /^\s*(>=|\^)?\s*v?(\d+)/.exec(range) ?? [];
    return major === undefined || (operator === '>=' ? Number(major) <= 20 : major === '20');
  };
  const refusing = Object.entries(packages).filter(
    ([, { engines }]) => !(engines?.node ?? '*').split('||').some(accepts20),
  );
  assert.deepEqual(
    refusing.map(([path]) => path),
    [],
  );
});

test('every command of npm changes to the pinned Node, which npm 9 does not put on the PATH', () => {
  const { scripts } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>;
  };
  const unpinned = /\bnode (?!--import=\.\/scripts\/use-pinned-node\.mjs |scripts\/(?:run|timbala)\.mjs)/;
  // The builds of `prepare` run under Node 20, too.
  assert.deepEqual(
    Object.keys(scripts).filter((name) => unpinned.test(scripts[name] ?? '')),
    ['prepare'],
  );
});
