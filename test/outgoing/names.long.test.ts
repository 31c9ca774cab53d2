// Names and connections on a machine of the test's own: namespaces with their own name server, hosts file and loopback.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const unshare = ['--map-root-user', '--mount', '--net'];
const skip =
  spawnSync('unshare', [...unshare, 'sh', '-c', 'ip link set lo up && nft list ruleset']).status !== 0 &&
  'SKIPPED, NOT PROVED: this needs namespaces, ip and nft';

test('names that hang hold up no others, and far hosts are reached', { skip }, async () => {
  const script = fileURLToPath(new URL('own-machine.ts', import.meta.url));
  const { stdout } = await promisify(execFile)('unshare', [...unshare, process.execPath, script]);
  assert.equal(stdout, 'all checks have passed\n');
});
