// The Helm chart, with the values of docs/operating/kubernetes.md: what it renders, what it refuses, and real nodes that run as it
// says (pods.ts). chart-releases.ts installs it in an API server. No pod runs.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { hashSync } from 'bcryptjs';
import { parse } from 'yaml';
import { memoryBytesMin } from '../../src/server/common/memory-plan.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { repositoryRoot } from '../support/servers.ts';
import {
  awkward,
  blocks,
  certified,
  chartPage,
  demanded,
  earlierValues,
  inStack,
  laterValues,
  rules,
  secured,
  sizes,
  watched,
  zones,
} from './chart-values.ts';
import { chartFolder, helm, manifestsOf, type PodSpec, render, statefulSets, withoutHelm } from './helm.ts';
import { type Pod, Pods, withoutNamespaces } from './pods.ts';

const everything = { ...earlierValues, ...laterValues };
const valueSets = [
  {},
  { replicas: 1, ingress: { host: 'metrics.example', hasLogIn: true }, serviceMonitor: { enabled: true } },
  { ...sizes, ...secured, ...rules },
  { config: rules.config },
  earlierValues,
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
const podOf = (values: object): PodSpec =>
  statefulSets(manifestsOf(render(values)))[0]?.spec.template.spec ?? assert.fail();
const argumentsOf = (values: object): string[] => podOf(values).containers[0].args;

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
  for (const kind of ['ConfigMap', 'Ingress', 'PrometheusRule', 'ServiceAccount', 'ServiceMonitor', 'StatefulSet'])
    assert.ok(kinds.includes(kind), kind);
});

test('deploy/kubernetes.yaml has the defaults of the chart', { skip: withoutHelm }, () => {
  assert.deepEqual(
    manifestsOf(read(repositoryRoot, 'deploy', 'kubernetes.yaml')),
    manifestsOf(render({})),
    'run: helm template timbala deploy/chart --set keySecret=timbala-key,allowAnonymous=none > deploy/kubernetes.yaml',
  );
});

test('the command of the page takes its values', { skip: withoutHelm }, async (context) => {
  const shell = newShell(context);
  const examples = blocks.map((text) => parse(text));
  const config = Object.assign({}, ...examples.map((each) => each.config));
  writeFileSync(join(shell.directory, 'values.yaml'), JSON.stringify(Object.assign({}, ...examples, { config })));
  const replacements = { 'upgrade --install': 'template', 'deploy/chart': chartFolder };
  const printed = await shell.run(command('helm upgrade --install'), replacements, { KUBECONFIG: '/dev/null' });
  assert.match(printed, /"--retention=5y"/);
});

test('values arrive as they were written', { skip: withoutHelm }, () => {
  const given = argumentsOf(everything);
  const expected = [`--http-cors-origin=${awkward}`, '--http-admin=off', '--processors=4', '--retention=5y'];
  for (const option of [...expected, '--web-external-url=https://metrics.example'])
    assert.ok(given.includes(option), option);
  const files = Object.assign({}, ...manifestsOf(render(everything)).map(({ data }) => data));
  assert.deepEqual([files['timbala.yml'], files['1']], [everything.config, awkward]);
  for (const retention of ['1y,50GB', '50 gb', '2048MB']) {
    assert.ok(argumentsOf({ retention }).includes(`--retention=${retention}`), retention);
  }
});

test("the nodes know their Service's names, and the user's own in addition", { skip: withoutHelm }, () => {
  const namesOf = (values: object): string =>
    argumentsOf(values)
      .filter((option) => option.startsWith('--http-host-names='))
      .join(' ');
  const ofService = namesOf({});
  assert.match(ofService, /^--http-host-names=([\w-]+),\1\.(\w+)\.svc,\1\.\2\.svc\.cluster\.local$/);
  assert.equal(namesOf({ options: { 'http-host-names': 'a.example,b' } }), `${ofService},a.example,b`);
  const env = [{ name: 'TIMBALA_HTTP_HOST_NAMES', value: 'a.example' }];
  assert.equal(namesOf({ env }), `${ofService},$(TIMBALA_HTTP_HOST_NAMES)`);
});

test('sizes and large numbers are read as Kubernetes and the nodes read them', { skip: withoutHelm }, () => {
  const options: [object, string][] = [
    [{ volume: { size: '500G' } }, '--retention=5y'],
    [{ volume: { size: '2048Mi' }, retention: '1d180m' }, '--retention=1d180m'],
    [{ retention: '4096M,1y' }, '--retention=4096M,1y'],
    [{ options: { zeros: 50_000_000 } }, '--zeros=50000000'],
  ];
  for (const [values, option] of options) assert.ok(argumentsOf(values).includes(option), option);
  const memories: [object, string, string][] = [
    [{ memory: `${memoryBytesMin / 2 ** 20}Mi` }, '384Mi', '384Mi'],
    [{ resources: { limits: { memory: '1G' } } }, '1G', '1G'],
    [{ resources: { requests: { memory: '8Gi' } } }, '8Gi', '8Gi'],
    [{ resources: { requests: { memory: '1Gi' } } }, '1Gi', '2Gi'],
  ];
  for (const [values, request, limit] of memories) {
    const resources = { requests: { cpu: '500m', memory: request }, limits: { memory: limit } };
    assert.deepEqual(podOf(values).containers[0].resources, resources);
  }
});

