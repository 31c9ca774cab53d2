import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, gib, hourMs, yearMs } from '../../base/index.ts';
import { formatHostPort, parseConfig } from './config.ts';
import { environmentName } from './option-words.ts';
import { optionFlags } from './options.ts';

test('defaults: port 9080, ten years, advertised under the host name', () => {
  const config = parseConfig({}, 'box');
  assert.deepEqual(config, {
    dataDirectory: 'data',
    httpBind: { host: '', port: 9080 },
    httpAdvertise: { host: 'box', port: 9080 },
    externalUrl: undefined,
    configFile: undefined,
    isScraping: false,
    keyFile: undefined,
    anonymousRoles: undefined,
    webConfigFile: undefined,
    httpCorsOrigin: '',
    httpHostNames: [],
    isHttpAdminOn: true,
    otlp: {
      translationStrategy: 'UnderscoreEscapingWithSuffixes',
      promotedAttributes: [],
      keepsIdentifyingAttributes: false,
      derivesInstance: true,
    },
    traceUrl: undefined,
    usesStartTimestamps: false,
    variableOptions: [],
    logLevel: 'info',
    retention: { timeMs: 10 * yearMs, sizeBytes: undefined, namesTime: true },
    evaluationIntervalMs: 60_000,
    replicaLabels: [],
    memoryBytes: undefined,
    processorsCount: undefined,
    lanesCount: undefined,
    cluster: undefined,
    given: {},
  });
});

test('peers or a gossip address make a node a cluster member', () => {
  const clusterOf = (given: Parameters<typeof parseConfig>[0]) =>
    parseConfig({ 'key-file': 'k', ...given }, 'box').cluster;
  assert.deepEqual(clusterOf({ peers: 'a, b:7950,[::1]:7951', zone: 'z' }), {
    gossipBind: { host: '', port: 7946 },
    gossipAdvertise: { host: 'box', port: 7946 },
    peers: [
      { host: 'a', port: 7946 },
      { host: 'b', port: 7950 },
      { host: '::1', port: 7951 },
    ],
    zone: 'z',
    allowsUnevenZone: false,
    allowsPlainPeers: false,
    peerTls: undefined,
  });
  const alone = clusterOf({ 'gossip-bind-addr': '127.0.0.1:7946', 'gossip-advertise-addr': 'me:80' });
  assert.deepEqual(alone?.gossipAdvertise, { host: 'me', port: 80 });
  assert.deepEqual(alone?.peers, []);
  assert.equal(clusterOf({ peers: '', zone: 'z', 'gossip-advertise-addr': 'me:80' }), undefined);
});

test('a node advertises its own address among the peers, or in their subnet, unless an option says otherwise', () => {
  const hostOf = (given: Parameters<typeof parseConfig>[0], own: readonly string[]) =>
    parseConfig({ peers: '10.0.0.1,10.0.0.2', 'key-file': 'k', ...given }, 'box', own).cluster?.gossipAdvertise.host;
  assert.equal(hostOf({}, ['127.0.0.1/8', '10.0.0.9/24', '10.0.0.2/24']), '10.0.0.2');
  assert.equal(hostOf({}, ['172.17.0.1/16', 'fd00::4/64', '10.0.0.4/24']), '10.0.0.4');
  assert.equal(hostOf({}, ['10.0.1.3/24']), 'box');
  assert.equal(hostOf({ peers: 'one.example' }, ['10.0.0.4/24']), 'box');
  assert.equal(hostOf({ 'gossip-bind-addr': '10.0.0.9:7946' }, ['10.0.0.2/24']), '10.0.0.9');
  assert.equal(hostOf({ 'gossip-advertise-addr': 'me:7946' }, ['10.0.0.2/24']), 'me');
});

test('keys and certificates are files, and those of TLS are only valid together', () => {
  const given = { peers: 'a', 'key-file': 'k', 'peer-tls-cert': 'c', 'peer-tls-key': 'p', 'peer-tls-ca': 'a' };
  const { keyFile, cluster } = parseConfig(given, 'box');
  assert.deepEqual([keyFile, cluster?.peerTls], ['k', { certificate: 'c', key: 'p', authority: 'a' }]);
  for (const name of ['peer-tls-cert', 'peer-tls-key', 'peer-tls-ca'] as const) {
    assert.throws(() => parseConfig({ ...given, [name]: '' }, 'box'), /OPTION_INVALID: .*give all three, or none/);
    assert.throws(() => parseConfig({ [name]: 'x' }, 'box'), /OPTION_INVALID/, 'of a single node, too');
  }
});

