// A real S3 server for tests: SeaweedFS, on loopback only, with one bucket unless a test wants more. It takes some seconds to start, so the
// tests of a file share one. It creates a missing bucket at the first `put`, unlike Amazon.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsClient } from 'aws4fetch';
import { freePort } from './ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from './processes.ts';
import { findProgram } from './servers.ts';

const weed = findProgram('weed');
const bucket = 'metrics';
const accessKeyId = 'test-access-key';
const secretAccessKey = 'test/secret+key';
const startMsMax = 120_000;

/** For the option `skip` of a test. */
export const withoutS3: string | false =
  weed === undefined &&
  'SKIPPED, NOT PROVED: no S3 server. Run `micromamba create -p DIR -c conda-forge seaweedfs`, and put DIR/bin on PATH';

export interface S3Server {
  readonly endpoint: string;
  readonly bucket: string;
  /** The keys and the endpoint, as variables of AWS. */
  readonly environment: Record<string, string>;
  stop(): Promise<void>;
}

export async function startS3Server(furtherBuckets: readonly string[] = []): Promise<S3Server> {
  if (weed === undefined) throw new Error(String(withoutS3));
  const directory = temporaryDirectory('s3');
  const ports = new Map<number, string>();
  for (const name of ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])) {
    let port = await freePort();
    while (ports.has(port)) port = await freePort();
    ports.set(port, name);
  }
  const endpoint = `http://127.0.0.1:${[...ports.keys()][0]}`;
  const server = await ServerProcess.spawn({
    name: 'seaweedfs',
    command: weed,
    commandArguments: [...prepare(directory), ...[...ports].map(([port, name]) => `-${name}=${port}`)],
    url: endpoint,
    readyPath: '/status',
    logFile: join(directory, 'log'),
    // It would take these for further keys.
    environment: { TMPDIR: directory, AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' },
  });
  const stop = async (): Promise<void> => {
    await server.kill();
    removeDirectory(directory);
  };
  try {
    for (const name of [bucket, ...furtherBuckets]) await createBucket(server, name);
  } catch (error) {
    await stop();
    throw error;
  }
  const environment = {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_ENDPOINT_URL: endpoint,
    // Whatever the caller's own environment has must not win over these.
    AWS_ENDPOINT_URL_S3: '',
    AWS_SESSION_TOKEN: '',
  };
  return { endpoint, bucket, environment, stop };
}

/** Writes the server's files, and returns its arguments. */
function prepare(directory: string): string[] {
  const credentials = [{ accessKey: accessKeyId, secretKey: secretAccessKey }];
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
  mkdirSync(join(directory, 'data'));
  return [
    `-logdir=${directory}`,
    'server',
    `-dir=${join(directory, 'data')}`,
    // By default it uses the machine's outer address, and reports to its makers.
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-master.telemetry=false',
    '-master.peers=none',
    '-master.volumeSizeLimitMB=256',
    // A bucket takes seven volumes, and the default limit is eight.
    '-volume.max=100',
    '-filer',
    `-filer.localSocket=${join(directory, 'filer.sock')}`,
    '-s3',
    '-s3.port.iceberg=0',
    `-s3.localSocket=${join(directory, 's3.sock')}`,
    `-s3.config=${join(directory, 's3.json')}`,
  ];
}

/** The server answers before it can store, so this also waits until it has taken an object. */
async function createBucket(server: ServerProcess, name: string): Promise<void> {
  const client = new AwsClient({ accessKeyId, secretAccessKey, service: 's3', region: 'us-east-1', retries: 0 });
  for (const [method, path, body] of [
    ['PUT', '', null],
    ['PUT', '/probe', 'probe'],
    ['DELETE', '/probe', null],
  ] as const) {
    for (;;) {
      const signal = AbortSignal.timeout(startMsMax);
      const answer = await client
        .fetch(`${server.url}/${name}${path}`, { method, body, signal })
        .catch(() => undefined);
      await answer?.arrayBuffer();
      if (answer?.ok) break;
      if (server.exited || performance.now() - server.startedAtMs > startMsMax) {
        throw new Error(`SeaweedFS did not start:\n${server.logTail()}`);
      }
      await sleep(100);
    }
  }
}
