// A node that does not scrape finds real Alertmanagers through a real API server of Kubernetes, as the chart of Prometheus sets it up.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestNode, until } from '../fixtures/server/node.ts';
import { ApiServer, withoutApiServer } from '../install/api-server.ts';
import { startAlertmanager, withoutAlertmanager } from './alertmanager.ts';
import { quickGroup, Scratch } from './support.ts';

const scratch = new Scratch();
const otherScratch = new Scratch();
const pods = '/api/v1/namespaces/monitoring/pods';

async function addPod(api: ApiServer, name: string, app: string, address: string): Promise<void> {
  const containers = [{ name: 'main', image: 'main:1', ports: [{ containerPort: Number(address.split(':')[1]) }] }];
  await api.ask(pods, { metadata: { name, labels: { app } }, spec: { containers } });
  await api.ask(`${pods}/${name}/status`, { status: { podIP: '127.0.0.1', phase: 'Running' } }, 'PATCH');
}

test(
  'an alert waits for the pod of an Alertmanager, and follows it to a new address',
  { skip: withoutApiServer || withoutAlertmanager },
  async (t) => {
    const api = new ApiServer();
    t.after(() => api.close());
    await api.start();
    await api.ask('/api/v1/namespaces', { metadata: { name: 'monitoring' } });
    await api.ask('/api/v1/namespaces/monitoring/serviceaccounts', { metadata: { name: 'default' } });
    const first = await startAlertmanager(scratch);
    t.after(() => first.stop());
    const second = await startAlertmanager(otherScratch);
    t.after(() => second.stop());
    await addPod(api, 'shop', 'shop', '127.0.0.1:9');
    const entry = {
      ...first.entry,
      static_configs: [],
      // Each of the two has its own CA.
      tls_config: { insecure_skip_verify: true },
      kubernetes_sd_configs: [{ role: 'pod', ...api.clientSettings }],
      relabel_configs: [{ source_labels: ['__meta_kubernetes_pod_label_app'], regex: 'alertmanager', action: 'keep' }],
    };
    const rules = scratch.write('rules.yml', { groups: [quickGroup([{ alert: 'Always', expr: 'vector(1)' }])] });
    const file = scratch.write('prometheus.yml', { rule_files: [rules], alerting: { alertmanagers: [entry] } });
    const { node, url } = await startTestNode(undefined, { 'config-file': file });
    t.after(() => node.close());
    const textOf = async (path: string): Promise<string> => (await fetch(`${url}/api/v1/${path}`)).text();
    await until(async () => (await textOf('alerts')).includes('firing'), 'the alert fires');
    const problems = async (): Promise<string> => JSON.stringify(JSON.parse(await textOf('status/node')).data.problems);
    assert.match(await problems(), /has found no Alertmanager yet, so its alerts are waiting/);

    await addPod(api, 'alertmanager-a', 'alertmanager', first.address);
    await until(() => first.notified.length > 0, 'the first Alertmanager notifies');
    assert.doesNotMatch(await problems(), /Alertmanager/);

    await api.ask(`${pods}/alertmanager-a`, {}, 'DELETE');
    await addPod(api, 'alertmanager-b', 'alertmanager', second.address);
    await until(() => second.notified.length > 0, 'the second Alertmanager notifies, when the alert is sent again');
    assert.equal(second.notified[0]?.labels['alertname'], 'Always');
    const { data } = JSON.parse(await textOf('alertmanagers')) as { data: Record<string, unknown> };
    const { activeAlertmanagers, droppedAlertmanagers } = data;
    assert.deepEqual(activeAlertmanagers, [{ url: `https://${second.address}/api/v2/alerts` }]);
    assert.deepEqual(droppedAlertmanagers, [{ url: 'https://127.0.0.1:9/api/v2/alerts' }]);
  },
);
