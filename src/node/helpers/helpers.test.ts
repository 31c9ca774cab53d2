// Real helper processes. Named pipes play a share that hangs: opening one waits for a writer.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs } from '../../base/index.ts';
import type { BlockingCaller } from './blocking-calls.ts';
import { helperFor } from './helpers.ts';

const skip = process.platform !== 'linux' && 'SKIPPED, NOT PROVED: processes are looked at through /proc';
const folder = mkdtempSync(join(tmpdir(), 'timbala-helpers-'));
const pipe = join(folder, 'pipe');
const file = join(folder, 'file');
if (!skip) execFileSync('mkfifo', [pipe]);
writeFileSync(file, 'text');
after(() => rmSync(folder, { recursive: true }));

const textAt = async (call: BlockingCaller, path: string): Promise<string> =>
  Buffer.from(await call(minuteMs, 'readFile', path)).toString();
const pidOf = async (call: BlockingCaller): Promise<number> => Number.parseInt(await textAt(call, '/proc/self/stat'));

async function untilEnded(pid: number): Promise<void> {
  // A container may have no process that reaps orphans.
  const stateOf = (): Promise<string> => readFile(`/proc/${pid}/stat`, 'utf8').catch(() => ') Z');
  while (!(await stateOf()).includes(') Z')) await sleep(10);
}

test(
  'calls that hang hold up no other subject, and their helper is replaced',
  { skip, timeout: minuteMs },
  async () => {
    const hung = helperFor('hung');
    const other = helperFor('other');
    const [pid] = await Promise.all([pidOf(hung), pidOf(other)]);
    const calls = Array.from({ length: 500 }, () => assert.rejects(hung(300, 'readFile', pipe), { code: 'ETIMEDOUT' }));
    assert.deepEqual([await textAt(other, file), await readFile(file, 'utf8')], ['text', 'text']);
    await Promise.all(calls);
    await untilEnded(pid);
    assert.equal(await textAt(hung, file), 'text');
    await assert.rejects(textAt(hung, join(folder, 'none')), { code: 'ENOENT' });
  },
);

test('a subject has three processes at most, and recovers when they have ended', { skip }, async () => {
  const call = helperFor('bounded');
  const pids = [];
  const awaited = [];
  while (pids.length < 3) {
    pids.push(await pidOf(call));
    // Somebody still waits for the helper, so it stays.
    awaited.push(assert.rejects(textAt(call, pipe), /RPC_CLOSED: the helper process has ended with SIGKILL/));
    await assert.rejects(call(10, 'readFile', pipe), { code: 'ETIMEDOUT' });
  }
  await assert.rejects(textAt(call, file), { code: 'ETIMEDOUT' });
  assert.ok(pids.every((pid) => existsSync(`/proc/${pid}`)));
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await Promise.all(awaited);
  assert.equal(await textAt(call, file), 'text');
});

test('a helper that hangs ends with its parent, even if that is killed', { skip, timeout: minuteMs }, async () => {
  const program = `
    import { helperFor } from '${import.meta.resolve('./helpers.ts')}';
    helperFor('')(60_000, 'readFile', '${pipe}');
    process.stdout.write(await helperFor('')(60_000, 'readFile', '/proc/self/stat'));`;
  const parent = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  const pid = Number.parseInt(String(await once(parent.stdout, 'data')));
  assert.equal(readFileSync(`/proc/${pid}/comm`, 'utf8'), 'timbala-helper\n');
  parent.kill('SIGKILL');
  await untilEnded(pid);
});