test('--allow-anonymous takes roles or none, and peers', () => {
  const parsed = (text: string): unknown => {
    const { anonymousRoles, cluster } = parseConfig({ 'allow-anonymous': text, peers: 'a', 'key-file': 'k' }, 'box');
    return [anonymousRoles, cluster?.allowsPlainPeers];
  };
  assert.deepEqual(parsed('write, read'), [['read', 'write'], false]);
  assert.deepEqual(parsed('peers,admin'), [['admin'], true]);
  assert.deepEqual(parsed('peers'), [undefined, true]);
  assert.deepEqual(parsed('none'), [[], false]);
  assert.deepEqual(parsed(''), [undefined, false]);
  for (const text of ['true', 'all', 'reed', 'none,read']) assert.throws(() => parsed(text), /OPTION_INVALID/, text);
});

test('a member that other machines can reach needs a key, or must allow anonymous peers', () => {
  const at = (address: string, more = {}) => parseConfig({ 'gossip-bind-addr': address, ...more }, 'box');
  for (const address of ['127.0.0.2:7946', '[::1]:7946', 'localhost:7946']) at(address);
  for (const address of [':7946', '10.0.0.1:7946', '127.example:7946']) {
    assert.throws(() => at(address), /ACCESS_NOT_CHOSEN.*--key-file.*--allow-anonymous=peers,read,write,/s, address);
    assert.throws(() => at(address, { 'web-config-file': 'w' }), /--allow-anonymous=peers, /);
    at(address, { 'key-file': 'k' });
    at(address, { 'allow-anonymous': 'peers' });
  }
});

test('retention is a time, a size, or both', () => {
  const retention = (text: string) => parseConfig({ retention: text }, 'box').retention;
  assert.deepEqual(retention('1d12h'), { timeMs: dayMs + 12 * hourMs, sizeBytes: undefined, namesTime: true });
  assert.deepEqual(retention('500GB'), { timeMs: 10 * yearMs, sizeBytes: 500 * gib, namesTime: false });
  assert.deepEqual(retention('2y, 3TiB'), { timeMs: 2 * yearMs, sizeBytes: 3072 * gib, namesTime: true });
});

test('subqueries without a step use the evaluation interval', () => {
  assert.equal(parseConfig({}, 'box').evaluationIntervalMs, 60_000);
  assert.equal(parseConfig({ 'evaluation-interval': '1m30s' }, 'box').evaluationIntervalMs, 90_000);
});

test('options accept the spellings that people use', () => {
  const retention = (text: string) => {
    const { timeMs, sizeBytes } = parseConfig({ retention: text }, 'box').retention;
    return [timeMs, sizeBytes];
  };
  for (const text of ['500 GB', '500gb', '500Gi', '500g', ' 500GB\r']) {
    assert.deepEqual(retention(text), [10 * yearMs, 500 * gib], text);
  }
  assert.deepEqual(retention('30D, 0.5 tb'), [30 * dayMs, 512 * gib]);
  assert.deepEqual(retention('1d 12H'), [dayMs + 12 * hourMs, undefined]);
  assert.deepEqual(retention('180m'), [3 * hourMs, undefined]);
  assert.deepEqual(retention('2048M'), [10 * yearMs, 2 * gib]);
  const typed = {
    'log-level': 'WARN',
    'http-bind-addr': ':80 ',
    'http-advertise-addr': ' ',
    peers: 'a,b\r',
    'allow-anonymous': 'peers\r',
  };
  const { logLevel, httpBind, cluster } = parseConfig(typed, 'box');
  assert.deepEqual([logLevel, httpBind.port, cluster?.peers.length], ['warn', 80, 2]);
});

test('ambiguous texts are refused, and the error lists the alternatives', () => {
  for (const retention of ['6M', '6 mo', '3 months', '1y6M', '2y,6M']) {
    assert.throws(() => parseConfig({ retention }, 'box'), /M can mean months, minutes or megabytes; write/, retention);
  }
});

test('an error of an option has its name, its text and a remedy', () => {
  const refused: [string, string, RegExp][] = [
    ['retention', '10', /OPTION_INVALID: --retention "10": expected a time such as 10y/],
    ['retention', '1y,2y', /expected a time/],
    ['retention', '1h', /at least 2h/],
    ['retention', '1MB', /at least 1GB/],
    ['http-bind-addr', '9080', /expected HOST:PORT/],
    ['http-bind-addr', 'a:70000', /expected HOST:PORT/],
    ['gossip-bind-addr', 'x', /expected HOST:PORT/],
    ['evaluation-interval', '0s', /expected a time above zero/],
    ['evaluation-interval', '15', /expected a time above zero/],
    ['replica-labels', 'replica=a', /"replica=a": expected names of labels/],
    ['replica-labels', 'replica, instance', /instance cannot tell replicas of Prometheus apart/],
    ['log-level', 'loud', /expected debug, info, warn or error/],
    ['gossip-bind-addr', 'a:65535', /expected a port from 1 to 65534/],
    ['gossip-advertise-addr', 'a:0', /expected a port from 1 to 65534/],
    ['peers', 'a:1,b:c', /"b:c": expected HOST or HOST:PORT/],
    ['peers', 'a:65535', /expected HOST/],
    ['data-directory', '', /a directory is needed/],
  ];
  for (const [name, text, message] of refused) {
    assert.throws(() => parseConfig({ [name]: text }, 'box'), message, `${name}=${text}`);
  }
});

