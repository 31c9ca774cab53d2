// Docker and EC2 discovery beside a real Prometheus. hosts.long.test.ts runs this in a network of its own, because discovered addresses are
// scraped, and no request may reach a cloud. EC2 and STS are moto; Docker is a stand-in on a socket in a temporary folder.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { AwsClient } from 'aws4fetch';
import { textOf } from '../../src/node/s3/xml.ts';
import { freeAddress, freePort } from '../support/ports.ts';
import { ServerProcess } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import {
  comparableTargets,
  dataAt,
  type Ending,
  eventually,
  sameTargets,
  scratchFolder,
  serve,
  startBoth,
  withEnding,
} from './support.ts';

const folder = scratchFolder();
const region = 'eu-west-1';
const otherAccount = '210987654321';
const role = `arn:aws:iam::${otherAccount}:role/discovery`;
let isBroken = false;

const endpoint = (id: string, ip: string) => ({
  NetworkID: id,
  [ip.includes(':') ? 'GlobalIPv6Address' : 'IPAddress']: ip,
});
const container = (id: string, mode: string, Networks: object, more = {}) => ({
  Id: id,
  Names: [`/${id}`, '/alias'],
  Image: 'shop:1',
  ImageID: 'sha256:ab',
  HostConfig: { NetworkMode: mode },
  NetworkSettings: { Networks },
  ...more,
});
const ports = [
  { Type: 'tcp', PrivatePort: 80, PublicPort: 8080, IP: '0.0.0.0' },
  { Type: 'tcp', PrivatePort: 81 },
  { Type: 'udp', PrivatePort: 53 },
];
const containers = [
  container(
    'web',
    'front',
    { front: endpoint('f', '192.0.2.1'), back: endpoint('b', '192.0.2.2'), a: null },
    { Ports: ports, Labels: { 'com.example/tëam': 'a & b', empty: '' } },
  ),
  container('sidecar', 'container:web', {}, { Ports: null, Labels: null }),
  container('orphan', 'container:gone', {}),
  container('agent', 'host', { host: endpoint('h', '') }),
  container('six', 'back', { back: endpoint('b', '2001:db8::1') }, { Ports: ports.slice(2) }),
  container('nameless', 'back', { back: endpoint('b', '192.0.2.3') }, { Names: [] }),
];
const networks = [
  { Id: 'f', Name: 'front', Scope: 'swarm', Ingress: true },
  { Id: 'b', Name: 'back', Scope: 'local', Internal: true, Labels: { 'a.b': 'c' } },
];

const docker: RequestListener = (request, response) => {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://docker');
  const { id } = JSON.parse(searchParams.get('filters') ?? '{}');
  const content = pathname.endsWith('/networks') ? networks : containers.filter(({ Id }) => !id || id[Id]);
  response.writeHead(isBroken ? 500 : 200, { 'content-type': 'application/json', 'api-version': '1.47' });
  response.end(JSON.stringify(content));
};

async function startMoto(t: Ending): Promise<string> {
  const port = await freePort();
  const moto = await ServerProcess.start({
    name: 'moto',
    command: 'moto_server',
    commandArguments: ['--host=127.0.0.1', `--port=${port}`],
    environment: { MOTO_EC2_LOAD_DEFAULT_AMIS: 'false' },
    url: `http://127.0.0.1:${port}`,
    readyPath: '/moto-api/',
    logFile: join(folder, 'moto.log'),
  });
  t.after(() => moto.kill());
  const client = new AwsClient({ accessKeyId: 'dummy', secretAccessKey: 'dummy', service: 'ec2', region, retries: 0 });
  const ask = async (form: Record<string, string>, more = {}): Promise<string> => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded', ...more };
    const body = String(new URLSearchParams({ Version: '2016-11-15', ...form }));
    const response = await client.fetch(moto.url, { headers, body });
    assert.ok(response.ok, form['Action']);
    return response.text();
  };
  const launch = (team: string, count: number) => ({
    Action: 'RunInstances',
    ImageId: 'ami-12345678',
    MinCount: `${count}`,
    MaxCount: `${count}`,
    'TagSpecification.1.ResourceType': 'instance',
    'TagSpecification.1.Tag.1.Key': 'cost:team',
    'TagSpecification.1.Tag.1.Value': team,
  });
  for (const team of ['shop', 'search', '<a> & "ü"', '007', 'shop', 'search']) await ask(launch(team, 2));
  await ask({ Action: 'StopInstances', 'InstanceId.1': textOf(await ask(launch('idle', 1)), 'instanceId') ?? '' });
  await ask(launch('bank', 1), { 'x-moto-account-id': otherAccount });
  return moto.url;
}

