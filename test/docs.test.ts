// What operators are told must be written down: every metric has a place in docs/operating/metrics.md, and every warning and error of the
// log in docs/operating/log.md.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { test } from 'node:test';
import { clusterFamilies } from '../src/server/metrics/cluster-metrics.ts';
import { repositoryRoot } from './support/servers.ts';

const page = (file: string): string => readFileSync(join(repositoryRoot, 'docs', 'operating', file), 'utf8');
const metricsPage = page('metrics.md');
const logPage = page('log.md');

/** Any of the parameter's shape: only names of families are of interest, which do not depend on values. */
function collected(known: object = {}): Parameters<typeof clusterFamilies>[0] {
  const zeros: object = new Proxy({}, { get: () => 0 });
  const classes = { control: zeros, write: zeros, read: zeros, background: zeros };
  const status = {
    members: [],
    losses: [],
    waitingFor: [],
    marks: zeros,
    partitions: zeros,
    ...known,
  };
  const counters = new Proxy({}, { get: () => zeros });
  return {
    status,
    counters,
    peers: classes,
    links: [],
    gossip: { counters: zeros, members: {}, awareness: 0, newsWaitingCount: 0 },
    appendWaitingBytes: 0,
    appendsRefusedCount: 0,
  } as unknown as Parameters<typeof clusterFamilies>[0];
}

/** The names that the page explains; `a_{b,c}_total` are two, and `a{kind="b"}` is one. */
function explainedNames(): string[] {
  const spellings = [...metricsPage.matchAll(/`(timbala_(?:cluster|peer|gossip)_[\w{},]+)(?:\{\w+=[^`]*)?`/g)];
  return spellings.flatMap(([, spelling = '']) => alternatives(spelling));
}

function alternatives(spelling: string): string[] {
  const [, before = '', choices = '', after = ''] = /^(.*?)\{([\w,]+)\}(.*)$/.exec(spelling) ?? [];
  if (choices === '') return [spelling];
  return choices.split(',').flatMap((choice) => alternatives(`${before}${choice}${after}`));
}

test('every metric of a cluster is explained to operators, and none that there is not', () => {
  const names = clusterFamilies(collected()).map(({ name }) => name);
  assert(names.length > 40);
  assert.deepEqual([...new Set(explainedNames())].sort(), names.sort());
});

test('the marks that wait are shown for every other member, also if there are none', () => {
  const members = ['a', 'b', 'c'].map((name) => ({ name, state: 'active', isSelf: name === 'a' }));
  const families = clusterFamilies(collected({ members, waitingFor: [{ name: 'c', marksCount: 7 }] }));
  const { samples } = families.find(({ name }) => name === 'timbala_cluster_marks_waiting') ?? assert.fail();
  assert.deepEqual(
    samples.map(({ labels, value }) => `${labels.join('=')} ${value}`),
    ['owner=b 0', 'owner=c 7'],
  );
});

test('every metric of a node is explained to operators', () => {
  const files = [
    'metrics/node-metrics.ts',
    'bucket/metrics.ts',
    'backups/metrics.ts',
    'scrape/metrics.ts',
    'metrics/thread-metrics.ts',
    'rules/metrics.ts',
    'operator/service.ts',
    'forward/metrics.ts',
    'forward/service.ts',
    'limits/series-service.ts',
  ];
  const metrics = files.map((file) => readFileSync(join(repositoryRoot, 'src/server', file), 'utf8')).join('');
  const names = [...metrics.matchAll(/'((?:timbala|process)_\w+)'/g)].map(([, name]) => name ?? '');
  assert(names.length > 40);
  const spellings = [...metricsPage.matchAll(/\b((?:timbala|process)_[\w{},]+)/g)].map(
    ([, spelling]) => spelling ?? '',
  );
  const explained = new Set(spellings.flatMap(alternatives));
  assert.deepEqual(
    names.filter((name) => !explained.has(name)),
    [],
  );
});

test('every folder that the architecture lists exists', () => {
  const architecture = readFileSync(join(repositoryRoot, 'docs/architecture.md'), 'utf8');
  const files = globSync('{src,test,sim}/**/*.*', { cwd: repositoryRoot }).map(
    (file) => `/${file.replaceAll(sep, '/')}`,
  );
  const listed = architecture.slice(architecture.indexOf('### Folders')).match(/(?<=`)[\w/-]+\/(?=`)/g) ?? [];
  assert(listed.length > 40);
  assert.deepEqual(
    listed.filter((folder) => !files.some((file) => file.includes(`/${folder}`))),
    [],
  );
});

test('every decision and every format is in its index', () => {
  for (const folder of ['decisions', 'formats']) {
    const cwd = join(repositoryRoot, 'docs', folder);
    const index = readFileSync(join(cwd, 'README.md'), 'utf8');
    assert.deepEqual(
      globSync('*.md', { cwd }).filter((name) => !index.includes(`](${name})`)),
      ['README.md'],
    );
  }
});

test('every warning and error of the log is explained to operators', () => {
  const files = globSync('src/**/*.ts', { cwd: repositoryRoot }).filter((file) => !/\.test\./.test(file));
  // Gossip's steps leave its warnings to who drives them.
  const warnings = /(?:log(?:\.warn|\.error|\[.*\])\(|notice\(turn, |kind: 'notice', event: )\s*'([a-z-]+)'/g;
  const events = files.flatMap((file) => {
    const text = readFileSync(join(repositoryRoot, file), 'utf8');
    return [...text.matchAll(warnings)].map(([, event]) => event ?? '');
  });
  assert(events.length > 40);
  assert.deepEqual(
    events.filter((event) => !logPage.includes(`\`${event}\``)),
    [],
  );
});
