// The Helm chart, with the values of docs/operating/kubernetes.md: what it renders, what it refuses, and real nodes that run as it
// says (pods.ts). No pod runs.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { hashSync } from 'bcryptjs';
import { parse } from 'yaml';
import { command, pages, Shell } from '../support/documented-commands.ts';
import { repositoryRoot } from '../support/servers.ts';
import { chartFolder, helm, manifestsOf, render, statefulSets, withoutHelm } from './helm.ts';
import { type Pod, Pods, withoutNamespaces } from './pods.ts';

const page = pages.find(({ file }) => file.endsWith('kubernetes.md'))?.text ?? '';
const blocks = [...page.matchAll(/^```yaml\n([^]*?)^```/gm)].map(([, text = '']) => text);
const [sizes, secured, rules, zones] = blocks.map((text) => parse(text));
const certified = { ...secured, security: { ...secured.security, clientCertificates: true } };
/** Text that YAML or Helm would take for something else. */
const awkward = 'a: "b" #c {{ .d }}\n---\n e';
const everything = {
  ...certified,
  ...zones,
  replicas: 6,
  volume: { size: '2Ti', storageClass: '1' },
  config: `rule_files: []\n# ${awkward}`,
  ruleFiles: { '1': awkward },
  options: { 'http-cors-origin': awkward, 'http-admin': false, processors: 4 },
  env: [{ name: 'AWS_REGION', value: awkward }],
  pod: {
    annotations: { note: awkward },
    labels: { team: 'true' },
    imagePullSecrets: [{ name: 'registry' }],
    nodeSelector: { disk: 'ssd' },
    priorityClassName: 'high',
    serviceAccountName: 'backups',
    tolerations: [{ key: 'storage', operator: 'Exists' }],
  },
  ingress: { host: 'metrics.example', className: 'proxy', annotations: { note: awkward }, tlsSecret: 'public' },
  serviceMonitor: {
    enabled: true,
    labels: { release: 'prometheus' },
    endpoint: { tlsConfig: { serverName: 'timbala' }, relabelings: [{ targetLabel: 'site', replacement: 'north' }] },
  },
};
const valueSets = [
  {},
  { replicas: 1, ingress: { host: 'metrics.example', hasLogIn: true }, serviceMonitor: { enabled: true } },
  { ...sizes, ...secured, ...rules },
  { config: rules.config },
  everything,
];

function newShell(context: TestContext): Shell {
  const shell = new Shell();
  context.after(() => shell.close());
  return shell;
}

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const podsOf = (values: object): unknown[] =>
  statefulSets(manifestsOf(render(values))).map(({ spec }) => spec.template);
const argumentsOf = (values: object): string[] =>
  statefulSets(manifestsOf(render(values)))[0]?.spec.template.spec.containers[0].args ?? [];

test('helm lint passes, and Kubernetes knows every field that is rendered', { skip: withoutHelm }, (context) => {
  const { directory } = newShell(context);
  const files = valueSets.map((values, index) => {
    const { status, stdout } = helm(['lint', '--strict'], values);
    assert.equal(status, 0, stdout);
    const file = join(directory, `rendered-${index}.yaml`);
    writeFileSync(file, render(values, 'metrics'));
    return file;
  });
  if (spawnSync('go', ['version']).status !== 0) return context.skip('SKIPPED, NOT PROVED: go is not on the PATH');
  const cwd = join(import.meta.dirname, 'manifests');
  const kinds = execFileSync('go', ['run', '.', ...files], { cwd, encoding: 'utf8' });
  for (const kind of ['ConfigMap', 'Ingress', 'ServiceMonitor', 'StatefulSet']) assert.ok(kinds.includes(kind), kind);
});

test('deploy/kubernetes.yaml has the defaults of the chart', { skip: withoutHelm }, () => {
  assert.deepEqual(
    manifestsOf(read(repositoryRoot, 'deploy', 'kubernetes.yaml')),
    manifestsOf(render({})),
    'run: helm template timbala deploy/chart > deploy/kubernetes.yaml',
  );
});

test('the command of the page takes its values', { skip: withoutHelm }, async (context) => {
  const shell = newShell(context);
  writeFileSync(join(shell.directory, 'values.yaml'), blocks.join(''));
  const replacements = { 'upgrade --install': 'template', 'deploy/chart': chartFolder };
  const printed = await shell.run(command('helm upgrade --install'), replacements, { KUBECONFIG: '/dev/null' });
  assert.match(printed, /"--retention=5y,350GB"/);
});

test('values arrive as they were written', { skip: withoutHelm }, () => {
  const given = argumentsOf(everything);
  const expected = [`--http-cors-origin=${awkward}`, '--http-admin=off', '--processors=4', '--retention=5y,1433GB'];
  for (const option of [...expected, '--web-external-url=https://metrics.example'])
    assert.ok(given.includes(option), option);
  const files = Object.assign({}, ...manifestsOf(render(everything)).map(({ data }) => data));
  assert.deepEqual([files['timbala.yml'], files['1']], [everything.config, awkward]);
  for (const retention of ['1y,50GB', '50 gb', '2048MB']) {
    assert.ok(argumentsOf({ retention }).includes(`--retention=${retention}`), retention);
  }
});

test(
  'more replicas, zones or rules restart no pod, and zones never restart by themselves',
  { skip: withoutHelm },
  () => {
    assert.deepEqual(podsOf({ replicas: 5 }), podsOf({}));
    assert.deepEqual(podsOf({ zones: [...zones.zones, 'west-d'], replicas: 8 }).slice(0, 3), podsOf(zones));
    assert.deepEqual(podsOf(rules), podsOf({ config: { global: { evaluation_interval: '5s' } } }));
    for (const { spec } of statefulSets(manifestsOf(render(zones)))) {
      assert.deepEqual(spec.updateStrategy, { type: 'OnDelete' });
    }
  },
);

