import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featureProblems, upwardProblems } from './tidy.mjs';
test('code that serves all features imports none, and other code only their two doors', () => {
  const problemsOf = (file, path) => [...featureProblems(`src/server/${file}`, `import { a } from '${path}';`)].length;
  assert.equal(problemsOf('status/reporter.ts', '../scrape/index.ts'), 1);
  assert.equal(problemsOf('config-files/node-file.ts', '../bucket/section.ts'), 1);
  assert.equal(problemsOf('services.ts', './rules/service.ts'), 1);
  assert.equal(problemsOf('services.ts', './rules/index.ts'), 0);
  assert.equal(problemsOf('rules/service.ts', './routes.ts'), 0);
});

test('no folder of src/server imports from its root', () => {
  const problemsOf = (file, text) => [...upwardProblems(`src/server/${file}`, text)].join();
  assert.match(problemsOf('query/routes.ts', "import type { A } from '../services.ts';"), /^TIDY_UPWARD/);
  assert.match(problemsOf('a/b/c.ts', "await import('../../sections.ts');"), /^TIDY_UPWARD/);
  assert.equal(problemsOf('query/routes.ts', "import { a } from '../common/route.ts';"), '');
  assert.equal(problemsOf('node.ts', "import { a } from './services.ts';"), '');
});
