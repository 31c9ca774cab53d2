import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpRequest } from '../ports/index.ts';
import { type ClusterControl, decommissionHandler, removeHandler } from './cluster.ts';
import { answeringErrors } from './errors.ts';

/** The decisions that were passed on, and the answer. */
async function send(route: 'decommission' | 'remove', queryText: string, form = ''): Promise<string> {
  const decisions: string[] = [];
  const decide = (what: string, allowsFullDisk: boolean): void =>
    void decisions.push(allowsFullDisk ? `${what}, even if full` : what);
  const control: ClusterControl = {
    status: async () => undefined,
    roomWithout: () => assert.fail(),
    recommission: async () => void decisions.push('stay'),
    decommission: async (isForced, allowsFullDisk) => decide(isForced ? 'leave by force' : 'leave', allowsFullDisk),
    remove: async (node, allowsFullDisk) => decide(`remove ${node}`, allowsFullDisk),
  };
  const request: HttpRequest = {
    method: 'POST',
    path: '',
    queryText,
    parameters: {},
    header: () => (form === '' ? undefined : 'application/x-www-form-urlencoded'),
    contentLength: form.length,
    clientAddress: '127.0.0.1',
    readBody: async (_bytesMax, allocate) => {
      const body = allocate(form.length);
      new TextEncoder().encodeInto(form, body);
      return body;
    },
    onDisconnect: () => {},
  };
  const handler = answeringErrors(route === 'remove' ? removeHandler(control) : decommissionHandler(control), () => {});
  const { status } = await handler(request);
  return [status, ...decisions].join(' ');
}

test('parameters come from the query string or from the form', async () => {
  assert.equal(await send('decommission', ''), '204 leave');
  assert.equal(await send('decommission', 'force=false'), '204 leave');
  assert.equal(await send('decommission', 'force=true'), '204 leave by force');
  assert.equal(await send('decommission', '', 'force=true'), '204 leave by force');
  assert.equal(await send('remove', 'node=a%3A7946'), '204 remove a:7946');
  assert.equal(await send('remove', '', 'node=a:7946'), '204 remove a:7946');
  assert.equal(await send('decommission', 'allow_full_disk=true'), '204 leave, even if full');
  assert.equal(await send('remove', 'node=a', 'allow_full_disk=true'), '204 remove a, even if full');
});

test('a request that is not completely understood decides nothing', async () => {
  for (const text of ['force=yes', 'force=true;', 'node=a', 'force=true&force=false', 'force=%', 'allow_full_disk=1']) {
    assert.equal(await send('decommission', text), '400', text);
  }
  for (const text of [
    '',
    'node=',
    'name=a',
    'node=a&node=b',
    'node=a&force=true',
    'node=%ff',
    'node=a&allow_full_disk=yes',
  ]) {
    assert.equal(await send('remove', text), '400', text);
  }
});
