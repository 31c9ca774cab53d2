import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { validateHeaderValue } from 'node:http';
import { test } from 'node:test';
import { createInlineChannel } from '../ports/index.ts';
import { present } from './assert.ts';
import { fallBackTo, isBug, onBug, reportIfBug, settleAll } from './bugs.ts';
import { RpcPeer } from './rpc.ts';

function thrownBy(work: () => unknown): unknown {
  try {
    work();
  } catch (error) {
    return error;
  }
  return assert.fail(`${String(work)} has not thrown`);
}

test('errors of programming are bugs', () => {
  const works = [
    () => BigInt(1.5),
    () => (undefined as unknown as string).length,
    () => new DataView(new ArrayBuffer(1)).getFloat64(0),
    () => Buffer.alloc(1).readUInt32LE(0),
    () => readFileSync(undefined as unknown as string),
    () => structuredClone(() => 1),
    () => present(undefined, 'a value'),
  ];
  for (const work of works) assert.ok(isBug(thrownBy(work)), String(work));
});

test('bad input, a missing file and a lack of memory are not, whatever their class', () => {
  const works = [
    () => new URL('no address'),
    () => JSON.parse('{'),
    () => decodeURIComponent('%'),
    () => new TextDecoder('utf-8', { fatal: true }).decode(Uint8Array.of(0xff)),
    () => validateHeaderValue('name', 'a\nb'),
    () => readFileSync('a\0b'),
    () => readFileSync('/there/is/no/such/file'),
    () => new ArrayBuffer(2 ** 52),
    () => new WebAssembly.Memory({ initial: 1, maximum: 1 }).grow(1),
    () => 'x'.repeat(2 ** 31),
  ];
  for (const work of works) assert.ok(!isBug(thrownBy(work)), String(work));
});

test('a bug is reported once, however many handlers it passes, and each goes on', async () => {
  const found: Error[] = [];
  using _ = onBug((each) => found.push(each));
  const bug = new TypeError('one');
  const other = new RangeError('two');
  const outage = new Error('away');
  assert.equal(await Promise.reject(bug).catch(reportIfBug), undefined);
  assert.equal(await Promise.reject(bug).catch(fallBackTo(7)), 7);
  assert.equal((await settleAll([Promise.reject(outage), Promise.reject(other), 3])).length, 3);
  assert.deepEqual(found, [bug, other]);
});

test('a bug in a call is reported by the thread that has its stack, and not again by the caller', async () => {
  const found: Error[] = [];
  using _ = onBug((each) => found.push(each));
  const [near, far] = createInlineChannel();
  const handlers = { work: () => present(undefined, 'a value') };
  void new RpcPeer(far, handlers);
  const error = await new RpcPeer<typeof handlers>(near)
    .call('work', undefined as never)
    .catch((each: unknown) => each);
  reportIfBug(error);
  assert.match(String(error), /ASSERTION_FAILED: a value is missing/);
  assert.equal(found.length, 1);
  assert.match(found[0]?.stack ?? '', /bugs\.test\.ts/);
});

test('without a listener, a bug that is caught still fails the process', () => {
  const script = `import { reportIfBug } from '${import.meta.resolve('./bugs.ts')}'; reportIfBug(new TypeError('unplanned'))`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /TypeError: unplanned/);
});
