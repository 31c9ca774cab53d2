import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featureProblems } from './tidy.mjs';
test('code that serves all features imports none, and other code only their two doors', () => {
  const problemsOf = (file, path) => [...featureProblems(`src/server/${file}`, `import { a } from '${path}';`)].length;
  assert.equal(problemsOf('status/reporter.ts', '../scrape/index.ts'), 1);
  assert.equal(problemsOf('config-files/node-file.ts', '../bucket/section.ts'), 1);
  assert.equal(problemsOf('services.ts', './rules/service.ts'), 1);
  assert.equal(problemsOf('services.ts', './rules/index.ts'), 0);
  assert.equal(problemsOf('rules/service.ts', './routes.ts'), 0);
});