/** Makes pages small, and gives the instances what moto lacks: IPv6 addresses. */
const relayTo =
  (motoUrl: string, forms: URLSearchParams[]) =>
  async (request: IncomingMessage, response: ServerResponse): Promise<unknown> => {
    const form = new URLSearchParams(await text(request));
    if (request.headers['user-agent']?.startsWith('Timbala')) forms.push(form);
    if (isBroken && form.has('NextToken')) return response.writeHead(403).end('<Code>Denied</Code> for PLANTED');
    if (form.get('Action') === 'DescribeInstances') form.set('MaxResults', '5');
    const headers = { authorization: request.headers.authorization ?? '' };
    const answer = await fetch(motoUrl, { method: 'POST', headers, body: form });
    const card =
      '<item><subnetId>second</subnetId><attachment><deviceIndex>2</deviceIndex></attachment><ipv6AddressesSet>' +
      '<item><ipv6Address>2001:db8::1</ipv6Address></item>' +
      '<item><ipv6Address>2001:db8::2</ipv6Address><isPrimaryIpv6>true</isPrimaryIpv6></item></ipv6AddressesSet></item>';
    return response.writeHead(answer.status).end((await answer.text()).replace('<networkInterfaceSet>', `$&${card}`));
  };

assert.deepEqual(networkInterfaces(), {}, 'this process has no network of its own');
execFileSync('ip', ['link', 'set', 'lo', 'up']);
await withEnding(async (t) => {
  const socketPath = join(folder, 'stand-in.sock');
  const profiles = join(folder, 'profiles');
  for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) delete process.env[name];
  writeFileSync(
    profiles,
    `[default]\nregion=${region}\n[profile team]\naws_access_key_id=dummy\naws_secret_access_key=dummy\n`,
  );
  const ofAws = {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: profiles,
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  };
  Object.assign(process.env, ofAws);
  const forms: URLSearchParams[] = [];
  const relay = relayTo(await startMoto(t), forms);
  // At the end of the test, moto may be killed in the middle of a request.
  const aws = `http://${await serve(t, (request, response) => void relay(request, response).catch(() => response.destroy()))}`;
  process.env['AWS_ENDPOINT_URL_STS'] = aws;
  await once(createServer(docker).listen(socketPath).unref(), 'listening');
  const local = { host: `unix://${socketPath}` };
  const remote = await serve(t, docker);
  const keys = { endpoint: aws, access_key: 'PLANTED', secret_key: 'PLANTED' };
  const jobsOf = (kind: string, ...all: object[]) =>
    all.map((each, index) => ({
      job_name: `${kind}${index}`,
      [`${kind}_sd_configs`]: [{ ...each, refresh_interval: '5s' }],
      relabel_configs: [{ source_labels: ['__meta_docker_container_name'], target_label: 'name' }],
    }));
  const filters = ['web', 'six'].map((id) => ({ name: 'id', values: [id] }));
  const both = await startBoth(t, {
    global: { scrape_interval: '1h' },
    scrape_configs: [
      ...jobsOf(
        'docker',
        local,
        { host: `tcp://${remote}`, filters },
        { host: `http://${remote}`, match_first_network: false, port: 9, host_networking_host: '192.0.2.9' },
      ),
      ...jobsOf(
        'ec2',
        keys,
        {
          endpoint: aws,
          region,
          profile: 'team',
          port: 9100,
          filters: [{ name: 'tag:cost:team', values: ['shop', '007'] }],
        },
        { ...keys, region, role_arn: role, external_id: 'ticket' },
      ),
    ],
  });
  const count = await sameTargets(both, (all) => new Set(all.match(/^\["\w+/gm)).size === 6);
  const found = await comparableTargets(both.ours);
  assert.equal(count, 5 + 3 + 8 + (13 + 6 + 1));
  for (const part of [otherAccount, ',,,2001:db8::2,', 'availability_zone_id'])
    assert.ok(found.join().includes(part), part);
  assert.deepEqual(
    forms.flatMap((form) => form.get('ExternalId') ?? []),
    ['ticket'],
  );
  console.log(`${count} targets are the same`);

  isBroken = true;
  const shownBy = async (url: string, path: string): Promise<string> => JSON.stringify(await dataAt(url, path));
  for (const reason of [
    /Docker at unix.*? status 500/,
    /keeps its last ones: ec2_sd_configs: DescribeInstances fails with Denied/,
  ])
    await eventually(async () => assert.match(await shownBy(both.ours, 'status/jobs'), reason));
  assert.deepEqual(await comparableTargets(both.ours), found);
  for (const path of [
    'status/config',
    'status/jobs',
    'status/problems',
    'targets',
    'scrape_pools/config?scrapePool=ec20',
  ])
    assert.doesNotMatch(await shownBy(both.ours, path), /PLANTED/, path);

  const member = await startTimbala({
    directory: join(folder, 'member'),
    config: JSON.stringify({ scrape_configs: jobsOf('docker', local) }),
    extraArguments: ['--scrape=on', `--gossip-bind-addr=${await freeAddress()}`],
  });
  t.after(() => member.kill());
  await eventually(async () => assert.match(await shownBy(member.url, 'status/jobs'), /through its own socket/));
});
