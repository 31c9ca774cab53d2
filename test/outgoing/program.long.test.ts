// The shipped program in a company's network: two nodes that demand certificates of different authorities, what one of them sends by
// itself, and the commands. Node's own support of proxies is turned on, and must have no effect.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { promisify } from 'node:util';
import { nodeAt, requestNode } from '../../src/client/index.ts';
import { until } from '../fixtures/server/node.ts';
import { ServerProcess } from '../support/processes.ts';
import { repositoryRoot, timbalaLaunch } from '../support/servers.ts';
import { demandingTls, filesOf, pathOf, type Side, skip, startProxy, startServer, tlsOf } from './company.ts';

type Variables = Record<string, string>;
type Server = Awaited<ReturnType<typeof startServer>>;

const ours = filesOf('ours');
const withFiles = (url: string, side: Side): string => `${url}?${new URLSearchParams(filesOf(side))}`;

function written(name: string, content: string | object): string {
  writeFileSync(pathOf(name), typeof content === 'string' ? content : JSON.stringify(content));
  return pathOf(name);
}

suite('behind a proxy, with certificates of clients', { skip }, () => {
  const nodes: ServerProcess[] = [];
  let proxy: Awaited<ReturnType<typeof startProxy>>;
  let usual: Variables;
  let collector: Server, alertmanager: Server, bucket: Server;
  let ourUrl: string, theirUrl: string;

  async function startNode(side: Side, variables: Variables, config = '{}'): Promise<string> {
    const tls_server_config = {
      cert_file: pathOf(`${side}-server.crt`),
      key_file: pathOf(`${side}-server.key`),
      client_ca_file: pathOf(`${side}.crt`),
      client_auth_type: 'RequireAndVerifyClientCert',
    };
    const extraArguments = [`--web-config-file=${written(`${side}.yml`, { tls_server_config })}`];
    const environment = { ...usual, ...variables };
    const launch = await timbalaLaunch({ directory: pathOf(side), extraArguments, environment, config });
    nodes.push(await ServerProcess.spawn(launch));
    const url = launch.url.replace('http:', 'https:');
    const isReady = async (): Promise<boolean> =>
      (await requestNode(nodeAt(withFiles(url, side)), '/-/ready').catch(() => undefined))?.ok === true;
    await until(isReady, 'the node is ready');
    return url;
  }

  async function timbala(words: string, variables: Variables = {}): Promise<string> {
    const program = [join(repositoryRoot, 'scripts/timbala.mjs'), ...words.split(' ')];
    const client = { TIMBALA_CLIENT_CERT_FILE: ours.cert_file, TIMBALA_CLIENT_KEY_FILE: ours.key_file };
    const env = { ...process.env, ...usual, ...client, TIMBALA_HTTP_ADDR: ourUrl, ...variables };
    return (await promisify(execFile)(process.execPath, program, { env, cwd: pathOf('.') })).stdout;
  }

  before(async () => {
    proxy = await startProxy();
    collector = await startServer(demandingTls());
    alertmanager = await startServer(tlsOf('theirs'));
    bucket = await startServer(demandingTls(), (_, answer) =>
      answer.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>'),
    );
    usual = { NODE_USE_ENV_PROXY: '1', HTTPS_PROXY: proxy.url, https_proxy: '', NO_PROXY: '', no_proxy: '' };
    Object.assign(usual, { AWS_ACCESS_KEY_ID: 'test-id', AWS_SECRET_ACCESS_KEY: 'test-key' });
    const place = { url: 's3://metrics/site', endpoint: `${bucket.outsideUrl}/metrics`, tls_config: ours };
    const static_configs = [{ targets: [new URL(alertmanager.outsideUrl).host] }];
    const config = {
      global: { evaluation_interval: '1s' },
      rule_files: [written('rules.yml', { groups: [{ name: 'g', rules: [{ alert: 'Always', expr: 'vector(1)' }] }] })],
      alerting: { alertmanagers: [{ scheme: 'https', static_configs, proxy_from_environment: true }] },
      timbala: { backup: place, bucket: place },
    };
    const variables = {
      SSL_CERT_FILE: pathOf('theirs.crt'),
      TIMBALA_TRACE_URL: collector.outsideUrl,
      OTEL_EXPORTER_OTLP_CERTIFICATE: pathOf('theirs.crt'),
      OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE: ours.ca_file,
      OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: ours.cert_file,
      OTEL_EXPORTER_OTLP_CLIENT_KEY: ours.key_file,
    };
    const mistaken = { TIMBALA_TRACE_URL: collector.url, OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE: pathOf('missing') };
    [ourUrl, theirUrl] = await Promise.all([
      startNode('ours', variables, JSON.stringify(config)),
      startNode('theirs', mistaken),
    ]);
  });
  after(() => Promise.all(nodes.map((node) => node.kill())));

  const logged = (pattern: RegExp): Promise<void> =>
    until(() => nodes.some(({ logFile }) => pattern.test(readFileSync(logFile, 'utf8'))), `the log has ${pattern}`);

  test('traces take the proxy, an intermediate authority and a certificate; a missing file is logged', async () => {
    for (const url of [withFiles(ourUrl, 'ours'), withFiles(theirUrl, 'theirs')])
      await (await requestNode(nodeAt(url), '/api/v1/query?query=1')).text();
    await until(() => collector.bodies.some((body) => body.includes('resourceSpans')), 'a trace has arrived');
    await logged(
      /traces-not-sent.*HTTP_TLS: \S+missing can't be read|HTTP_TLS: \S+missing can't be read.*traces-not-sent/,
    );
  });

  test('an Alertmanager is trusted by the store of the system', async () => {
    await until(() => alertmanager.bodies.some((body) => body.includes('Always')), 'the alert has arrived');
  });

  test('the schedule, the bucket of a node and an import reach their server, and name a wrong endpoint', async () => {
    const expected = /through the proxy .*leave out the name metrics/;
    await logged(new RegExp(`can't list s3://metrics/site/backups/ .*${expected.source}`));
    await assert.rejects(timbala('bucket list', { NODE_EXTRA_CA_CERTS: ours.ca_file }), expected);
    const files = `--s3-ca-file=${ours.ca_file} --s3-cert-file=${ours.cert_file} --s3-key-file=${ours.key_file}`;
    await assert.rejects(
      timbala(`import s3://metrics/site --dry-run --s3-endpoint=${bucket.outsideUrl}/metrics ${files}`),
      expected,
    );
    assert.ok(bucket.requests.every(({ method }) => method === 'GET'));
  });

  test('a command trusts the system and NODE_EXTRA_CA_CERTS, unless it is given a file', async () => {
    for (const name of ['SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'])
      await timbala('cluster status', { [name]: ours.ca_file });
    const alone = {
      SSL_CERT_FILE: ours.ca_file,
      NODE_EXTRA_CA_CERTS: ours.ca_file,
      TIMBALA_NODE_CA_FILE: pathOf('theirs.crt'),
    };
    await assert.rejects(timbala('cluster status', alone), /not trusted. Set .*TIMBALA_NODE_CA_FILE/);
  });

  test('each kind of command shows its certificate, and takes no proxy', async () => {
    const run = (words: string): Promise<string> => timbala(words, { TIMBALA_NODE_CA_FILE: ours.ca_file });
    await run(`import ${written('load.om', `load 7 ${Math.floor(Date.now() / 1000) - 60}\n# EOF\n`)} --tenant=default`);
    assert.match(await run('export load --format=openmetrics'), /load 7/);
    assert.match(await run('config list'), /rules/);
    await run('report --seconds=1');
    await run(`sync ${ourUrl} ${withFiles(theirUrl, 'theirs')} load`);
    assert.match(await run(`export load --format=openmetrics --http-addr=${withFiles(theirUrl, 'theirs')}`), /load 7/);
    await assert.rejects(run(`config list --http-addr=${theirUrl}?ca_file=theirs.crt`), /Set TIMBALA_CLIENT_CERT_FILE/);
    assert.deepEqual(
      proxy.asked().filter((line) => !line.startsWith('CONNECT outside.test:')),
      [],
    );
  });
});
