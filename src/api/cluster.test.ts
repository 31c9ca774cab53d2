import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HttpRequest } from '../ports/index.ts';
import { type ClusterControl, decommissionHandler, removeHandler } from './cluster.ts';
import { answeringErrors } from './errors.ts';

/** The decisions that were passed on, and the answer. */
async function send(route: 'decommission' | 'remove', queryText: string, form = ''): Promise<string> {
  const decisions: string[] = [];
  const control: ClusterControl = {
    status: async () => undefined,
    recommission: async () => void decisions.push('stay'),
    decommission: async (isForced) => void decisions.push(isForced ? 'leave by force' : 'leave'),
    remove: async (node) => void decisions.push(`remove ${node}`),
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
});

test('a request that is not completely understood decides nothing', async () => {
  for (const text of ['force=yes', 'force=true;', 'node=a', 'force=true&force=false', 'force=%']) {
    assert.equal(await send('decommission', text), '400', text);
  }
  for (const text of ['', 'node=', 'name=a', 'node=a&node=b', 'node=a&force=true', 'node=%ff']) {
    assert.equal(await send('remove', text), '400', text);
  }
});
