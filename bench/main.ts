// `npm run bench -- NAME [options]`: benchmarks beside the peers whose binaries are found; prints markdown tables. docs/benchmarks.md
// says what each of them measures.
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { lastReleaseVersion, release } from '../test/support/last-release.ts';
import { removeDirectory, temporaryDirectory } from '../test/support/processes.ts';
import { findProgram, programOf, repositoryRoot } from '../test/support/servers.ts';
import { accessColumns, benchAccess } from './access.ts';
import { benchBackup } from './backup.ts';
import { benchBreadth, bestPeer } from './breadth/index.ts';
import { benchCluster } from './cluster.ts';
import { benchClusterGrowth } from './cluster-growth.ts';
import { benchBusyServer } from './busy.ts';
import { benchCapacity } from './capacity.ts';
import { benchDay } from './day.ts';
import { benchDiscovery } from './discovery.ts';
import { benchFill } from './fill.ts';
import { benchForward } from './forward.ts';
import { benchPushed, vmagentName } from './forward-pushed.ts';
import { benchHistograms } from './histograms.ts';
import { benchImport } from './import.ts';
import { benchIngest } from './ingest.ts';
import { benchInputs } from './inputs.ts';
import { benchLastHour } from './last-hour.ts';
import { findPeers } from './peers.ts';
import { benchPanels } from './panels.ts';
import { benchProof } from './proof.ts';
import { benchQueryLatency } from './query.ts';
import { benchReplay } from './replay.ts';
import { benchRestart } from './restart.ts';
import { benchMemory } from './memory.ts';
import { benchMerges } from './merges.ts';
import { benchPartCheck } from './part-check.ts';
import type { Peer } from './peer.ts';
import { machine, ratioTable, type Row } from './report.ts';
import { benchRewrites } from './rewrites.ts';
import { benchRolling } from './rolling.ts';
import { benchRules } from './rules.ts';
import type { BenchOptions } from './run.ts';
import { benchScrape } from './scrape.ts';
import { oneNode } from './sharded.ts';
import { benchSmall } from './small.ts';
import { benchStorage } from './storage.ts';
import { findStores, storesByKey } from './stores.ts';
import { benchTakeover } from './takeover.ts';
import { targetsTable } from './targets.ts';
import { benchTenants, tenantServers } from './tenants.ts';
import { benchWide } from './wide.ts';
import { benchUsage } from './usage.ts';
import { benchYears } from './years.ts';

