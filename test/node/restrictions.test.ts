// No read ignores the parameters by which a proxy for VictoriaMetrics confines its users.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startTestNode } from '../fixtures/server/node.ts';
import { Client, outcome } from '../tenants/support.ts';

const { node, url } = await startTestNode();
after(() => node.close());
await node.ready;
const client = new Client(url);
const refused = '400 RESTRICTION_UNSUPPORTED';

test('every route that reads refuses a restriction', async () => {
  const reading = node.routes.filter(({ access }) => access === 'read' || access === 'backup');
  assert.ok(reading.length > 50);
  for (const { path, methods } of reading) {
    const answer = await client.send(`${path.replaceAll(':', '')}?extra_label=team=shop`, { method: methods[0] ?? '' });
    assert.equal(outcome(answer), refused, path);
  }
});

test('a restriction is found in each spelling, in the URL and in both kinds of form', async () => {
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const pairs = ['extra_filters=a', 'extra_filters[]=a', 'extra_filters%5b%5D=a', '%65xtra_label=a=b', 'extra_label'];
  for (const pair of [...pairs, 'extra_label=a=b;c', 'extra_label=a=100%']) {
    const form = new FormData();
    for (const [name, value] of new URLSearchParams(`query=1&${pair}`)) form.append(name, value);
    const answers = await Promise.all([
      client.send(`/api/v1/query?query=1&${pair}`),
      client.send('/api/v1/query', { method: 'POST', headers, body: `${pair}&query=1` }),
      client.send('/api/v1/query', { method: 'POST', body: form }),
    ]);
    assert.deepEqual(answers.map(outcome), [refused, refused, refused], pair);
  }
});

test('a label of that name can be imported and queried', async () => {
  await client.send('/api/v1/import/prometheus?extra_label=extra_label=a', { method: 'POST', body: 'm 1' });
  assert.deepEqual(await client.values('m{extra_label="a"}'), ['1']);
});
