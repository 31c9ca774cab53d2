// The path of the configuration in virtual time, over files in memory. test/config/ has whole nodes.
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SimClock } from '../../../sim/clock.ts';
import { filesOf } from '../../../sim/scrape/written.ts';
import { minuteMs, secondMs, TimbalaError } from '../../base/index.ts';
import { Members } from '../../cluster/members/index.ts';
import { DocumentSet, groupOfName } from '../../documents/index.ts';
import { settingChecks } from '../../node/index.ts';
import { documentsOfFiles } from '../../rules/index.ts';
import { DocumentService } from '../documents/document-service.ts';
import { SettingSources } from '../documents/setting-sources.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { fileReader, type FileSettings } from '../sections.ts';
import { awayMsMax, NodeConfiguration } from './configuration.ts';

const limits = 'timbala: {limits: {retention: [{keep: 7d}]}}\n';
const backup = 'timbala: {backup: {url: /backups}}\n';
const rules = (name: string): string => `groups: [{name: ${name}, rules: [{alert: A, expr: up}]}]\n`;

/** One node. Members of a `cluster` exchange their documents around each change. */
class Host {
  readonly clock = new SimClock(0);
  readonly log = new TestLog();
  readonly files = new Map<string, string>();
  readonly #cluster: Host[] | undefined;
  applied: Partial<FileSettings> | undefined;
  isCutOff = false;
  documents!: DocumentService;
  configuration!: NodeConfiguration<FileSettings>;
  #saved: Uint8Array | undefined;

  constructor(cluster?: Host[]) {
    this.#cluster = cluster;
    cluster?.push(this);
  }

