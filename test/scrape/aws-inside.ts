// EC2 discovery and buckets with AWS's real credential chain, against a stand-in that refuses, throttles, and is behind a proxy.
// aws.long.test.ts runs this in a network of its own, because no request may reach a cloud.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import type { ServerOptions } from 'node:https';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, test } from 'node:test';
import * as z from 'zod';
import { SimRandom } from '../../sim/random.ts';
import { mib, minuteMs } from '../../src/base/index.ts';
import { awsDefaults, NodeHttpClient, openObjectStore, operatorFiles, SystemClock } from '../../src/node/index.ts';
import { discoveries } from '../../src/targets/discovery-keys.ts';
import { ec2Poll } from '../../src/targets/discovery/ec2/instances.ts';
import { DiscoveryMemory, WorkPacer } from '../../src/targets/discovery/index.ts';
import { pathOf, startProxy, startServer, tlsOf } from '../outgoing/company.ts';

assert.deepEqual(networkInterfaces(), {}, 'this process has no network of its own');
execFileSync('ip', ['link', 'set', 'lo', 'up']);

const { env } = process;
const home = pathOf('home');
const role = 'arn:aws:iam::000000000000:role/discovery';
const ownKeys = { access_key: 'OWN', secret_key: 'dummy' };

beforeEach(() => {
  for (const name of Object.keys(env)) if (/^AWS_|_proxy$/i.test(name)) delete env[name];
  Object.assign(env, { HOME: home, AWS_EC2_METADATA_DISABLED: 'true' });
  rmSync(home, { recursive: true, force: true });
});

