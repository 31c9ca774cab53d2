// A node and a real Prometheus ask one real Consul on loopback. Relabeling drops every target, so that none gets a request.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { findProgram } from '../support/servers.ts';
import { eventually, sameTargets, scratchFolder, startBoth, withoutPrometheus } from './support.ts';

const skip = withoutPrometheus || (!findProgram('consul') && 'SKIPPED, NOT PROVED: consul is not on the PATH');
const token = 'a-token-for-this-test';

test('the targets from Consul are those of Prometheus', { skip }, async (t) => {
  const [http, server, gossip] = await freePorts(3);
  const settings = [
    `ports { http = ${http}, server = ${server}, serf_lan = ${gossip}, serf_wan = -1, dns = -1, grpc = -1 }`,
    `acl { enabled = true, default_policy = "deny", tokens { master = "${token}" } }`,
    'disable_update_check = true',
  ];
  const consul = await ServerProcess.start({
    name: 'consul',
    command: 'consul',
    commandArguments: [
      'agent',
      '-dev',
      '-bind=127.0.0.1',
      '-client=127.0.0.1',
      ...settings.map((each) => `-hcl=${each}`),
    ],
    url: `http://127.0.0.1:${http}`,
    readyPath: '/v1/status/leader',
    logFile: join(scratchFolder(), 'log'),
  });
  t.after(() => consul.kill());
  const change = (path: string, entry: object) =>
    eventually(async () => {
      const response = await fetch(`${consul.url}/v1/catalog/${path}`, {
        method: 'PUT',
        headers: { 'x-consul-token': token },
        body: JSON.stringify(entry),
      });
      assert.ok(response.ok, await response.text());
    });
  const register = (index: number) =>
    change('register', {
      Node: `host${index}`,
      Address: `127.0.1.${index}`,
      NodeMeta: { 'rack-name': `r${index % 2}` },
      TaggedAddresses: { wan: '127.0.2.1' },
      Service: {
        ID: `id${index}`,
        Service: index < 3 ? 'shop' : 'bank',
        Port: 80,
        Tags: ['a', 'b'].slice(index % 3),
        Meta: { 'a-b': 'c' },
        Address: index === 2 ? '::1' : '',
      },
      Check: { Name: 'check', ServiceID: `id${index}`, Status: ['passing', 'warning', 'critical'][index % 3] },
    });
  for (const index of [1, 2, 3]) await register(index);
  const choices = [
    {},
    { services: ['shop'], tag_separator: ';' },
    { services: ['SHOP', 'unknown'] },
    { tags: ['a', 'b'] },
    { node_meta: { 'rack-name': 'r1' } },
    { health_filter: 'Service.ID == id2' },
  ];
  const jobs = choices.map((choice, index) => ({
    job_name: `j${index}`,
    consul_sd_configs: [{ server: `127.0.0.1:${http}`, token, refresh_interval: '1s', ...choice }],
    relabel_configs: [{ action: 'drop' }],
  }));
  const both = await startBoth(t, { scrape_configs: jobs });
  await sameTargets(both, (text) => jobs.every(({ job_name: name }) => text.includes(`"${name}"`)));
  await register(4);
  await change('deregister', { Node: 'host1' });
  await sameTargets(both, (text) => /host4/.test(text) && !/host1/.test(text));
});
