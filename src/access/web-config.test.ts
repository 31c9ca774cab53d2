import assert from 'node:assert/strict';
import { getCiphers } from 'node:tls';
import { test } from 'node:test';
import { parseWebConfig } from './web-config.ts';
import type { WebConfig } from './web-settings.ts';

const hash = '$2y$10$X0h1gDsPszWURQaxFh.zoubFi6DXncSjhoQNJgRrnGs7EsimhC7zG';

/** What the file sets, wherever its lines are. */
function parse(yaml: string): Omit<WebConfig, 'placeOf'> {
  const { placeOf: _, ...settings } = parseWebConfig(yaml, 'web.yml', (path) => `<${path}>`);
  return settings;
}

test('every setting of Prometheus’s file is understood', () => {
  const config = parse(`
tls_server_config:
  cert_file: server.crt
  key_file: server.key
  client_ca_file: /etc/ca.crt
  client_auth_type: RequireAndVerifyClientCert
  client_allowed_sans: [grafana.example, 10.0.0.7]
  min_version: TLS12
  max_version: TLS13
  cipher_suites:
    - TLS_AES_128_GCM_SHA256
    - TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
    - TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA
    - TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256
  prefer_server_cipher_suites: yes
  curve_preferences: [X25519, CurveP256]
http_server_config:
  http2: true
  headers:
    X-Frame-Options: deny
    Strict-Transport-Security: max-age=600
    X-XSS-Protection: ""
basic_auth_users:
  alice: ${hash}
  123: ${hash}
  yes: ${hash}
rate_limit:
  interval: 1m1.5s
  burst: 20
`);
  assert.deepEqual(config.tls, {
    certificate: '<server.crt>',
    key: '<server.key>',
    clients: 'verified',
    clientAuthority: '</etc/ca.crt>',
    clientNames: ['grafana.example', '10.0.0.7'],
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    ciphers: [
      'TLS_AES_128_GCM_SHA256',
      'ECDHE-RSA-AES128-GCM-SHA256',
      'ECDHE-ECDSA-AES256-SHA',
      'ECDHE-RSA-CHACHA20-POLY1305',
    ],
    curves: ['X25519', 'P-256'],
    offersHttp2: true,
  });
  const known = getCiphers();
  for (const name of config.tls.ciphers) assert.ok(known.includes(name.toLowerCase()), name);
  assert.deepEqual(config.headers, { 'x-frame-options': 'deny', 'strict-transport-security': 'max-age=600' });
  assert.deepEqual([...config.users.keys()].sort(), ['123', 'alice', 'yes']);
  assert.deepEqual(config.rateLimit, { intervalMs: 61_500, burst: 20 });
});

test('a file whose entries are all commented out sets nothing', () => {
  const empty = {
    tls: undefined,
    headers: {},
    users: new Map(),
    roles: new Map(),
    certificateRoles: undefined,
    tenants: new Map(),
    series: new Map(),
    tokens: [],
    oidc: undefined,
    rateLimit: undefined,
  };
  for (const yaml of [
    '',
    '# nothing\n',
    'basic_auth_users:\n  # alice: x\ntls_server_config:\n',
    'rate_limit:\n  interval: 0s\n',
  ]) {
    assert.deepEqual(parse(yaml), empty, yaml);
  }
});

test('a mistake is reported with its line', () => {
  const mistakes: [string, RegExp][] = [
    ['a: [', /web\.yml, line \d+: /],
    ['\ntls_server_config:\n  cert_fil: x\n', /line 2: tls_server_config: .*cert_fil/],
    ['basic_auth_users:\n  bob: secret\n', /line 2: basic_auth_users\.bob: expected a bcrypt hash/],
    ['basic_auth_users:\n  bob: 1\n  bob: 2\n', /line 3: .*unique/],
    ['tls_server_config:\n  cert_file: x\n', /key_file is missing/],
    ['tls_server_config:\n  cert_file: x\n  key_file: y\n  client_ca_file: z\n', /client_auth_type/],
    ['tls_server_config:\n  cipher_suites: [RC4]\n', /line 2: .*unknown cipher "RC4"/],
    ['http_server_config:\n  headers:\n    X-Other: 1\n', /X-Other/],
    ['timbala:\n  roles:\n    bob: [read]\n', /line 3: timbala\.roles\.bob: there is no such user/],
    ['timbala:\n  tenants:\n    bob: [shop]\n', /line 3: timbala\.tenants\.bob: there is no such user/],
    [`${bob}timbala:\n  tenants:\n    bob: [shop]\n`, /line 5: timbala\.tenants\.bob: this user has no role/],
    [`${bob}timbala:\n  tenants:\n    bob: [a|b]\n`, /line 5: .*expected 1 to 64 letters/],
    ['timbala:\n  tokens:\n    - {name: a, sha256: abc, roles: [read]}\n', /64 hexadecimal digits/],
  ];
  for (const [yaml, expected] of mistakes) assert.throws(() => parse(yaml), expected, yaml);
  assert.throws(
    () => parse('basic_auth_users:\n  bob: hunter2\n'),
    (error: Error) => !error.message.includes('hunter2'),
  );
});

