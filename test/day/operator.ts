// The short form in kube-prometheus-stack. A cluster and a Prometheus get the files that a real Prometheus Operator has written, with
// shorter intervals. Pods are replaced, and files reach each member at another moment. Bad objects come, which only the cluster gets,
// because Prometheus would refuse the whole file. Through all that and a kill, no other target may miss a scrape, no alert may start
// again, and none may even be pending that is not so in Prometheus.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { parse } from 'yaml';
import type { TargetsPage } from '../../src/api/index.ts';
import { present, secondMs, SeededRandom } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { withoutApiServer } from '../install/api-server.ts';
import {
  generatedYaml,
  mountConfig,
  mountVolume,
  recorded,
  recordedPath,
  ruleFileName,
  withPlaceholdersFilled,
} from '../operator/support.ts';
import { dataAt, eventually, serve, textType } from '../scrape/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { discoveringPrometheus } from '../support/servers.ts';
import { clientRules, compareClients, resultOf } from './clients.ts';
import { compare } from './comparison.ts';
import type { Setting } from './day.ts';
import type { Finding } from './findings.ts';
import { shopRules } from './load.ts';
import { QuietWatch } from './quiet.ts';
import { prometheusProgram, type Server, ServerRoom } from './servers.ts';
import { Stack } from './stack.ts';

const scrapeIntervalMs = 4 * secondMs;
const ruleIntervalMs = 8 * secondMs;
/** Matches what the nodes should say about the bad objects, and their targets. */
const ofBadObjects = /rogue|generated-object-rejected/;

const filesIn = (folder: string): Record<string, string> =>
  Object.fromEntries(
    readdirSync(recordedPath(folder)).map((name) => [
      name,
      recorded(`${folder}/${name}`).replace('interval: 3m', 'interval: 8s'),
    ]),
  );
const ruleFile = (...rules: object[]): string => generatedYaml({ groups: [{ name: 'own', rules }] });

class OperatorOutput {
  readonly config: { readonly scrape_configs: object[] };
  readonly rules = filesIn('rules');
  badJobs: object[] = [];
  badRules: Record<string, string> = {};

  /** `address` takes the place of the fixed ones. */
  constructor(address: string) {
    const text = String(gunzipSync(readFileSync(recordedPath('config/prometheus.yaml.gz'))))
      .replaceAll(/(?<=scrape_interval: ).*/g, `${scrapeIntervalMs / secondMs}s`)
      .replace(/(?<=evaluation_interval: ).*/, `${ruleIntervalMs / secondMs}s`)
      .replace(/(?<=external_labels:\n)/, '    cluster: $(CLUSTER_NAME)\n')
      .replaceAll(/127\.0\.0\.1:91\d\d/g, address);
    this.config = parse(text);
    this.rules[ruleFileName('shop-clients')] = ruleFile(...clientRules);
    for (const [name, rules] of shopRules(scrapeIntervalMs))
      this.rules[ruleFileName(`shop-${name}`)] = ruleFile(...rules);
  }

  /** Each volume changes after a pause of its own. */
  async reach(server: Server, pause: () => unknown = () => undefined): Promise<void> {
    const folder = join(server.folder, 'operator');
    const { config } = this;
    const ownFile = join(server.folder, 'prometheus.yml');
    mountVolume(join(folder, 'certs'), filesIn('certs'));
    await pause();
    mountVolume(join(folder, 'rules'), { ...this.rules, ...(!server.isPrometheus && this.badRules) });
    await pause();
    if (server.isPrometheus) {
      const yaml = generatedYaml({ ...config, rule_files: ['/etc/prometheus/rules/*.yaml'] });
      writeFileSync(ownFile, withPlaceholdersFilled(yaml).replaceAll('/etc/prometheus', folder));
      if (server.isExpectedUp) process.kill(server.process.pid, 'SIGHUP');
    } else {
      mountConfig(folder, generatedYaml({ ...config, scrape_configs: [...this.badJobs, ...config.scrape_configs] }));
      if (!server.isExpectedUp) writeFileSync(ownFile, 'timbala: {prometheus_operator: operator}\n');
    }
  }
}

/** Series that have lived since then, and lack a sample or have changed their value. */
async function breaksAt(
  { name: server, url }: Server,
  sinceMs: number,
  selector: string,
  gapMsMax: number,
): Promise<Finding[]> {
  const timeMs = Date.now();
  const { data } = await new PrometheusApi(url).query({ query: `${selector}[${timeMs - sinceMs}ms]`, timeMs });
  assert.ok(data?.resultType === 'matrix' && data.result.length > 0, `${selector} has no samples`);
  return data.result.flatMap(({ metric, values }) => {
    const broken = values
      .slice(1)
      .find(
        ([seconds, value], index) => value !== values[index]?.[1] || seconds - values[index][0] > gapMsMax / secondMs,
      );
    return broken
      ? { server, kind: 'interruptions', subject: String(Labels.of(metric)), detail: `before ${broken[0]}` }
      : [];
  });
}

/** Finds the alerts that were pending or firing at any moment since then, and never in Prometheus. */
async function falseAlerts(prometheus: Server, node: Server, sinceMs: number): Promise<Finding[]> {
  const query = `group by (alertname, job) (count_over_time(ALERTS{job!="timbala"}[${Date.now() - sinceMs}ms]))`;
  const own = await resultOf(node, query);
  const theirs = new Map(await resultOf(prometheus, query));
  return own
    .filter(([subject]) => !theirs.has(subject) && !ofBadObjects.test(subject))
    .map(([subject]) => ({ server: node.name, kind: 'false alerts', subject, detail: 'around the kill' }));
}

