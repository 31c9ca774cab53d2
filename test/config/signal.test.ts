// SIGHUP to a real process.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { ServerProcess } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';

const scratch = new Scratch();

/** The lowest bit of the mask is SIGHUP. */
const catchesHangUp = (pid: number): boolean =>
  /^SigCgt:.*[13579bdf]$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));

test(
  'SIGHUP reads the files again, and ends no node, not even one that starts',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const launch = await timbalaLaunch({ directory: scratch.directory });
    const commandArguments = [...launch.commandArguments, `--config-file=${scratch.write('c.yml', {})}`];
    const node = await ServerProcess.spawn({ ...launch, commandArguments });
    t.after(() => node.kill());
    const countOf = (event: string): number => node.logTail(2 ** 20).split(`"${event}"`).length - 1;
    await until(() => catchesHangUp(node.pid), 'Node.js runs our code');
    await until(() => process.kill(node.pid, 'SIGHUP') && countOf('node-ready') > 0, 'the node is ready');
    const readsCount = countOf('config-read');
    process.kill(node.pid, 'SIGHUP');
    await until(() => countOf('config-read') > readsCount, 'the unchanged file is read again');
    scratch.write('c.yml', '[');
    process.kill(node.pid, 'SIGHUP');
    await until(() => countOf('config-not-read') > 0, 'the mistake is logged');
    assert.deepEqual(await node.stop(), { code: 0, signal: null });
  },
);
