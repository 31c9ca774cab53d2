// Mimir and Thanos, each in its simplest setup that keeps samples: one copy, on loopback and in a local folder. Both answer from the
// blocks of the process that took the samples in. In production, older samples come from a bucket through one more role, which costs more.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddresses, freePorts } from '../test/support/ports.ts';
import type { LaunchOptions } from '../test/support/processes.ts';
import { post } from './node-calls.ts';
import type { Peer } from './peer.ts';

const host = '127.0.0.1';
const hundredYears = '876000h';

const flagsOf = (dashes: string, values: Readonly<Record<string, string | number | boolean | undefined>>): string[] =>
  Object.entries(values).map(([name, value]) => `${dashes}${name}=${value}`);

/** The files of the blocks in this folder. A block's name is a ULID. */
const blocksIn = (folder: string): Peer['disk'] => ({
  samples: (path) => new RegExp(`^${folder}/\\w{26}/chunks/`).test(path),
  withIndex: (path) => new RegExp(`^${folder}/\\w{26}/(?:chunks/|index$|meta\\.json$)`).test(path),
});

/** The roles that tell each other an address, which by default is the machine's outer one. */
const mimirAdvertisers = [
  'compactor.ring',
  'distributor.ring',
  'ingester.ring',
  'querier.ring',
  'query-frontend',
  'query-scheduler.ring',
  'ruler.ring',
  'store-gateway.sharding-ring',
];

const mimirPaths = {
  'activity-tracker.filepath': 'activity.log',
  'blocks-storage.bucket-store.sync-dir': 'sync',
  'blocks-storage.filesystem.dir': 'bucket',
  'blocks-storage.tsdb.dir': 'tsdb',
  'compactor.data-dir': 'compactor',
  'ruler-storage.filesystem.dir': 'rules',
  'ruler.rule-path': 'ruler',
};

/** All roles in one process, without Kafka. */
async function mimirLaunch(binary: string, directory: string): Promise<LaunchOptions> {
  mkdirSync(directory, { recursive: true });
  const [http, grpc, gossip] = await freePorts(3);
  const flags = flagsOf('-', {
    'server.http-listen-address': host,
    'server.http-listen-port': http,
    'server.grpc-listen-address': host,
    'server.grpc-listen-port': grpc,
    'memberlist.bind-addr': host,
    'memberlist.bind-port': gossip,
    'memberlist.advertise-addr': host,
    'memberlist.advertise-port': gossip,
    'usage-stats.enabled': false,
    'auth.multitenancy-enabled': false,
    'http.prometheus-http-prefix': '',
    // It would write a line for each query.
    'log.level': 'warn',
    'ingester.ring.replication-factor': 1,
    'store-gateway.sharding-ring.replication-factor': 1,
    'ingester.ring.min-ready-duration': '0s',
    'distributor.ingestion-rate-limit': 1e9,
    'distributor.ingestion-burst-size': 1e9,
    'ingester.max-global-series-per-user': 0,
    // The store-gateway finds new blocks only after half an hour, so the ingester keeps its own and answers for all times.
    'blocks-storage.tsdb.retention-period': hundredYears,
    'querier.query-store-after': hundredYears,
    'querier.query-ingesters-within': 0,
  });
  return {
    name: 'mimir',
    command: binary,
    commandArguments: [
      ...flags,
      ...mimirAdvertisers.map((role) => `-${role}.instance-addr=${host}`),
      ...Object.entries(mimirPaths).map(([flag, name]) => `-${flag}=${join(directory, name)}`),
    ],
    url: `http://${host}:${http}`,
    writeUrl: `http://${host}:${http}/api/v1/push`,
    readyPath: '/ready',
    logFile: join(directory, 'log'),
  };
}

const flushMimir = (url: string): Promise<void> => post(url, '/ingester/flush?wait=true');

export const mimir = (binary: string): Peer => ({
  name: 'mimir',
  isFurther: true,
  keepsLog: true,
  launch: ({ directory }) => mimirLaunch(binary, directory),
  flush: flushMimir,
  compact: flushMimir,
  disk: blocksIn('bucket/anonymous'),
});

/** Receive without a bucket, and Query as its child, so that the two are measured together and end together. */
async function thanosLaunch(binary: string, directory: string): Promise<LaunchOptions> {
  mkdirSync(directory, { recursive: true });
  const [write, store, receiveHttp, replication, queryHttp, queryGrpc] = await freeAddresses(6);
  const query = flagsOf('--', { 'http-address': queryHttp, 'grpc-address': queryGrpc, 'endpoint-strict': store });
  const receive = flagsOf('--', {
    'remote-write.address': write,
    'grpc-address': store,
    'http-address': receiveHttp,
    'receive.capnproto-address': replication,
    'tsdb.path': join(directory, 'data'),
    'tsdb.retention': hundredYears,
    // It demands a label of its own, and adds that and the tenant's to every series.
    label: 'replica="0"',
  });
  const script = `setpriv --pdeathsig KILL "$0" query --no-query.partial-response ${query.join(' ')} & exec "$0" receive "$@"`;
  return {
    name: 'thanos',
    command: 'sh',
    commandArguments: ['-c', script, binary, ...receive],
    url: `http://${queryHttp}`,
    writeUrl: `http://${write}/api/v1/receive`,
    // Needs both of them.
    readyPath: '/api/v1/labels',
    logFile: join(directory, 'log'),
  };
}

export const thanos = (binary: string): Peer => ({
  name: 'thanos',
  isFurther: true,
  keepsLog: true,
  launch: ({ directory }) => thanosLaunch(binary, directory),
  // It can't be told to, but writes its head to blocks as it stops.
  compact: () => Promise.resolve(),
  disk: blocksIn('data/default-tenant'),
});