test('values add to the defaults of a pod, and to its zone', { skip: withoutHelm }, () => {
  const manifests = manifestsOf(render(everything));
  const [set = assert.fail()] = statefulSets(manifests);
  const inZone = { key: 'topology.kubernetes.io/zone', operator: 'In', values: ['west-a'] };
  const term = (key: string): object => ({ matchExpressions: [{ key, operator: 'Exists' }, inZone] });
  const labelSelector = { matchLabels: { 'app.kubernetes.io/name': 'timbala' } };
  const node = {
    image: 'registry.example/timbala:1',
    imagePullPolicy: 'Always',
    envFrom: laterValues.envFrom,
    resources: { requests: { ...laterValues.resources.requests, cpu: '500m' }, limits: { cpu: 2, memory: '2Gi' } },
    securityContext: { readOnlyRootFilesystem: false, capabilities: { drop: ['ALL'] } },
    readinessProbe: { periodSeconds: 2, timeoutSeconds: 5, exec: {} },
    livenessProbe: { ...laterValues.livenessProbe, failureThreshold: 6 },
    startupProbe: { failureThreshold: 60, exec: { command: ['/-/healthy'] } },
    volumeMounts: laterValues.extraVolumeMounts,
  };
  assert.partialDeepStrictEqual(set.metadata, { annotations: laterValues.annotations });
  assert.partialDeepStrictEqual(set.spec.template, {
    metadata: {
      annotations: laterValues.podAnnotations,
      labels: laterValues.podLabels,
    },
    spec: {
      containers: [node, ...laterValues.extraContainers],
      initContainers: laterValues.initContainers,
      volumes: laterValues.extraVolumes,
      imagePullSecrets: laterValues.imagePullSecrets,
      tolerations: laterValues.tolerations,
      nodeSelector: laterValues.nodeSelector,
      securityContext: { runAsUser: 1_000_680_000, fsGroup: 1000 },
      topologySpreadConstraints: [{ ...demanded.topologySpreadConstraints, maxSkew: 1, labelSelector }],
      affinity: {
        nodeAffinity: {
          requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term('ssd'), term('nvme')] },
        },
      },
    },
  });
  const { containers, securityContext } = set.spec.template.spec;
  assert.ok(!('runAsGroup' in securityContext) && !('exec' in containers[0].livenessProbe));
  assert.equal(containers[0].volumeMounts.filter(({ mountPath }) => mountPath.startsWith('/tmp')).length, 1);
  assert.partialDeepStrictEqual(podOf({}), {
    containers: [{ volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }] }],
    volumes: [{ name: 'tmp', emptyDir: {} }],
  });

  const { annotations, labels, nodePort, ...spec } = laterValues.service;
  assert.partialDeepStrictEqual(manifests, [
    { kind: 'NetworkPolicy', spec: { ingress: [{ ports: [{ port: 'http' }, { port: 4180 }] }] } },
    { kind: 'ServiceAccount', metadata: { annotations }, automountServiceAccountToken: false },
    { kind: 'Service', metadata: { annotations, labels }, spec: { ...spec, ports: [{ nodePort }] } },
  ]);
});

test(
  'the alerts and the dashboard become objects, with runbooks at the address of the nodes',
  { skip: withoutHelm },
  () => {
    const dashboard = { 'timbala.json': read(repositoryRoot, 'deploy', 'dashboard.json') };
    const alerts = parse(
      read(repositoryRoot, 'deploy', 'alerts.yml').replaceAll('{{ $externalURL }}', 'https://a.example/b'),
    );
    assert.match(
      JSON.stringify(manifestsOf(render(watched))),
      /"http:\/\/[\w.-]+\.svc:9080\/docs\/operating\/alerts.md#/,
    );
    const options = { 'web-external-url': 'https://a.example/b/' };
    assert.partialDeepStrictEqual(manifestsOf(render({ ...watched, options })), [
      { kind: 'ConfigMap', metadata: { labels: { grafana_dashboard: '1' } }, data: dashboard },
      { kind: 'PrometheusRule', metadata: { labels: watched.prometheusRule.labels }, spec: alerts },
    ]);
  },
);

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

