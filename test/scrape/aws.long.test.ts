// Runs aws-inside.ts in a network of its own.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { hasNamespaces, runInside } from '../cluster/machines.ts';
import { skip as withoutOpenssl } from '../outgoing/company.ts';

const skip = withoutOpenssl || (!hasNamespaces() && 'SKIPPED, NOT PROVED: this user may not make a network namespace');

test("EC2 discovery and buckets follow AWS's keys, limits, hosts and proxies", { skip }, async () => {
  let output = '';
  const status = await runInside(join(import.meta.dirname, 'aws-inside.ts'), [], (text) => (output += text));
  assert.equal(status, 0, output);
  assert.match(output, /pass [1-9]/);
});