export async function runOperatorDay({
  t,
  folder,
  findings,
  seed,
  checkout,
  patienceMs = 60 * secondMs,
}: Setting): Promise<void> {
  assert.equal(withoutApiServer, false);
  process.env['CLUSTER_NAME'] = withPlaceholdersFilled('$(CLUSTER_NAME)');
  const room = new ServerRoom(t, folder);
  const random = new SeededRandom(seed);
  const pick = <Item>(all: readonly Item[]): Item => present(all[Math.floor(random.float() * all.length)], 'an item');
  const [prometheus, members] = await Promise.all([
    room.prometheus(
      ['--scrape.discovery-reload-interval=500ms'],
      prometheusProgram && discoveringPrometheus(prometheusProgram),
    ),
    room.cluster({ checkout }),
  ]);
  const victim = pick(members);
  const stack = new Stack((userAgent) => (userAgent.startsWith('Prometheus') ? prometheus : victim).alertmanager.port);
  await stack.start(t);
  const paths = new Set<string | undefined>();
  const address = await serve(
    t,
    ({ url }, response) => paths.add(url) && response.writeHead(200, textType).end('probe_success 1\n'),
  );
  const job = (name: string, more = {}) => ({
    job_name: `scrapeConfig/${name}`,
    static_configs: [{ targets: [address] }],
    ...more,
  });
  const output = new OperatorOutput(address);
  const steady = ruleFile({ alert: 'Steady', expr: 'up{job="kubelet"} == 1', for: '1s' });
  output.rules[ruleFileName('shop-steady')] = steady;
  const publish = () =>
    Promise.all([prometheus, ...members].map((server) => output.reach(server, () => sleep(6000 * random.float()))));
  const watches = members.map((member) => new QuietWatch(member));
  async function round(text: string, isDisturbed = false): Promise<void> {
    const rolled = ['cart', pick([...stack.pods.keys()].filter((name) => !/cart|kubelet/.test(name)))];
    for (const name of rolled) await stack.rollOut(name);
    findings.note(`${text}; new pods for ${rolled.join(' and ')}`);
    const isFinding = ({ subject, detail }: Finding): boolean => !ofBadObjects.test(subject + detail);
    const look = async (): Promise<Finding[]> => {
      const running = members.filter(({ isExpectedUp }) => isExpectedUp);
      const compared = compare(prometheus, running, { size: { ruleIntervalMs }, hasAlertRule: () => true });
      const ofClients = compareClients(prometheus, running, ruleIntervalMs);
      const all = (
        await Promise.all([compared, ofClients, ...(isDisturbed ? [] : watches.map((watch) => watch.complaints()))])
      ).flat();
      return output.badJobs.length > 0 ? all.filter(isFinding) : all;
    };
    await findings.addLasting(look, scrapeIntervalMs, patienceMs);
    findings.add(watches.flatMap((watch) => watch.readLog(isDisturbed)).filter(isFinding));
  }

  await Promise.all([prometheus, ...members].map((server) => output.reach(server).then(() => server.start())));
  await eventually(async () =>
    assert.match(JSON.stringify(await victim.alertmanager.firing()), /"Steady","cluster":"first"/),
  );
  await round('all servers are ready');
  const sinceMs = Date.now();

  output.config.scrape_configs.unshift(job('shop/added'));
  output.rules[ruleFileName('shop-added')] = ruleFile({ alert: 'Added', expr: 'probe_success' });
  output.badJobs = [
    job('rogue/cloud', { ec2_sd_configs: [] }),
    job('rogue/thief', { metrics_path: '/stolen', bearer_token_file: join(victim.folder, 'prometheus.yml') }),
  ];
  output.badRules = { [ruleFileName('rogue-rules')]: ruleFile({ alert: 'Wrong', expr: 'up{' }) };
  await publish();
  await round('a job and a rule are added, and three bad objects');
  for (const path of ['status/problems', 'status/jobs', 'query?query=timbala_operator_object_rejected'])
    for (const object of [
      /ScrapeConfig.{1,12}rogue\/cloud/,
      /ScrapeConfig.{1,12}rogue\/thief/,
      /PrometheusRule.{1,12}rogue-rules/,
    ])
      await eventually(async () => assert.match(JSON.stringify(await dataAt(victim.url, path)), object));

  const { activeTargets } = await dataAt<TargetsPage>(victim.url, 'targets');
  assert.equal(
    new Set(activeTargets.flatMap(({ node }) => node ?? [])).size,
    members.length,
    'a member scrapes nothing',
  );
  const killedMs = Date.now();
  delete output.rules[ruleFileName('shop-steady')];
  output.rules[ruleFileName('shop-steady', 2)] = steady;
  await Promise.all([publish(), sleep(6000 * random.float()).then(() => victim.kill())]);
  await round(`an object of rules is made again, and ${victim.name} is killed`, true);

  Object.assign(output, { badJobs: [], badRules: {} });
  await publish();
  await victim.start();
  await round(`the bad objects go, and ${victim.name} starts`, true);
  await round('nothing else changes');

  assert.ok(!paths.has('/stolen'), 'a job with a forbidden file has sent a request');
  findings.add(await breaksAt(victim, sinceMs, 'up{job!="timbala"}', 1.5 * scrapeIntervalMs));
  findings.add(
    await breaksAt(victim, sinceMs, 'ALERTS_FOR_STATE{alertname=~"Steady|Watchdog|Added"}', 3 * ruleIntervalMs),
  );
  findings.add(await falseAlerts(prometheus, victim, killedMs));
  const counts = ['up', 'up == 1', '{__name__=~".+:.+"}', 'ALERTS'].map(
    async (query) =>
      `${(await dataAt<{ result: unknown[] }>(victim.url, `query?query=${encodeURIComponent(query)}`)).result.length} of ${query}`,
  );
  findings.note(`series: ${(await Promise.all(counts)).join(', ')}`);
}