/** Below ~/.aws. */
function write(name: string, text: string): string {
  const path = join(home, '.aws', name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const writeKeys = (id: string, profile = 'default'): string =>
  write('credentials', `[${profile}]\naws_access_key_id = ${id}\naws_secret_access_key = dummy\n`);

const element = (name: string, ...content: string[]): string => `<${name}>${content.join('')}</${name}>`;

interface CloudRequest {
  /** Empty for S3. */
  readonly action: string;
  readonly keyId: string;
  readonly page: number;
}

type Refusal = readonly [status: number, code: string, retryAfter?: string];

function contentOf({ action, page }: CloudRequest): string {
  if (action === 'DescribeAvailabilityZones')
    return element('availabilityZoneInfo', element('item', element('zoneName', 'a'), element('zoneId', 'az1')));
  if (action === 'DescribeInstances') {
    const instance =
      element('privateIpAddress', `192.0.2.${page}`) + element('placement', element('availabilityZone', 'a'));
    const reservation = element('item', element('instancesSet', element('item', instance)));
    return element('reservationSet', reservation) + element('nextToken', page < 2 ? `${page + 1}` : '');
  }
  const keys = {
    AccessKeyId: 'ROLE',
    SecretAccessKey: 'dummy',
    SessionToken: 'dummy',
    Expiration: '2100-01-01T00:00:00Z',
  };
  return element(`${action}Result`, element('Credentials', ...Object.entries(keys).map((pair) => element(...pair))));
}

/** EC2 with three pages of one instance each, STS and S3. */
async function startCloud(refusalOf: (request: CloudRequest) => Refusal | false = () => false, tls?: ServerOptions) {
  const asked: CloudRequest[] = [];
  const server = await startServer(tls, ({ headers }, response) => {
    const form = new URLSearchParams(String(server.bodies.at(-1)));
    const [, keyId = ''] = /Credential=(\w+)/.exec(headers.authorization ?? '') ?? [];
    const request = { action: form.get('Action') ?? '', keyId, page: Number(form.get('NextToken')) };
    asked.push(request);
    const [status, code, retryAfter = ''] = refusalOf(request) || [200, ''];
    response.writeHead(status, { 'retry-after': retryAfter, etag: '"1"' });
    if (status === 200) response.end(element(`${request.action}Response`, contentOf(request)));
    else response.end(element('ErrorResponse', element('Error', element('Code', code))));
  });
  env['AWS_ENDPOINT_URL'] = server.url;
  const countOf = (action: string): number => asked.filter((each) => each.action === action).length;
  return { ...server, asked, countOf };
}

/** Notes pauses, and does not wait for them. */
class HurriedClock extends SystemClock {
  readonly pausesMs: number[] = [];

  override setTimer(delayMs: number, callback: () => void) {
    this.pausesMs.push(delayMs);
    return super.setTimer(0, callback);
  }
}

function discover(settings: object = {}) {
  const [given] = z
    .object(discoveries)
    .parse({ ec2_sd_configs: [{ region: 'eu-west-1', ...settings }] }).ec2_sd_configs;
  const clock = new HurriedClock();
  const poll = ec2Poll(given ?? assert.fail(), pathOf('prometheus.yml'), {
    clock,
    aws: awsDefaults,
    client: new NodeHttpClient(),
    files: operatorFiles,
    memory: new DiscoveryMemory(64 * mib),
    memoryBytes: 64 * mib,
    pacer: new WorkPacer(clock),
    random: new SimRandom(1),
    userAgent: 'Timbala',
    onChange() {},
    onFailure() {},
  });
  const stop = new AbortController();
  const failures = Array<string>();
  /** The zone ID of each target. */
  const refresh = async (): Promise<string[]> =>
    ((await poll(stop.signal, (reason) => failures.push(reason))) ?? [])
      .flatMap((group) => [...group.members()])
      .map((labels) => labels.get('__meta_ec2_availability_zone_id'));
  return { refresh, stop, failures, pausesMs: clock.pausesMs };
}

const whole = ['az1', 'az1', 'az1'];
const throttled: Refusal = [503, 'RequestLimitExceeded'];

for (const [what, settings, config] of [
  ['the default profile', {}, ''],
  ['a named profile', { profile: 'team' }, ''],
  ['the keys that assume role_arn', { role_arn: role }, ''],
  ['the source of a profile with a role', { profile: 'a' }, `[profile a]\nrole_arn=${role}\nsource_profile=default`],
] as const) {
  test(`a file that appears late is read, and again after a rotation: ${what}`, async () => {
    let valid = ['FIRST', 'ROLE'];
    await startCloud(({ keyId }) => !valid.includes(keyId) && [401, 'AuthFailure']);
    const { refresh } = discover(settings);
    await assert.rejects(refresh(), /there are no credentials/);
    const profile = what === 'a named profile' ? 'team' : 'default';
    write('config', config);
    writeKeys('FIRST', profile);
    assert.deepEqual(await refresh(), whole);
    valid = [];
    await assert.rejects(refresh(), /DescribeInstances fails with AuthFailure/);
    valid = ['SECOND', 'ROLE'];
    writeKeys('SECOND', profile);
    assert.deepEqual(await refresh(), whole);
  });
}

test('a bucket reads rotated keys without a failed request, and does not repeat a request with the same keys', async () => {
  let valid = 'FIRST';
  const cloud = await startCloud(
    ({ keyId }) => keyId !== valid && [403, keyId === 'FIRST' ? 'InvalidAccessKeyId' : 'AccessDenied'],
  );
  writeKeys(valid);
  const bucket = await openObjectStore({ url: 's3://b', credentials: 'aws' }, 'read');
  await bucket.get('key');
  writeKeys((valid = 'SECOND'));
  await bucket.get('key');
  writeKeys((valid = 'THIRD'));
  await bucket.get('key');
  valid = 'FOURTH';
  await assert.rejects(bucket.get('key'), /OBJECTS_DENIED/);
  assert.equal(cloud.asked.map(({ keyId }) => keyId).join(), 'FIRST,FIRST,SECOND,SECOND,THIRD,THIRD');
});

for (const refusal of [throttled, [400, 'Throttling'], [429, ''], [500, 'InternalError']] as const) {
  test(`each request is repeated where it was after ${refusal.join(' ').trim()}`, async () => {
    const cloud = await startCloud(() => cloud.asked.length % 4 > 0 && refusal);
    const { refresh, failures, pausesMs } = discover({ ...ownKeys, role_arn: role });
    assert.deepEqual([await refresh(), failures], [whole, []]);
    assert.deepEqual(['AssumeRole', 'DescribeAvailabilityZones', 'DescribeInstances'].map(cloud.countOf), [4, 4, 12]);
    assert.ok(pausesMs.slice(0, 3).every((ms, at) => ms >= 125 * 2 ** at && ms <= 250 * 2 ** at));
    assert.equal(new Set(pausesMs).size, 15);
  });
}

test('throttling that lasts fails the refresh within a minute, keeps the keys, and ends with its discovery', async () => {
  let onPage = (): Refusal | false => throttled;
  const cloud = await startCloud(({ page }) => page === 1 && onPage());
  const { refresh, pausesMs, stop } = discover({ ...ownKeys, role_arn: role });
  await assert.rejects(refresh(), /DescribeInstances fails with RequestLimitExceeded: .* raise refresh_interval/);
  assert.ok(pausesMs.splice(0).reduce((sum, ms) => sum + ms) < minuteMs);
  onPage = () => pausesMs.length === 0 && [429, '', '7'];
  assert.deepEqual([await refresh(), pausesMs, cloud.countOf('AssumeRole')], [whole, [7000], 1]);
  cloud.asked.length = 0;
  onPage = () => stop.abort() ?? throttled;
  await assert.rejects(refresh(), { name: 'AbortError' });
  assert.equal(cloud.asked.length, 2);
});

test('without the zones, instances are still found, and only throttling is reported', async () => {
  let refusal: Refusal | false = [403, 'UnauthorizedOperation'];
  const cloud = await startCloud(({ action }) => action === 'DescribeAvailabilityZones' && refusal);
  const { refresh, failures, pausesMs } = discover({ ...ownKeys, role_arn: role });
  assert.deepEqual([await refresh(), failures, pausesMs], [['', '', ''], [], []]);
  refusal = throttled;
  assert.deepEqual(await refresh(), ['', '', '']);
  assert.match(failures.join(), /^DescribeAvailabilityZones fails with RequestLimitExceeded/);
  refusal = false;
  assert.deepEqual([await refresh(), cloud.countOf('AssumeRole')], [whole, 1]);
});

const usePodRole = (): unknown =>
  Object.assign(env, { AWS_ROLE_ARN: role, AWS_WEB_IDENTITY_TOKEN_FILE: write('token', 'dummy') });

/** The first host that a discovery asks its proxy for. */
async function hostAskedBy(settings: object): Promise<string | undefined> {
  const proxy = await startProxy({ refusal: 403 });
  await assert.rejects(discover({ proxy_url: proxy.url, ...settings }).refresh(), /through the proxy http:\/\/127/);
  return proxy.requests[0]?.url?.replace(':443', '');
}

test('the hosts of EC2 and STS follow from the partition, the variables and the profile', async () => {
  const sovereign = { ...ownKeys, region: 'eusc-de-east-1' };
  assert.equal(await hostAskedBy(sovereign), 'ec2.eusc-de-east-1.amazonaws.eu');
  assert.equal(await hostAskedBy({ ...sovereign, role_arn: role }), 'sts.eusc-de-east-1.amazonaws.eu');
  env['AWS_USE_DUALSTACK_ENDPOINT'] = 'true';
  assert.equal(await hostAskedBy(ownKeys), 'ec2.eu-west-1.api.aws');
  write('config', '[profile team]\nuse_fips_endpoint = true');
  assert.equal(await hostAskedBy({ ...ownKeys, profile: 'team' }), 'ec2-fips.eu-west-1.api.aws');
  assert.equal(await hostAskedBy({ ...ownKeys, profile: 'team', endpoint: 'https://own.test' }), 'own.test');
  usePodRole();
  assert.equal(await hostAskedBy({ profile: 'team' }), 'sts-fips.eu-west-1.api.aws');
});

test('profiles with a role or single sign-on take the proxy, and sign on in their own region', async () => {
  const start = 'https://start.test';
  const token = JSON.stringify({ accessToken: 'dummy', expiresAt: '2100-01-01T00:00:00Z' });
  write(`sso/cache/${createHash('sha1').update(start).digest('hex')}.json`, token);
  writeKeys('FIRST');
  const profiles = [
    `[profile role]\nrole_arn=${role}\nsource_profile=default\nregion=us-west-2`,
    `[profile user]\nsso_start_url=${start}\nsso_region=us-east-2\nsso_account_id=000000000000\nsso_role_name=reader`,
    `[profile both]\nrole_arn=${role}\nsource_profile=user`,
  ];
  write('config', profiles.join('\n'));
  assert.equal(await hostAskedBy({ profile: 'role' }), 'sts.eu-west-1.amazonaws.com');
  for (const profile of ['user', 'both'])
    assert.equal(await hostAskedBy({ profile }), 'portal.sso.us-east-2.amazonaws.com');
});

test("a pod's role comes through the proxy and with the CA of the job, or else through HTTPS_PROXY", async () => {
  const cloud = await startCloud(undefined, tlsOf('ours'));
  const ofJob = await startProxy();
  const ofMachine = await startProxy();
  usePodRole();
  Object.assign(env, { AWS_ENDPOINT_URL_STS: cloud.outsideUrl, HTTPS_PROXY: ofMachine.url });
  const tls_config = { ca_file: pathOf('ours.crt') };
  const tunnel = `CONNECT ${new URL(cloud.outsideUrl).host}`;
  await assert.rejects(
    discover({ proxy_url: ofJob.url }).refresh(),
    /can't ask outside.test through the proxy .*certificate/,
  );
  ofJob.requests.length = 0;
  assert.deepEqual(await discover({ proxy_url: ofJob.url, tls_config }).refresh(), whole);
  assert.deepEqual([ofJob.asked()[0], ofMachine.asked()], [tunnel, []]);
  assert.deepEqual(await discover({ tls_config }).refresh(), whole);
  assert.deepEqual(ofMachine.asked(), [tunnel]);
});

test("the address of a container's credentials bypasses every proxy", async () => {
  const keys = { AccessKeyId: 'TASK', SecretAccessKey: 'dummy', Token: 'dummy', Expiration: '2100-01-01T00:00:00Z' };
  const agent = await startServer(undefined, (_, response) => response.end(JSON.stringify(keys)));
  const cloud = await startCloud();
  const proxy = await startProxy();
  Object.assign(env, { AWS_CONTAINER_CREDENTIALS_FULL_URI: agent.url, HTTP_PROXY: proxy.url });
  assert.deepEqual(await discover({ proxy_url: proxy.url }).refresh(), whole);
  assert.deepEqual([new Set(proxy.asked()), cloud.asked[0]?.keyId], [new Set([`POST ${cloud.url}/`]), 'TASK']);
});