const usage = `usage: npm run bench -- ingest|query|histograms|busy|scrape|discovery|years|storage|replay|all [options]
       npm run bench -- cluster|wide|cluster-growth|fill|backup|merges|rewrites|tenants|usage [options]
       npm run bench -- access [--scenario='one node|eight members|tokens|query log'] [options]
       npm run bench -- forward [--scenario='scraped|pushed'] [options]
       npm run bench -- panels [--scenario='head|disk|rest|later|pair|three members|five members'] [--only=timbala,before] [options]
       npm run bench -- breadth [--scenario='large, head: series'] [--only=timbala,before] [options]
       npm run bench -- small [--scenario='one series|write'] [options]
       npm run bench -- rules [--scenario='groups|pods|optimizations'] [options]
       npm run bench -- import [--scenario='one node|three|short|long|downsampled|generations'] [options]
       npm run bench -- proof [--scenario='one day|series|days'] [options]
       npm run bench -- day [--scenario=large] [options]
       npm run bench -- capacity [--series=N] [--scrapes=N] [--node-option=OPTION]… [options]
       npm run bench -- restart [--node-option=OPTION]… [options]
       npm run bench -- rolling [--scenario='three|five|long|killed'] [options]
       npm run bench -- memory [--memory=SIZE,…] [--scale=FACTOR] [--label-length=N]
       npm run bench -- inputs [--scenario=PATTERN] [--rounds=N]
docs/benchmarks.md describes those that compare with other systems. The others show:
  capacity                   what a node with millions of series costs to fill, restart and flush
  inputs                     that ten times the size of a request takes at most 15 times the CPU time
  merges                     that merges cost no more for a series on a larger node
  memory                     that a small node keeps its limit and every sample in a flood of new series
  rewrites                   the CPU time of flushes and merges
  rolling                    the copies that restarts leave lacking, and what repair sends for them
  wide --scenario=W3         the reads and bytes of the rules of kube-prometheus on one to eight members
  wide --scenario=W5         what members cost at rest
options:
  --prometheus=PROGRAM       a Prometheus 3 (default: prometheus on PATH)
  --victoriametrics=PROGRAM  a single-node VictoriaMetrics (default: victoria-metrics on PATH)
  --vminsert=PROGRAM         of VictoriaMetrics' cluster, as are --vmstorage and --vmselect (default: by name on PATH)
  --before=DIRECTORY         another checkout of this repository, ready to start: compares with its node, too;
                             breadth, import, rules, small and years take the last release by default
  --twice                    measures this version twice, to show how much it differs from itself
  --key                      of cluster: compares members that have a key with members that have none
  --only=NAME[,NAME]         timbala, before, prometheus, victoriametrics; for import also restore
  --scenario=PATTERN         of ingest, query, scrape, discovery, histograms, years, cluster, wide, backup and fill: those
                             whose name matches this regular expression, such as 'second load', 'head' or 'Q4'; backup has
                             'one node' and 'five nodes', fill has 'check', 'join', 'replace' and 'lost', years has 'aged',
                             'dense', 'bucket', 'five members' and 'eight members'
  --scale=FACTOR             0.1: a tenth of the load (default 1)
  --rounds=N                 interleaved rounds, of which the median counts (default 3)
  --connections=N            of the sender (default 4)
  --series=N                 of capacity (default 4000000)
  --scrapes=N                of each series of capacity, at least 2 (default 6)
  --node-option=OPTION       of the nodes of capacity and restart, such as --node-option=--memory=16GiB
  --memory=SIZE[,SIZE]       limits of the benchmark of memory (default 512MiB,1GiB,2GiB)
  --label-length=N           of its new series: characters of the label that tells them apart, a multiple of 8 (default 32)
  --seed=N                   of the load (default 1)
  --label-padding=N          characters added to the 250 bytes of labels of each series (default 0)
  --request-scale=FACTOR     1.2: a fifth more samples in each request (default 1)
  --capture=FILE             recorded requests for the storage benchmark, instead of those in TIMBALA_TEST_DATA
  --directory=DIRECTORY      where servers keep their data (default: a temporary directory)`;

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    prometheus: { type: 'string', default: 'prometheus' },
    victoriametrics: { type: 'string', default: 'victoria-metrics' },
    vminsert: { type: 'string', default: 'vminsert' },
    vmstorage: { type: 'string', default: 'vmstorage' },
    vmselect: { type: 'string', default: 'vmselect' },
    before: { type: 'string' },
    key: { type: 'boolean', default: false },
    twice: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    scenario: { type: 'string', default: '' },
    scale: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    connections: { type: 'string', default: '4' },
    series: { type: 'string', default: '4000000' },
    scrapes: { type: 'string', default: '6' },
    'node-option': { type: 'string', multiple: true, default: [] },
    memory: { type: 'string', default: '512MiB,1GiB,2GiB' },
    'label-length': { type: 'string', default: '32' },
    seed: { type: 'string', default: '1' },
    'label-padding': { type: 'string', default: '0' },
    'request-scale': { type: 'string', default: '1' },
    capture: { type: 'string' },
    directory: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

const only = flags.only.split(',').filter(Boolean);
const isChosen = (name: string): boolean => only.length === 0 || only.includes(name);
const isWithRelease =
  ['breadth', 'import', 'rules', 'small', 'years'].some((name) => positionals.includes(name)) && isChosen('before');
const before = flags.before ? resolve(flags.before) : isWithRelease ? release(lastReleaseVersion) : undefined;
const versions = [
  { name: 'timbala', checkout: repositoryRoot },
  ...(before === undefined ? [] : [{ name: 'before', checkout: before }]),
];
const nodeBefore =
  before && `, before on Node ${execFileSync(programOf(before)[0], ['-p', 'process.versions.node'])}`.trim();
const versionNames = versions.map(({ name }) => name);

/** What `all` runs: the benchmarks of a single node that have targets. */
const withTargets = ['ingest', 'query', 'busy', 'storage', 'replay', 'merges'];

const ofOneVersion = new Set(['access', 'usage', 'cluster-growth', 'forward', 'inputs', 'memory', 'merges', 'tenants']);