  /** Starts it, or starts it again. Without a text it has no file. */
  async start(text?: string): Promise<this> {
    const { clock, log, files } = this;
    this.configuration?.close();
    this.documents?.close();
    if (text !== undefined) files.set('c.yml', text);
    const own = new DocumentSet(this.#saved, async (bytes) => void (this.#saved = bytes));
    const levelAll = async (): Promise<boolean> => {
      const all = this.#cluster?.flatMap((host) => host.documents?.own ?? []) ?? [];
      for (const set of all) await set.merge(all.flatMap((other) => other.all).sort((a, b) => a.version - b.version));
      return true;
    };
    const spread = async (change: () => Promise<void>): Promise<void> => {
      if (this.isCutOff) throw new TimbalaError('DOCUMENTS_UNAVAILABLE', 'no other member responds');
      await levelAll().then(change).then(levelAll);
    };
    const others = this.#cluster && (() => ({ levelAll, spread }));
    const checks = { checkRules: async () => [], reviewLimits: async () => [] };
    this.documents = new DocumentService({
      clock,
      log,
      documents: own,
      sources: new SettingSources(clock, own, new Members()),
      others,
      ...checks,
    });
    const readText = (path: string): string => files.get(path) ?? assert.fail(`${path} is missing`);
    const findFiles = (pattern: string): string[] =>
      [...files.keys()].filter((path) => posix.matchesGlob(path, posix.normalize(pattern)));
    this.configuration = new NodeConfiguration(
      { clock, log, files: { ...filesOf(), readText, findFiles }, settingChecks },
      {
        path: text === undefined ? undefined : 'c.yml',
        documents: this.documents,
        loadReader: async () => fileReader,
        spawn: () => assert.fail('these files are small'),
        readRuleFiles: async (all) => documentsOfFiles(all),
        apply: async (file) => void (this.applied = file),
        limitsRefusal: async () => undefined,
        followLimits: async () => undefined,
      },
    );
    await this.configuration.start();
    await this.documents.start();
    return this;
  }

  set(text: string): Promise<void> {
    this.files.set('c.yml', text);
    return this.configuration.reload();
  }

  async pass(timeMs: number): Promise<void> {
    for (let leftMs = timeMs; leftMs > 0; leftMs -= secondMs) {
      await this.clock.advance(secondMs);
      // Loading code takes real time.
      await import('./node-file.ts').then(() => nextTurn());
    }
  }

  get inForce(): string {
    return this.documents
      .present()
      .map(({ name }) => groupOfName(name)?.group ?? name)
      .join();
  }

  get problems(): string {
    return this.configuration
      .problems()
      .map(({ what }) => what)
      .join('\n');
  }
}

test('limits end when their section leaves the file: at once, during a stop, or with the whole file', async () => {
  const host = new Host();
  for (const revert of [() => host.set('{}'), () => host.start('global: {}'), () => host.start()]) {
    await host.start(limits);
    assert.equal(host.inForce, 'limits');
    await revert();
    assert.deepEqual([host.inForce, host.problems], ['', '']);
  }
  assert.equal(host.log.lines.filter(({ event }) => event === 'config-section-ended').length, 3);
});

test('limits that were set by a command stay, whatever the file lacks', async () => {
  const host = await new Host().start(limits);
  await host.set('{}');
  await host.documents.change({ documents: [{ name: 'limits', text: 'series: 5' }] });
  await host.start('{}');
  await host.start();
  assert.deepEqual([host.inForce, host.configuration.confirmsLimits], ['limits', true]);
});

test('in a cluster the removal is a change like any other, and a member that never had limits removes none', async () => {
  const cluster: Host[] = [];
  const a = new Host(cluster);
  const b = new Host(cluster);
  const c = new Host(cluster);
  for (const host of [a, b]) await host.start(limits);
  await c.start('{}');
  await c.set('global: {}');
  await c.start();
  assert.equal(a.inForce, 'limits');
  await a.set('{}');
  await b.start(limits);
  assert.equal(b.inForce, '', 'a restart with the old file brings nothing back');
  await c.start(limits);
  assert.equal(a.inForce, 'limits', 'a file that gets them is a change');
  await c.start();
  assert.equal(a.inForce, '');
});

test('limits that no file has any more are reported, never become final, and can be removed', async () => {
  const cluster: Host[] = [];
  const other = await new Host(cluster).start();
  await new Host(cluster).start(limits);
  assert.equal(other.configuration.confirmsLimits, false);
  await other.clock.advance(11 * minuteMs);
  assert.match(other.problems, /limits .* came from a file that differs/);
  await assert.rejects(other.documents.change({ documents: [{ name: 'limits', text: 'series: 5' }] }), /FROM_FILE/);
  await other.documents.change({ documents: [{ name: 'limits', text: '' }] });
  assert.deepEqual([other.inForce, other.problems], ['', '']);
});

test('retention is not confirmed while the file is refused, or while its revert has not reached the cluster', async () => {
  const host = await new Host([]).start(limits);
  assert.equal(host.configuration.confirmsLimits, true);
  await assert.rejects(host.set(''), /is empty/);
  assert.equal(host.configuration.confirmsLimits, false);
  await host.start('');
  assert.deepEqual([host.inForce, host.configuration.confirmsLimits], ['limits', false]);
  await host.set(limits);
  assert.equal(host.configuration.confirmsLimits, true);
  host.isCutOff = true;
  await assert.rejects(host.set('{}'), /DOCUMENTS_UNAVAILABLE: the files are valid/);
  assert.deepEqual([host.inForce, host.configuration.confirmsLimits], ['limits', false]);
  host.isCutOff = false;
  await host.pass(2 * secondMs);
  assert.deepEqual([host.inForce, host.problems], ['', '']);
});

const slips = ['timbla', 'Timbala', 'tibmala', 'timbalas', 'timbala_config'].map((name) =>
  backup.replace('timbala', name),
);
const misplaced = [`global:\n  ${backup}`, 'backups: {url: /b}', 'rules_files: []', 'alertings: {}'];
const badPlaces = [
  's3:/b',
  's3://b, endpoint: host',
  's3://b, credentials_file: /none',
  's3://b, tls_config: {ca_file: /none}',
];
const badTls = ['ca: none', 'cert: none, key: none'].map(
  (tls) => `alerting: {alertmanagers: [{tls_config: {${tls}}}]}`,
);

test('a reload refuses what a start of 0.3.0 let pass; a start goes on, and reports the same mistake', async () => {
  const places = badPlaces.map((place) => `timbala: {bucket: {url: ${place}}}`);
  for (const text of ['', ' \n', '# nothing\n', '---\n', 'null', ...slips, ...misplaced, ...places, ...badTls]) {
    const host = await new Host().start(backup);
    const before = host.applied;
    await assert.rejects(host.set(text), /^TimbalaError: CONFIG_FILE: c\.yml/, text);
    assert.equal(host.applied, before);
    const refusal = host.problems;
    await host.start(text);
    assert.equal(host.problems.split('\n')[0], refusal);
    assert.match(host.problems, /no longer has timbala\.backup/);
    await host.set(backup);
    assert.doesNotMatch(host.problems, /has an error|backup/);
  }
});

test("Prometheus's sections, anchors and a closing --- are no mistake", async () => {
  const sections = 'runtime scrape_config_files scrape_configs storage tracing remote_write remote_read'.split(' ');
  const anchors = 'x-timbala: &own {backup: {url: /b}}\ntimbala: *own\n';
  const host = await new Host().start(`${sections.map((name) => `${name}: []\n`).join('')}${anchors}---\n`);
  assert.deepEqual([host.problems, host.applied?.backup?.place.url], ['', '/b']);
  await host.set(`${backup}---\nrule_files: []\n`);
  assert.match(host.problems, /no effect: c\.yml, line 3: rule_files: only the first/);
  await assert.rejects(host.set(`{}\n---\n${backup}`), /line 3: timbala: only the first/);
});

test('a section that protects is missed, also after restarts, until it is back or declined', async () => {
  const sections = [
    [backup, 'timbala: {backup: null}', /timbala\.backup/],
    ['timbala: {bucket: {url: s3://b}}', 'timbala: {bucket: ~}', /timbala\.bucket/],
    ['alerting: {alertmanagers: [{scheme: http}]}', 'alerting: null', /Alertmanager/],
  ] as const;
  const commentedOut = 'timbala:\n  backup:\n    # url: /backups\nalerting:\n  alertmanagers:\n';
  for (const [given, declined, missed] of sections) {
    const host = await new Host().start(given);
    for (const step of [() => host.set(commentedOut), () => host.start('{}'), () => host.start()]) {
      await step();
      assert.match(host.problems, missed);
    }
    assert.deepEqual(new Set(host.log.lines.map(({ event }) => event)), new Set(['config-section-ended']));
    await host.start(declined);
    await host.start();
    assert.equal(host.problems, '');
  }
});

test('rules stay without rule_files, and that is said', async () => {
  const host = new Host();
  host.files.set('a.yml', rules('a'));
  await host.start('rule_files: [a.yml]');
  for (const step of [() => host.set('{}'), () => host.start()]) {
    await step();
    assert.equal(host.inForce, 'a');
    assert.match(host.problems, /no file of this node has them/);
  }
  await host.start('rule_files: []');
  assert.deepEqual([host.inForce, host.problems], ['', '']);
});

async function withRuleFiles(cluster?: Host[]): Promise<Host> {
  const host = new Host(cluster);
  for (const name of ['a', 'b']) host.files.set(`rules/${name}.yml`, rules(name));
  host.files.set('rules/unused.yml', '');
  return host.start('rule_files: [./rules/*.yml]');
}

test('a rule file that is empty keeps its groups, also across a restart', async () => {
  const host = await withRuleFiles([]);
  assert.equal(host.problems, '', 'a file that never had rules may be empty');
  host.files.set('rules/a.yml', '\n');
  await host.pass(2 * awayMsMax);
  await assert.rejects(host.configuration.reload(), /rules\/a\.yml is empty/);
  await host.start(host.files.get('c.yml'));
  await host.pass(2 * awayMsMax);
  assert.equal(host.inForce, 'a,b');
  assert.match(host.problems, /a\.yml is empty; to remove its rules, write groups: \[\]/);
  host.files.set('rules/a.yml', 'groups: []');
  await host.pass(3 * secondMs);
  assert.deepEqual([host.inForce, host.problems], ['b', '']);
});

test('a rule file that is away or has only comments keeps its groups for a while, also at a start', async () => {
  for (const vanish of [
    (host: Host) => host.files.delete('rules/a.yml'),
    (host: Host) => host.files.set('rules/a.yml', '# head\n---\n'),
  ]) {
    const host = await withRuleFiles();
    for (const restarts of [false, true, false]) {
      vanish(host);
      if (restarts) await host.start(host.files.get('c.yml'));
      await host.pass(awayMsMax - 2 * secondMs);
      host.files.set('rules/a.yml', rules('a'));
      await host.pass(3 * secondMs);
    }
    assert.deepEqual(
      host.documents.own.all.map(({ version }) => version),
      [1, 1],
    );
    vanish(host);
    await host.pass(awayMsMax + 3 * secondMs);
    assert.equal(host.inForce, 'b');
  }
});

test('groups go at once after a reload, or if rule_files no longer names their file', async () => {
  const host = await withRuleFiles();
  host.files.delete('rules/a.yml');
  await host.configuration.reload();
  assert.equal(host.inForce, 'b');
  host.files.set('c.yml', 'rule_files: []');
  await host.pass(3 * secondMs);
  assert.equal(host.inForce, '');
});

test('the mistakes of all rule files are named at once', async () => {
  const host = await withRuleFiles();
  for (const name of ['a', 'b']) host.files.set(`rules/${name}.yml`, 'groups: [');
  await assert.rejects(host.configuration.reload(), /RULES_INVALID: rules\/a\.yml, line 1.*\nrules\/b\.yml, line 1/);
});

test('objects of one file may have groups of one name, and the first keeps its namespace', async () => {
  const object = (team: string): string => `{kind: PrometheusRule, metadata: {name: ${team}}, spec: {${rules('g')}}}`;
  const texts = [
    `${object('x')}\n---\n${object('y')}`,
    `{kind: List, items: [${object('x')}, ${object('y')}]}`,
    `namespace: x\n${rules('g')}---\nnamespace: y\n${rules('g')}`,
  ];
  for (const text of texts) {
    const host = new Host();
    host.files.set('all.yml', text);
    await host.start('rule_files: [all.yml]');
    assert.deepEqual(
      host.documents
        .present()
        .map(({ name }) => groupOfName(name)?.namespace)
        .sort(),
      ['all.yml', 'all.yml/y'],
    );
    host.files.set('all.yml', `${object('x')}\n---\n${object('x')}`);
    await assert.rejects(host.configuration.reload(), /line 4: .*another group of this name/);
  }
});
