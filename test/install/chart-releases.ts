// Releases of the chart in a real API server: what Kubernetes admits, and what an upgrade may change.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { objectKinds } from '../../src/targets/discovery/kubernetes/objects.ts';
import { recorded, withoutRecording } from '../operator/support.ts';
import { eventually } from '../scrape/support.ts';
import { lastReleaseVersion, type ReleaseVersion, unpackRelease } from '../support/last-release.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { ApiServer, withoutApiServer } from './api-server.ts';
import { chartPage, earlierValues, inStack, laterValues, scraping, secured, stackName, zones } from './chart-values.ts';
import { helm, type Manifest, type PodSpec, required, type VolumeSource, withoutHelm } from './helm.ts';

interface UpgradeOptions {
  readonly chart?: string;
  readonly isReusing?: boolean;
}

/** The release `timbala`, alone in a namespace. */
class Release {
  static #count = 0;
  readonly #server: ApiServer;
  readonly #namespace = `team-${++Release.#count}`;

  private constructor(server: ApiServer) {
    this.#server = server;
  }

  static async prepare(server: ApiServer): Promise<Release> {
    const release = new Release(server);
    await server.addNamespace(release.#namespace);
    return release;
  }

  #helm(values: object, { chart, isReusing }: UpgradeOptions = {}): ReturnType<typeof helm> {
    // Without either, Helm would reuse the values if there are no new ones.
    const earlier = isReusing ? '--reuse-values' : '--reset-values';
    const words = ['upgrade', '--install', `--namespace=${this.#namespace}`, earlier, 'timbala'];
    return helm(words, values, { chart, variables: this.#server.variables });
  }

  /** Installs or upgrades. Returns the notes. */
  apply(values: object, options?: UpgradeOptions): string {
    const { status, stdout, stderr } = this.#helm(values, options);
    assert.deepEqual([status, stderr], [0, '']);
    return stdout;
  }

  async assertRefuses(values: object, reason: RegExp): Promise<void> {
    const specs = async (): Promise<unknown> => (await this.sets()).map(({ metadata, spec }) => [metadata.name, spec]);
    const earlier = await specs();
    const { status, stderr } = this.#helm(values);
    assert.equal(status, 1);
    assert.match(stderr, reason);
    assert.deepEqual(await specs(), earlier);
  }

  async add(plural: string, name: string): Promise<void> {
    await this.#server.ask(`/api/v1/namespaces/${this.#namespace}/${plural}`, { metadata: { name } });
  }

  async sets(): Promise<Manifest[]> {
    return JSON.parse(await this.#server.ask(`/apis/apps/v1/namespaces/${this.#namespace}/statefulsets`)).items;
  }

  /** Whether the account of its pods may do this in all namespaces. */
  async may(verb: string, group: string, resource: string, subresource = ''): Promise<boolean> {
    const user = `system:serviceaccount:${this.#namespace}:${(await this.pod()).serviceAccountName}`;
    const review = { spec: { user, resourceAttributes: { verb, group, resource, subresource } } };
    return JSON.parse(await this.#server.ask('/apis/authorization.k8s.io/v1/subjectaccessreviews', review)).status
      .allowed;
  }

  /** The first pod as the server would store it. Like the controller, this adds the claim. Rejects if it is not admitted. */
  async pod(changes: object = {}): Promise<PodSpec> {
    const [set = assert.fail('there is no StatefulSet')] = await this.sets();
    const { spec } = set.spec.template;
    const volumes = [...(spec.volumes ?? []), { name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
    const pod = { metadata: { name: 'first' }, spec: { ...spec, volumes, ...changes } };
    const path = `/api/v1/namespaces/${this.#namespace}/pods?dryRun=All`;
    return JSON.parse(await this.#server.ask(path, pod)).spec;
  }
}

suite('releases in an API server', { skip: withoutHelm || withoutApiServer }, () => {
  let server: ApiServer;
  let earlierFolder: string;
  /** The chart of 0.3.0 is the last one without accounts, security contexts and checks of the values. */
  const earlierChart = (version: ReleaseVersion = '0.3.0'): string => join(earlierFolder, version, 'deploy', 'chart');
  const earlierVersions = ['0.3.0', lastReleaseVersion] as const;
  const hasToken = async (release: Release): Promise<boolean> =>
    (await release.pod()).volumes?.some(({ name }) => name.startsWith('kube-api-access')) ?? false;

  before(async () => {
    server = new ApiServer();
    earlierFolder = temporaryDirectory('chart');
    for (const version of earlierVersions) {
      mkdirSync(join(earlierFolder, version));
      unpackRelease(version, join(earlierFolder, version), 'deploy/chart');
    }
    await server.start();
    for (const kind of ['ServiceMonitor', 'PrometheusRule']) await server.addKind('monitoring.coreos.com', kind);
    await server.ask('/apis/scheduling.k8s.io/v1/priorityclasses', { metadata: { name: 'high' }, value: 1 });
  });

  after(async () => {
    await server.close();
    removeDirectory(earlierFolder);
  });

  test(
    'in kube-prometheus-stack, pods have a token, and mount what the Operator has written',
    { skip: withoutRecording },
    async () => {
      const release = await Release.prepare(server);
      await release.add('serviceaccounts', stackName);
      assert.match(release.apply(inStack), /WARNING: .* has no Secret prometheus-k-/);
      const written = [...recorded('names.txt').matchAll(/^(\w+)\/(.*):/gm)];
      for (const [, plural = '', name = ''] of written) await release.add(plural, name);
      const prometheusOperator = { prometheus: stackName, secrets: ['etcd.client'], configMaps: ['targets'] };
      assert.doesNotMatch(release.apply({ ...inStack, prometheusOperator }), /WARNING/);
      const {
        containers: [{ args, volumeMounts }],
        volumes = [],
      } = await release.pod();
      const folderOf = (object: string): string | undefined => {
        const isIt = ({ secret, configMap }: VolumeSource) =>
          object === (secret ? `secrets/${secret.name}` : `configmaps/${configMap?.name}`);
        const volume = volumes.find(({ projected }) => projected?.sources.some(isIt));
        return volumeMounts.find(({ name }) => name === volume?.name)?.mountPath.replace('/etc/prometheus/', '');
      };
      // The others are for Thanos, and for the web server of Prometheus.
      assert.deepEqual(
        written.map(([line]) => folderOf(line.slice(0, -1))),
        ['config', undefined, 'certs', undefined, 'rules'],
      );
      for (const object of ['secrets/etcd.client', 'configmaps/targets']) assert.equal(folderOf(object), object);
      assert.ok(args.includes('--scrape=on') && (await hasToken(release)));
      assert.equal(await release.may('list', '', 'pods'), false, 'the account of the stack keeps its own permissions');
      release.apply({ ...inStack, serviceAccount: { create: true } });
      await eventually(async () => assert.ok(await release.may('list', '', 'pods')));
    },
  );

  test('pods are admitted at the level restricted, and have no token', async () => {
    const release = await Release.prepare(server);
    assert.doesNotMatch(release.apply({}), /WARNING/);
    assert.equal(await hasToken(release), false);
    await assert.rejects(release.pod({ securityContext: {} }), /violates PodSecurity/);

    release.apply(laterValues);
    assert.deepEqual([(await release.pod()).serviceAccountName, await hasToken(release)], ['timbala', false]);
    release.apply({ serviceAccount: { create: true, automountToken: true } });
    assert.equal(await hasToken(release), true);
  });

  test('a release of an earlier version upgrades with its values, also by --reuse-values', async () => {
    const withKey = { ...earlierValues, security: { ...earlierValues.security, gossipKeyFile: 'gossip.key' } };
    for (const { version, values } of earlierVersions.flatMap((each) =>
      [{}, withKey].map((set) => ({ version: each, values: { ...set, retention: '5y,70GB' } })),
    )) {
      const release = await Release.prepare(server);
      const kept = async (): Promise<unknown> => {
        const changing = new Set(['automountServiceAccountToken', 'env', 'lifecycle', 'volumeMounts', 'volumes']);
        const text = JSON.stringify(await release.pod(), (key, value) => (changing.has(key) ? undefined : value));
        // Earlier charts did not need the first two flags, and the third is now a variable.
        return JSON.parse(text.replaceAll(/,"--(?:uneven-zone|http-host-names|gossip-key-file)=[^"]*"/g, ''));
      };
      const key = 'security' in values ? { keySecret: '' } : {};
      const choice = version === lastReleaseVersion && { ...required, ...key };
      release.apply({ ...values, ...choice }, { chart: earlierChart(version) });
      const earlier = await kept();
      release.apply(key, { isReusing: true });
      assert.deepEqual(await kept(), earlier);
      release.apply({ ...values, ...key });
      assert.deepEqual(await kept(), earlier);
      assert.equal(await hasToken(release), false);
      assert.match(JSON.stringify(await release.pod()), 'security' in values ? /timbala\/gossip\.key/ : /timbala\.key/);
    }
  });

  test('a release upgrades only with a key and a choice, and the notes say how clients get tokens', async () => {
    const release = await Release.prepare(server);
    release.apply({}, { chart: earlierChart() });
    await release.assertRefuses(
      { keySecret: '', allowAnonymous: '' },
      /kubectl -n team-\d+ create secret.*peers,admin/s,
    );
    const notes = release.apply({ allowAnonymous: 'peers,admin', serviceMonitor: { enabled: true } });
    assert.match(notes, /exec timbala-0 -- timbala token create grafana.*timbala-monitor.*WARNING: allowAnonymous/s);
  });

  test('zones are turned neither on nor off, and removing several members gets a warning', async () => {
    const plain = await Release.prepare(server);
    plain.apply({ replicas: 6 });
    await plain.assertRefuses(zones, /zones: all pods of timbala would be replaced/);
    assert.doesNotMatch(plain.apply({ replicas: 5 }), /WARNING/);
    assert.match(plain.apply({}), /WARNING: this upgrade removes timbala-3, timbala-4 at once/);

    const zoned = await Release.prepare(server);
    const four = [...zones.zones, 'west-d'];
    zoned.apply({ zones: four, replicas: 16 });
    await zoned.assertRefuses({}, /zones: all pods of timbala-west-a, timbala-west-b/);
    await zoned.assertRefuses({ zones: ['a', 'b', 'c'] }, /would be replaced/);
    assert.doesNotMatch(zoned.apply({ zones: four, replicas: 12 }), /WARNING/);
    assert.equal(zoned.apply({ zones: four, replicas: 4 }).match(/removes (timbala-west-.)-1, \1-2 at/g)?.length, 4);
    assert.match(zoned.apply(zones), /WARNING: this upgrade removes timbala-west-d-0 at once/);
  });

  test('too little memory is refused, and a retention that outgrows the volume gets a warning', async () => {
    const release = await Release.prepare(server);
    // Kubernetes stores this size as 1536Gi, and lets no upgrade change it.
    const volume = { size: '1.5Ti' };
    assert.doesNotMatch(release.apply({ volume, retention: '5y,1.4TB' }), /WARNING/);
    await release.assertRefuses({ volume, memory: '256Mi' }, /memory: a node needs at least 384Mi/);
    assert.match(release.apply({ volume, retention: '5y,2TB' }), /WARNING: the retention 5y,2TB does not fit .* 1.5Ti/);
  });

  test('the certificate of the manual has the address and the names in the notes', async () => {
    const notes = (await Release.prepare(server)).apply(secured);
    const covered = Array.from(chartPage.matchAll(/DNS:([\w.-]+)/g), ([, name]) => name);
    assert.deepEqual(notes.match(/(?<=https:\/\/)[\w.-]+/g), covered.slice(0, 1));
    assert.deepEqual(/these names: (.*)/.exec(notes)?.[1]?.split(', '), covered);
  });

  // Last, because it changes the server.
  test('OpenShift chooses the user, unless the files are already those of ours', async () => {
    const running = await Release.prepare(server);
    const fresh = await Release.prepare(server);
    await server.addKind('security.openshift.io', 'SecurityContextConstraint');
    running.apply({}, { chart: earlierChart() });
    running.apply({});
    assert.equal((await running.pod()).securityContext.runAsUser, 1000);
    for (const step of ['install', 'upgrade']) {
      fresh.apply({});
      const fields = Object.keys((await fresh.pod()).securityContext);
      assert.deepEqual(fields.sort(), ['fsGroupChangePolicy', 'runAsNonRoot', 'seccompProfile'], step);
    }
  });

  test('pods that scrape may watch all that discovery reads, but no secret', async () => {
    const release = await Release.prepare(server);
    release.apply({}, { chart: earlierChart() });
    release.apply(scraping, { isReusing: true });
    assert.ok(await hasToken(release));
    assert.match(JSON.stringify(await release.pod()), /"--scrape=on"/);
    await eventually(async () => assert.ok(await release.may('get', '', 'nodes', 'metrics')));
    for (const { api, plural } of Object.values(objectKinds)) {
      for (const verb of ['list', 'watch'])
        assert.ok(await release.may(verb, /^apis.(.*).v1$/.exec(api)?.[1] ?? '', plural), plural);
    }
    assert.deepEqual(
      [await release.may('list', '', 'secrets'), await release.may('get', '', 'nodes', 'proxy')],
      [false, false],
    );
    await release.assertRefuses({ ...scraping, serviceAccount: {} }, /Set serviceAccount.create/);
    await release.assertRefuses({ ...scraping, config: {} }, /there is no job/);
    release.apply({ ...scraping, scrape: { enabled: true, clusterRole: false } });
    await eventually(async () =>
      assert.deepEqual([await hasToken(release), await release.may('list', '', 'pods')], [false, false]),
    );
    release.apply({ ...scraping, scrape: { enabled: false }, alerting: { clusterRole: true } });
    await eventually(async () =>
      assert.deepEqual([await hasToken(release), await release.may('watch', '', 'pods')], [true, true]),
    );
    await release.assertRefuses(
      { alerting: { clusterRole: true }, serviceAccount: {} },
      /alerting.clusterRole: all pods/,
    );
  });
});