const besidePeers: Readonly<Record<string, (options: BenchOptions) => Promise<Row[]>>> = {
  ingest: async (options) => (await benchIngest(options, new RegExp(flags.scenario, 'i'))).rows(),
  async query(options) {
    const names = new RegExp(flags.scenario, 'i');
    return [...(await benchQueryLatency(options, names)), ...(names.test('Q1h') ? await benchLastHour(options) : [])];
  },
  panels: (options) => benchPanels(options, new RegExp(flags.scenario, 'i')),
  breadth: (options) => benchBreadth(options, new RegExp(flags.scenario, 'i')),
  small: (options) => benchSmall(options, new RegExp(flags.scenario, 'i')),
  busy: async (options) => (await benchBusyServer(options)).rows(),
  rules: async (options) => (await benchRules(options, new RegExp(flags.scenario, 'i'))).rows(),
  scrape: (options) => benchScrape(options, new RegExp(flags.scenario, 'i')),
  async forward(options) {
    const names = new RegExp(flags.scenario, 'i');
    return [
      ...(names.test('scraped') ? await benchForward(options) : []),
      ...(names.test('pushed') ? await benchPushed(options) : []),
    ];
  },
  discovery: (options) => benchDiscovery(options, new RegExp(flags.scenario, 'i')),
  histograms: async (options) => (await benchHistograms(options, new RegExp(flags.scenario, 'i'))).rows(),
  years: (options) => benchYears(options, versions, new RegExp(flags.scenario, 'i')),
  storage: async (options) => (await benchStorage(options)).rows(),
  replay: async (options) => (await benchReplay(options)).rows(),
};

/** Benchmarks that choose their own servers: what they start stands in their table's columns, the first compared with the others. */
const ofClusters: Readonly<
  Record<string, (options: BenchOptions) => Promise<{ readonly servers: readonly string[]; readonly rows: Row[] }>>
> = {
  async day(options) {
    const prometheus = findProgram(flags.prometheus);
    const rows = await benchDay(options, versions, prometheus, flags.scenario === 'large' ? 'large' : 'small');
    return { servers: [...versionNames, 'prometheus'], rows };
  },
  async cluster(options) {
    const { vminsert, vmstorage, vmselect } = flags;
    const stores = flags.key ? storesByKey : findStores({ vminsert, vmstorage, vmselect }, before);
    const rows = await benchCluster(options, stores, new RegExp(flags.scenario, 'i'));
    return { servers: stores.map(({ name }) => name), rows };
  },
  async wide(options) {
    const { vminsert, vmstorage, vmselect } = flags;
    const kinds = [
      ...versions,
      ...findStores({ vminsert, vmstorage, vmselect }, undefined).filter(({ isOurs }) => !isOurs),
    ].filter(({ name }) => isChosen(name));
    return {
      servers: kinds.map(({ name }) => name),
      rows: await benchWide(options, kinds, new RegExp(flags.scenario, 'i')),
    };
  },
  'cluster-growth': async (options) => ({ servers: ['timbala'], rows: await benchClusterGrowth(options) }),
  async capacity(options) {
    const load = { seriesCount: Number(flags.series), scrapesCount: Number(flags.scrapes) };
    return { servers: versionNames, rows: await benchCapacity(options, versions, load, flags['node-option']) };
  },
  restart: async (options) => ({
    servers: versionNames,
    rows: await benchRestart(options, versions, flags['node-option']),
  }),
  rolling: async (options) => ({
    servers: versionNames,
    rows: await benchRolling(options, versions, new RegExp(flags.scenario, 'i')),
  }),
  access: async (options) => ({
    servers: accessColumns,
    rows: await benchAccess(options, new RegExp(flags.scenario, 'i')),
  }),
  tenants: async (options) => ({ servers: tenantServers, rows: (await benchTenants(options)).rows() }),
  usage: async (options) => ({ servers: ['timbala'], rows: await benchUsage(options) }),
  merges: async (options) => ({ servers: ['timbala'], rows: await benchMerges(options) }),
  rewrites: async (options) => ({ servers: versionNames, rows: await benchRewrites(options, versions) }),
  backup: async (options) => ({
    servers: versionNames,
    rows: await benchBackup(options, versions, new RegExp(flags.scenario, 'i')),
  }),
  async fill(options) {
    const names = new RegExp(flags.scenario, 'i');
    const rows = names.test('check') ? await benchPartCheck(options, versions) : [];
    rows.push(...(await benchFill(options, versions, names)));
    if (names.test('lost')) rows.push(...(await benchTakeover(options, versions)));
    return { servers: versionNames, rows };
  },
  proof: async (options) => ({
    servers: ['timbala'],
    rows: await benchProof(options, findProgram(flags.prometheus ?? 'prometheus'), new RegExp(flags.scenario, 'i')),
  }),
  async import(options) {
    const found = peers().filter(({ name }) => name === 'victoriametrics');
    const rows = await benchImport(
      { ...options, peers: found },
      versions,
      new RegExp(flags.scenario, 'i'),
      isChosen('restore'),
    );
    return { servers: [...versionNames, 'restore', ...found.map(({ name }) => name)], rows };
  },
};