test('the key for the Prometheus Operator is added to any configuration', { skip: withoutHelm }, () => {
  const timbala = { prometheus_operator: '/etc/prometheus' };
  const cases = [
    [undefined, { timbala }],
    [{ timbala: { limits: { series: 1 } } }, { timbala: { limits: { series: 1 }, ...timbala } }],
    ['global: {external_labels: {a: on}}', { global: { external_labels: { a: 'on' } }, timbala }],
    [JSON.stringify({ timbala }), { timbala }],
  ];
  for (const [config, expected] of cases) {
    const texts = manifestsOf(render({ ...inStack, config })).flatMap(({ data }) => data?.['timbala.yml'] ?? []);
    assert.deepEqual(parse(texts.join('')), expected);
  }
});

const allowing = (directory: string) => ({
  ...inStack,
  prometheusOperator: { prometheus: 'a', directories: [directory] },
});

test('further directories for monitors reach the configuration', { skip: withoutHelm }, () => {
  for (const config of [undefined, 'global: {}']) {
    const manifests = manifestsOf(render({ ...allowing('/etc/prom-certs'), config }));
    const { timbala } = parse(manifests.flatMap(({ data }) => data?.['timbala.yml'] ?? []).join(''));
    assert.deepEqual(timbala.prometheus_operator_directories, ['/etc/prom-certs']);
  }
});

