// Runs hosts-inside.ts in a network of its own.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { hasNamespaces, runInside } from '../cluster/machines.ts';
import { findProgram } from '../support/servers.ts';
import { withoutPrometheus } from './support.ts';

const skip =
  withoutPrometheus ||
  (!findProgram('moto_server') && 'SKIPPED, NOT PROVED: moto_server is not on the PATH') ||
  (!hasNamespaces() && 'SKIPPED, NOT PROVED: this user may not make a network namespace');

test('Docker and EC2 give the targets of Prometheus, which outlast a failure', { skip }, async (t) => {
  let output = '';
  const status = await runInside(join(import.meta.dirname, 'hosts-inside.ts'), [], (text) => (output += text));
  assert.equal(status, 0, output);
  t.diagnostic(output.trim());
});