test('addresses keep IPv6 hosts apart from their port', () => {
  const config = parseConfig({ 'http-bind-addr': '[::1]:0' }, 'box');
  assert.deepEqual(config.httpAdvertise, { host: '::1', port: 0 });
  assert.equal(formatHostPort(config.httpBind), '[::1]:0');
});

test('environment variables are named like the options', () => {
  assert.equal(environmentName('http-bind-addr'), 'TIMBALA_HTTP_BIND_ADDR');
});

test('the number of processors is a whole number', () => {
  const countOf = (processors: string) => parseConfig({ processors }, 'box').processorsCount;
  assert.deepEqual(['', '1', ' 32'].map(countOf), [undefined, 1, 32]);
  for (const wrong of ['0', '1.5', '500m', '-1', '1025']) {
    assert.throws(() => countOf(wrong), /OPTION_INVALID: --processors ".*": expected a whole number from 1 to 1024/);
  }
});

test('the memory limit is a size, and must be enough for a node', () => {
  const memoryOf = (memory: string) => parseConfig({ memory }, 'box').memoryBytes;
  assert.deepEqual(['', '512MiB', '1GiB', '4GB'].map(memoryOf), [undefined, gib / 2, gib, 4 * gib]);
  assert.throws(() => memoryOf('half'), /OPTION_INVALID: --memory "half": expected a size such as 512MiB or 4GiB/);
  assert.throws(() => memoryOf('100MiB'), /OPTION_INVALID: --memory "100MiB": a node needs at least 384MiB/);
});

test('the external URL may have a path', () => {
  const urlOf = (text: string) => parseConfig({ 'web-external-url': text }, 'box').externalUrl?.href;
  assert.deepEqual(['', 'https://a.example', 'http://a:80/b/'].map(urlOf), [
    undefined,
    'https://a.example/',
    'http://a/b/',
  ]);
  for (const text of ['/timbala', 'a.example', 'ftp://a', 'http://a/?b', 'http://a/:b', 'http://me:secret@a/']) {
    assert.throws(() => urlOf(text), /OPTION_INVALID: --web-external-url .*expected an address such as https:/, text);
  }
});

test('origins are a regular expression, host names have no port, and the admin API is on or off', () => {
  const given = { 'http-cors-origin': 'https://a', 'http-host-names': 'a, b.example', 'http-admin': 'off' };
  const { httpCorsOrigin, httpHostNames, isHttpAdminOn } = parseConfig(given, 'box');
  assert.deepEqual([httpCorsOrigin, httpHostNames, isHttpAdminOn], ['https://a', ['a', 'b.example'], false]);
  assert.throws(
    () => parseConfig({ 'http-cors-origin': 'https://(' }, 'box'),
    /OPTION_INVALID: --http-cors-origin .*REGEX/,
  );
  assert.throws(
    () => parseConfig({ 'http-host-names': 'a:80' }, 'box'),
    /OPTION_INVALID: .*"a:80": expected host names/,
  );
  assert.throws(() => parseConfig({ 'http-admin': 'closed' }, 'box'), /OPTION_INVALID: .*expected on or off/);
});

test('the error for a wrong URL does not show its password', () => {
  for (const url of ['https://me:hid/den@collector', 'htps://me:hidden@collector', ' http:/me:hid#den@collector:x']) {
    assert.throws(() => parseConfig({ 'trace-url': url }, 'box'), /OPTION_INVALID: --trace-url " ?ht+ps?:\/+collector/);
  }
});

test('status pages show options without the passwords in URLs', () => {
  const flags = optionFlags({
    'trace-url': 'https://tracer:p@ss@collector:4318/v1/traces?key=hidden',
    'data-directory': 'a@b',
  });
  assert.equal(flags['trace-url'], 'https://collector:4318/v1/traces?key=<secret>');
  assert.equal(flags['data-directory'], 'a@b');
});

test('the number of lanes is a power of two', () => {
  const countOf = (lanes: string) => parseConfig({ lanes }, 'box').lanesCount;
  assert.deepEqual(['', '1', '32'].map(countOf), [undefined, 1, 32]);
  for (const wrong of ['0', '3', '64', 'auto']) assert.throws(() => countOf(wrong), /--lanes ".*": expected 1, 2, 4/);
});
