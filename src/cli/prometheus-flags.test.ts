import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { findPrometheus } from '../../test/support/servers.ts';
import { optionNames } from '../server/index.ts';
import { prometheusFlags, prometheusFlagsError } from './prometheus-flags.ts';

const prometheus = findPrometheus(2);
const ownNames = new Set([...optionNames, 'help', 'version']);

test('every flag in the help of a real Prometheus is answered', { skip: !prometheus && 'needs Prometheus' }, () => {
  const { stdout, stderr } = spawnSync(prometheus?.path ?? '', ['--help'], { encoding: 'utf8' });
  const names = `${stdout}${stderr}`.match(/(?<=^ {6}--(?:\[no-])?)[a-z][\w.-]+/gm) ?? [];
  assert.ok(names.length > 30, `${names}`);
  assert.deepEqual(
    names.filter((name) => !ownNames.has(name) && !prometheusFlagsError([`--${name}`])),
    [],
  );
});

test('the advice names only flags that exist', () => {
  const named = prometheusFlags.flatMap(([, advice]) => advice.match(/(?<=--)[a-z-]+/g) ?? []);
  assert.deepEqual(
    named.filter((name) => !ownNames.has(name)),
    [],
  );
});

test('a command line is answered as a whole, without its values', () => {
  const argv = ['--log.level', 'agent', '--zone=a', '--no-auto-gomaxprocs', '--log.level=warn'];
  const lines = prometheusFlagsError(argv)?.message.split('\n');
  assert.deepEqual(
    lines?.map((line) => line.split(';')[0]),
    [
      'OPTION_UNKNOWN: --log.level is a Prometheus flag',
      '--no-auto-gomaxprocs is a Prometheus flag',
      'See docs/operating/prometheus-flags.md',
    ],
  );
  assert.equal(prometheusFlagsError(['--retenton=1y']), undefined);
});