function peers(): Peer[] {
  return findPeers({
    prometheus: flags.prometheus,
    victoriaMetrics: flags.victoriametrics,
    before,
    twice: flags.twice,
    only,
  });
}

/** Prometheus would double the time of `panels`. */
const takesPart = ({ name }: Peer, benchmark: string): boolean =>
  benchmark !== 'panels' || name !== 'prometheus' || flags.only !== '';

async function run(names: readonly string[]): Promise<void> {
  const workDirectory = flags.directory ? resolve(flags.directory) : temporaryDirectory('bench');
  const found = names.some((name) => name in besidePeers) ? peers() : [];
  const common = {
    workDirectory,
    seed: Number(flags.seed),
    scale: Number(flags.scale),
    rounds: Number(flags.rounds),
    connections: Number(flags.connections),
    labelPadding: Number(flags['label-padding']),
    requestScale: Number(flags['request-scale']),
    captureFile: flags.capture,
  };
  const measured: Row[] = [];
  try {
    for (const name of names) {
      const options = { ...common, peers: found.filter((peer) => takesPart(peer, name)) };
      const peerNames = [
        ...options.peers.map((peer) => peer.name),
        ...({ breadth: [bestPeer], years: [oneNode], forward: [vmagentName] }[name] ?? []),
      ];
      const ofCluster = await ofClusters[name]?.(options);
      const rows = ofCluster?.rows ?? (await besidePeers[name]?.(options)) ?? [];
      console.log(`\n${name}, scale ${options.scale}, seed ${options.seed}; ${machine()}${nodeBefore ?? ''}\n`);
      console.log(ratioTable(ofCluster?.servers ?? peerNames, rows, ofCluster?.servers[0]));
      measured.push(...rows);
    }
    const targets = targetsTable(measured);
    if (targets) console.log(`\ntargets\n\n${targets}`);
  } finally {
    if (!flags.directory) removeDirectory(workDirectory);
  }
}

const withoutBefore = positionals.find((name) => ofOneVersion.has(name));
if (before !== undefined && withoutBefore !== undefined) {
  console.error(`${withoutBefore} measures only this checkout; leave --before out, and run it in ${before} too`);
  process.exit(2);
}

// Servers end with the process, but only where it exits by itself.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));

if (positionals[0] === 'inputs')
  process.exit((await benchInputs(Number(flags.rounds), new RegExp(flags.scenario ?? ''))) ? 0 : 1);
if (positionals[0] === 'memory') {
  const limits = flags.memory.split(',');
  const directory = flags.directory ? resolve(flags.directory) : temporaryDirectory('bench');
  try {
    const scale = Number(flags.scale);
    const labelLength = Number(flags['label-length']);
    const rows = await benchMemory({ limits, scale, labelLength, directory });
    console.log(`\nmemory, scale ${flags.scale}; ${machine()}\n\n${ratioTable(limits, rows, '')}`);
  } finally {
    if (!flags.directory) removeDirectory(directory);
  }
  process.exit();
}
const chosen = positionals.flatMap((name) => (name === 'all' ? withTargets : name));
if (flags.help || chosen.length === 0 || chosen.some((name) => !(name in besidePeers || name in ofClusters))) {
  console.error(usage);
  process.exit(flags.help ? 0 : 2);
}
await run(chosen);
