import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mib } from '../base/index.ts';
import { controlGroupLimitBytes } from './memory-limit.ts';

/** `files` are below /sys/fs/cgroup. */
function limitMib(groups: string, mounts: string, files: Readonly<Record<string, string | number>>): number {
  const all = new Map(Object.entries(files).map(([path, text]) => [`/sys/fs/cgroup/${path}`, text]));
  all.set('/proc/self/cgroup', groups).set('/proc/self/mountinfo', `21 1 8:1 / / rw - ext4 /dev/sda1 rw\n${mounts}`);
  return controlGroupLimitBytes((path) => (all.has(path) ? `${all.get(path)}\n` : '')) / mib;
}

const unified = '35 21 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,memory_recursiveprot';
const legacy = (top: string): string => `36 21 0:31 ${top} /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory`;

test('with cgroup v2, the smallest limit on the way to the root counts', () => {
  const limit = (files: Record<string, string | number>): number => limitMib('0::/a.slice/b.service', unified, files);
  assert.equal(limit({ 'a.slice/memory.max': 700 * mib, 'a.slice/b.service/memory.max': 'max' }), 700);
  assert.equal(limit({ 'a.slice/memory.max': 700 * mib, 'a.slice/b.service/memory.max': 600 * mib }), 600);
  assert.equal(limit({ 'a.slice/memory.high': 500 * mib, 'a.slice/b.service/memory.max': 600 * mib }), 500);
  assert.equal(limitMib('0::/', unified, { 'memory.max': 900 * mib }), 900, 'in a container');
});

test('reservations and the limits of other groups do not count', () => {
  const files = { 'a/memory.max': 'max', 'a/memory.low': mib, 'a/memory.min': mib, 'b/memory.max': mib };
  assert.equal(limitMib('0::/a', unified, files), Infinity);
  const reserved = { 'memory/memory.limit_in_bytes': 800 * mib, 'memory/memory.soft_limit_in_bytes': 100 * mib };
  assert.equal(limitMib('5:cpu,cpuacct:/x\n4:memory:/\n0::/', legacy('/'), reserved), 800);
  assert.equal(limitMib('4:memory:/mine', legacy('/other'), reserved), Infinity);
});

test('with cgroup v1, a container finds its own group, and the limits of parents that it can’t see', () => {
  const own = { 'memory/memory.limit_in_bytes': 800 * mib };
  assert.equal(limitMib('4:memory:/pods/a\\x2db', legacy('/pods/a\\134x2db'), own), 800);
  const stat = { 'memory/memory.stat': `cache 0\nhierarchical_memory_limit ${600 * mib}\ntotal_cache 0` };
  assert.equal(limitMib('4:memory:/pods/a', legacy('/pods/a'), { ...own, ...stat }), 600);
});

test('a system without control groups has no limit', () => {
  assert.equal(
    controlGroupLimitBytes(() => ''),
    Infinity,
  );
});