test('values that would give a broken or an open cluster are refused', { skip: withoutHelm }, () => {
  const refused: [object, RegExp][] = [
    [{ replica: 5 }, /'replica' not allowed/],
    [{ ...inStack, serviceAccount: {} }, /the default account may not discover/],
    [{ ...inStack, serviceAccount: { name: 'a', automountToken: false } }, /need the token/],
    [{ ...inStack, secrets: ['keys'], prometheusOperator: { prometheus: 'a', secrets: ['keys'] } }, /own Secret keys/],
    [
      { ...inStack, extraVolumeMounts: [{ name: 'a', mountPath: '/etc/prometheus/' }] },
      /for the files of the Operator/,
    ],
    [{ ...inStack, config: 'timbala: {limits: {series: 1}}' }, /can't add to this text/],
    [{ ...inStack, config: '{rule_files: []}' }, /can't add to this text/],
    [{ prometheusOperator: { configMaps: ['a'] } }, /Name it in prometheusOperator.prometheus/],
    [allowing('/'), /the nodes' own files/],
    [allowing('/var/lib/timbala/data'), /the nodes' own files/],
    [{ ...allowing('/a'), config: 'timbala: {prometheus_operator: /etc/prometheus}' }, /can't add to this text/],
    [{ replicas: 2 }, /with two nodes, writes stop/],
    [{ zones: ['a', 'b'], replicas: 4 }, /need three zones/],
    [{ ...zones, replicas: 4 }, /a multiple of 3/],
    [{ zones: ['a', 'b', 'c'.repeat(50)] }, /at most 52 characters/],
    [{ volume: { size: '100' } }, /volume\/size/],
    [{ secrets: ['keys'], security: { certFile: 'node.crt' } }, /Set all three/],
    [{ security: { webConfigFile: 'web.yml' } }, /come from Secrets/],
    [{ security: { https: true } }, /security.webConfigFile/],
    [{ security: { clientCertificates: true } }, /Set security.https/],
    [{ allowAnonymous: 'read', ingress: { host: 'metrics.example' } }, /ingress: anyone could/],
    [{ ruleFiles: rules.ruleFiles }, /no node would read them/],
    [{ options: { peers: 'a' } }, /options.peers: the chart sets/],
    [{ podLabels: { 'app.kubernetes.io/name': 'a' } }, /selects its pods/],
    [{ pod: { nodeSelector: { disk: 'ssd' } } }, /pod.nodeSelector: this value is gone/],
    [{ ...zones, podLabels: { 'timbala/zone': 'a' } }, /selects its pods/],
    [{ memory: `${memoryBytesMin / 2 ** 20 - 1}Mi` }, /memory: a node needs at least/],
    [{ resources: { limits: { memory: '400M' } } }, /its limit would be 400M/],
    [{ options: { memory: '256 mb' } }, /options.memory: a node needs at least/],
    [{ volume: { size: '1Gi' } }, /less than 1Gi for samples/],
    [{ image: { pullPolicy: 'Always' } }, /missing property 'repository'/],
    [{ allowAnonymous: 'peers,admin', service: { type: 'LoadBalancer' } }, /service.type: anyone could/],
    [{ serviceAccount: { annotations: { role: 'a' } } }, /Set serviceAccount.create/],
    [{ keySecret: '', allowAnonymous: '' }, /create secret generic timbala-key .*allowAnonymous: set it to none/s],
    [{ allowAnonymous: 'peers' }, /allowAnonymous: set it to none/],
    [{ allowAnonymous: 'all' }, /allowAnonymous/],
    [{ secrets: ['keys'], security: { gossipKeyFile: 'gossip.key' } }, /Set only one of them/],
    [{ ...inStack, prometheusOperator: { prometheus: 'a', secrets: ['timbala-key'] } }, /own Secret timbala-key/],
  ];
  for (const [values, reason] of refused) assert.match(helm(['template', 'timbala'], values).stderr, reason);
  // The values of a release with a log-in and a gossip key need no change.
  const security = { ...secured.security, gossipKeyFile: 'gossip.key' };
  const { env } = podOf({ ...secured, security, keySecret: '', allowAnonymous: '' }).containers[0];
  assert.partialDeepStrictEqual(env, [{ name: 'TIMBALA_KEY_FILE', value: '/etc/timbala/gossip.key' }]);
});

const hook = (pod: Pod): Promise<string> => pod.probe(pod.container.lifecycle.preStop);
/** Longer than its pause of five seconds. */
const hookWatchedMs = 8000;

/** The Secret of the page. `hosts`: of the pods. */
async function makeSecret(
  shell: Shell,
  hosts: readonly string[],
  tlsSettings = '',
): Promise<Record<string, Record<string, string>>> {
  const certify = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days';
  await shell.run(command(`${certify} 3650`));
  await shell.run(command(`${certify} 365 `), {
    'IP:10.0.0.1': hosts.map((host) => `DNS:${host}.timbala-nodes`).join(),
  });
  const made = ['ca.crt', 'node.crt', 'node.key'].map((name) => [name, read(shell.directory, name)]);
  const tls = `tls_server_config: {cert_file: node.crt, key_file: node.key, ${tlsSettings}}`;
  const web = `${tls}\nbasic_auth_users: {alice: ${hashSync('PASSWORD', 4)}}\n`;
  return { timbala: { ...Object.fromEntries(made), 'web.yml': web } };
}

// At the same time, because they mostly wait.
suite('real nodes', { skip: withoutHelm || withoutNamespaces, concurrency: true }, () => {
  test('one replica grows to a cluster of three, which has its samples, and is uninstalled without a wait', async (context) => {
    const pods = new Pods();
    context.after(() => pods.close());
    const [first = assert.fail()] = await pods.apply(manifestsOf(render({ replicas: 1 })));
    await assert.rejects(first.exec('curl', '-fsS', 'localhost:9080/metrics'), /401/);
    const token = await first.exec('timbala', 'token', 'create', 'all', '--role=read,write');
    const curl = ['curl', '-fsS', '-u', `:${token.trim()}`];
    await first.exec(...curl, '-d', 'installed 7', 'localhost:9080/api/v1/import/prometheus');
    const [, , last = assert.fail()] = await pods.apply(manifestsOf(render({})));
    await hook(first);
    assert.match(await first.exec('timbala', 'cluster', 'may-stop'), /may stop/);
    assert.match(
      await last.exec('timbala', 'cluster', 'status'),
      /(?:^timbala-\d\.timbala-nodes:7946 .*active.*\n){3}/m,
    );
    await first.stop();
    assert.match(await last.exec(...curl, 'localhost:9080/api/v1/query?query=installed'), /"7"/);

    pods.deleteNames('fails');
    const waiting = hook(last);
    assert.equal(await Promise.race([waiting, sleep(hookWatchedMs, 'waits')]), 'waits');
    pods.deleteNames('answers');
    await waiting;
    await assert.rejects(last.exec('timbala', 'cluster', 'may-stop'), /CLUSTER_NEEDS_NODE/);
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
    await first.exec('timbala', 'cluster', 'may-stop', '--wait=2m');
    const status = await first.exec('timbala', 'cluster', 'status');
    assert.match(status, /(?:^timbala-(west-.)-0\.timbala-nodes:7946 .*active +alive +\1 .*\n){3}/m);
    assert.doesNotMatch(first.log, /open-to-network|variable/);

    await apply(rules);
    await first.eventually(async () => {
      const answer = await first.exec('curl', '-fsS', '--cacert', '/etc/timbala/ca.crt', `${address}/api/v1/rules`);
      assert.ok(answer.includes('{{ $labels.instance }} is down'), answer);
    });

    await second.stop();
    const waiting = hook(first);
    assert.equal(await Promise.race([waiting, sleep(hookWatchedMs, 'waits')]), 'waits');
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
    await assert.rejects(
      pod.probe({ httpGet: { path: '/-/ready', scheme: 'HTTPS' } }),
      /certificate required|Empty reply from server|Connection reset/,
    );
    await hook(pod);
    await pod.exec(...(/`(node \/etc\/timbala\/ask.mjs .*?)`/.exec(chartPage)?.[1]?.split(' ') ?? assert.fail()));
  });
});

await import('./chart-releases.ts');