test('values that would give a broken or an open cluster are refused', { skip: withoutHelm }, () => {
  const refused: [object, RegExp][] = [
    [{ replica: 5 }, /'replica' not allowed/],
    [{ replicas: 2 }, /with two nodes, writes stop/],
    [{ zones: ['a', 'b'], replicas: 4 }, /need three zones/],
    [{ ...zones, replicas: 4 }, /a multiple of 3/],
    [{ zones: ['a', 'b', 'c'.repeat(50)] }, /at most 52 characters/],
    [{ volume: { size: '100' } }, /volume\/size/],
    [{ secrets: ['keys'], security: { certFile: 'node.crt' } }, /Set all three/],
    [{ security: { webConfigFile: 'web.yml' } }, /come from Secrets/],
    [{ security: { https: true } }, /security.webConfigFile/],
    [{ security: { clientCertificates: true } }, /Set security.https/],
    [{ ingress: { host: 'metrics.example' } }, /anyone could read, write and delete/],
    [{ ruleFiles: rules.ruleFiles }, /no node would read them/],
    [{ options: { peers: 'a' } }, /options.peers: the chart sets/],
    [{ pod: { labels: { 'app.kubernetes.io/name': 'a' } } }, /selects its pods/],
  ];
  for (const [values, reason] of refused) assert.match(helm(['template', 'timbala'], values).stderr, reason);
});

const timbala = ['node', 'scripts/timbala.mjs'];
const hook = (pod: Pod): Promise<string> => pod.probe(pod.container.lifecycle.preStop);

/** The Secret of the page. `hosts`: of the pods. */
async function makeSecret(
  shell: Shell,
  hosts: readonly string[],
  tlsSettings = '',
): Promise<Record<string, Record<string, string>>> {
  const certify = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days';
  await shell.run(command('openssl rand -base64 32 > gossip.key'));
  await shell.run(command(`${certify} 3650`));
  await shell.run(command(`${certify} 365 `), {
    'IP:10.0.0.1': hosts.map((host) => `DNS:${host}.timbala-nodes`).join(),
  });
  const made = ['gossip.key', 'ca.crt', 'node.crt', 'node.key'].map((name) => [name, read(shell.directory, name)]);
  const tls = `tls_server_config: {cert_file: node.crt, key_file: node.key, ${tlsSettings}}`;
  const web = `${tls}\nbasic_auth_users: {alice: ${hashSync('PASSWORD', 4)}}\n`;
  return { timbala: { ...Object.fromEntries(made), 'web.yml': web } };
}

// At the same time, because they mostly wait.
suite('real nodes', { skip: withoutHelm || withoutNamespaces, concurrency: true }, () => {
  test('one replica grows to a cluster of three, which has its samples', async (context) => {
    const pods = new Pods();
    context.after(() => pods.close());
    const [first = assert.fail()] = await pods.apply(manifestsOf(render({ replicas: 1 })));
    await first.exec('curl', '-fsS', '-d', 'installed 7', 'localhost:9080/api/v1/import/prometheus');
    const [, , last = assert.fail()] = await pods.apply(manifestsOf(render({})));
    assert.match(await hook(first), /may stop/);
    assert.match(
      await last.exec(...timbala, 'cluster', 'status'),
      /(?:^timbala-\d\.timbala-nodes:7946 .*active.*\n){3}/m,
    );
    await first.stop();
    assert.match(await last.exec('curl', '-fsS', 'localhost:9080/api/v1/query?query=installed'), /"7"/);
  });

  test('three zones with secrets form a cluster, read new rules, and keep a pod that is needed', async (context) => {
    const pods = new Pods();
    context.after(() => pods.close());
    const secrets = await makeSecret(
      newShell(context),
      zones.zones.map((zone: string) => `timbala-${zone}-0`),
    );
    const apply = (values: object): Promise<Pod[]> =>
      pods.apply(manifestsOf(render({ ...secured, ...zones, ...values })), secrets);
    const [first = assert.fail(), second = assert.fail()] = await apply({ config: rules.config });
    const address = 'https://alice:PASSWORD@timbala-west-a-0.timbala-nodes:9080';
    await first.exec(...timbala, 'cluster', 'may-stop', '--wait=2m');
    const status = await first.exec('env', `TIMBALA_HTTP_ADDR=${address}`, ...timbala, 'cluster', 'status');
    assert.match(status, /(?:^timbala-(west-.)-0\.timbala-nodes:7946 .*active +alive +\1 .*\n){3}/m);
    assert.doesNotMatch(first.log, /open-to-network|variable/);

    await apply(rules);
    await first.eventually(async () => {
      const answer = await first.exec('curl', '-fsS', '--cacert', '/etc/timbala/ca.crt', `${address}/api/v1/rules`);
      assert.ok(answer.includes('{{ $labels.instance }} is down'), answer);
    });

    await second.stop();
    const waiting = hook(first);
    // Longer than its pause of five seconds.
    assert.equal(await Promise.race([waiting, sleep(8000, 'waits')]), 'waits');
    await apply(rules);
    await waiting;
  });

  test('probes and the hook reach a node that demands certificates of clients', async (context) => {
    const pods = new Pods();
    context.after(() => pods.close());
    const secrets = await makeSecret(
      newShell(context),
      ['timbala-0'],
      'client_auth_type: RequireAndVerifyClientCert, client_ca_file: ca.crt',
    );
    const [pod = assert.fail()] = await pods.apply(manifestsOf(render({ ...certified, replicas: 1 })), secrets);
    await assert.rejects(pod.probe({ httpGet: { path: '/-/ready', scheme: 'HTTPS' } }));
    await hook(pod);
  });
});