const tls = 'tls_server_config:\n  cert_file: c\n  key_file: k\n';
const verified = `${tls}  client_auth_type: RequireAndVerifyClientCert\n`;
const bob = `basic_auth_users:\n  bob: ${hash}\n`;

test('an empty value is a mistake if it would let more people in', () => {
  const templates: [string, RegExp][] = [
    ['basic_auth_users:\n  bob: EMPTY', /line 2: basic_auth_users\.bob: expected a bcrypt hash/],
    [`${bob}  carol: EMPTY`, /line 3: basic_auth_users\.carol: expected a bcrypt hash/],
    [`${bob}  EMPTY: ${hash}`, /the name of a user is empty/],
    ['basic_auth_users: EMPTY', /line 1: basic_auth_users: is empty, so anyone could/],
    ['timbala: EMPTY', /timbala: is empty, so anyone could/],
    ['timbala:\n  tokens: EMPTY', /line 2: timbala\.tokens: there is no token and no user/],
    [`timbala:\n  tokens:\n  - name: a\n    sha256: ${'0'.repeat(64)}\n    roles: EMPTY`, /at least one role/],
    [`${bob}timbala: EMPTY`, /every user could read and write/],
    [`${bob}timbala:\n  roles: EMPTY`, /line 4: timbala\.roles: is empty, so every user could read and write/],
    [`${bob}timbala:\n  roles:\n    bob: EMPTY`, /line 5: timbala\.roles\.bob: expected a list of at least one role/],
    [`${bob}timbala:\n  roles: {bob: [read]}\n  tenants: EMPTY`, /line 5: .*no user would be limited to its tenants/],
    [`${bob}timbala:\n  roles: {bob: [read]}\n  tenants:\n    bob: EMPTY`, /line 6: .*at least one tenant/],
    [
      `timbala:\n  tokens:\n  - name: a\n    sha256: ${'0'.repeat(64)}\n    roles: [read]\n    tenants: EMPTY`,
      /at least one tenant/,
    ],
    ['tls_server_config:\n  cert_file: EMPTY\n  key_file: EMPTY', /line 2: .*there would be no TLS/],
    [`${tls}  client_auth_type: EMPTY`, /line 4: .*no client would be asked/],
    [`${verified}  client_ca_file: EMPTY`, /line 5: .*any public CA/],
  ];
  for (const [template, expected] of templates) {
    for (const empty of ['', '""']) assert.throws(() => parse(template.replaceAll('EMPTY', empty)), expected, template);
  }
  for (const nothing of ['~', 'null', '[]', '# later: x']) {
    assert.throws(() => parse(`basic_auth_users:\n  bob: ${nothing}`), /expected a bcrypt hash/);
    assert.throws(() => parse(`${bob}timbala:\n  roles:\n    bob: ${nothing}`), /at least one role/);
    assert.throws(() => parse(`${bob}timbala:\n  tenants:\n    bob: ${nothing}`), /at least one tenant/);
    assert.throws(() => parse(`timbala:\n  tokens: ${nothing}`), /no token and no user/);
  }
  assert.throws(() => parse(`${tls}  client_allowed_sans: [a]`), /clients are not asked for a certificate/);
});

test('an empty list of allowed names allows none', () => {
  const namesOf = (list: string) => parse(`${verified}  client_allowed_sans: ${list}`).tls?.clientNames;
  for (const list of ['[]', '', '""', '\n  # - a.example', '\n    # - spiffe://a'])
    assert.deepEqual(namesOf(list), [], list);
  assert.equal(namesOf('null'), undefined);
});

test('an empty value counts as missing if it lets nobody more in', () => {
  assert.deepEqual(parse(`${tls}  cert: ""\n  client_ca_file:\n  min_version:\n`), parse(tls));
  assert.deepEqual(parse(`${bob}timbala:\n  tokens:\n  roles:\n    # bob: [read]\n`), parse(bob));
});

test('null, ~ and << are read as Prometheus reads them', () => {
  for (const nothing of ['null', '~', 'NULL']) {
    assert.deepEqual(parse(nothing), parse(''));
    const sections = ['tls_server_config', 'http_server_config', 'basic_auth_users', 'rate_limit'];
    assert.deepEqual(parse(sections.map((name) => `${name}: ${nothing}\n`).join('')), parse(''));
    const entries = ['client_ca_file', 'client_auth_type', 'cipher_suites', 'min_version'];
    assert.deepEqual(parse(tls + entries.map((name) => `  ${name}: ${nothing}\n`).join('')), parse(tls));
  }
  assert.equal(parse('tls_server_config: {cert_file: "null", key_file: k}').tls?.certificate, '<null>');
  assert.deepEqual(parse('tls_server_config:\n  <<: {cert_file: c, key_file: other}\n  key_file: k'), parse(tls));
  const merged = parse(`basic_auth_users:\n  <<: [{bob: &same ${hash}}, {carol: *same}]`);
  assert.deepEqual([...merged.users.keys()], ['bob', 'carol']);
  for (const yaml of ['basic_auth_users: *unknown', 'basic_auth_users:\n  <<:\n'])
    assert.throws(() => parse(yaml), /WEB_CONFIG/);
});
