// The keys `series` and `oidc`, as a node and as the JSON Schema read them.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Ajv } from 'ajv';
import { parse as parseYaml } from 'yaml';
import { webSchemaFile, webSchemaText } from '../../scripts/config-schema/json-schema.ts';
import { blocksOf, pages } from '../../test/support/documented-commands.ts';
import { isWebConfig, parseWebConfig } from './web-config.ts';
import { hasLogIn } from './web-settings.ts';

const parse = (yaml: string) => parseWebConfig(yaml, 'web.yml', (path) => (path === 'empty' ? '\n' : `<${path}>\n`));
const validate = new Ajv({ allowUnionTypes: true }).compile(JSON.parse(readFileSync(webSchemaFile, 'utf8')));

const carol = 'basic_auth_users: {carol: $2y$10$X0h1gDsPszWURQaxFh.zoubFi6DXncSjhoQNJgRrnGs7EsimhC7zG}\n';
const ofCarol = (series: string, roles = '{carol: [read]}'): string =>
  `${carol}timbala:\n  roles: ${roles}\n  series: ${series}`;
const ofToken = (rest: string): string => `timbala:\n  tokens:\n    - {name: a, sha256: ${'a'.repeat(64)}, ${rest}}`;
const ofOidc = (changed: Readonly<Record<string, string>>): string => {
  const usual = {
    issuer: 'https://id.example/main',
    audiences: '[timbala]',
    grants: '[{claims: {groups: shop}, roles: [read]}]',
  };
  return `timbala:\n  oidc:\n${Object.entries({ ...usual, ...changed })
    .map(([name, value]) => `    ${name}: ${value}\n`)
    .join('')}`;
};
const ofGrant = (grant: string): string => ofOidc({ grants: `[{${grant}}]` });

test('a provider alone turns the log-in on, and has the settings of a client', () => {
  const config = parse(
    ofOidc({
      grants: '[{claims: {__proto__: a, realm: {roles: b}}, roles: [read], tenants: [shop], series: [m, n]}]',
      login: '{client_id: timbala, client_secret_file: secret, scopes: [groups]}',
      tls_config: '{ca_file: ca.crt}',
      proxy_url: 'http://proxy.example:3128',
    }),
  );
  assert.ok(hasLogIn(config));
  const { grants, login, connection } = config.oidc ?? assert.fail();
  const claims = [
    { path: ['__proto__'], value: 'a' },
    { path: ['realm', 'roles'], value: 'b' },
  ];
  assert.deepEqual(grants, [{ claims, roles: ['read'], tenants: ['shop'], permitted: [[['__name__', '=~', 'm|n']]] }]);
  assert.deepEqual(login, { id: 'timbala', secret: '<secret>', scopes: ['openid', 'groups'] });
  assert.deepEqual([connection.tls?.ca, connection.proxy?.url], ['<ca.crt>', 'http://proxy.example:3128']);
});

test('no restriction can be lost by leaving a value out', () => {
  const places = [
    ofCarol('EMPTY'),
    ofCarol('{carol: EMPTY}'),
    ofCarol('{carol: [m, EMPTY]}'),
    ofToken('roles: [read], series: EMPTY'),
    `${carol}timbala:\n  oidc: EMPTY`,
    ...['issuer', 'audiences', 'grants', 'login', 'tls_config'].map((name) => ofOidc({ [name]: 'EMPTY' })),
    ofOidc({ audiences: '[a, EMPTY]' }),
    ofGrant('claims: EMPTY, roles: [read]'),
    ofGrant('claims: {a: b, groups: EMPTY}, roles: [read]'),
    ofGrant('claims: {a: b, realm: {roles: EMPTY}}, roles: [read]'),
    ofGrant('claims: {a: b}, roles: EMPTY'),
    ofGrant('claims: {a: b}, roles: [read], tenants: EMPTY'),
    ofGrant('claims: {a: b}, roles: [read], series: EMPTY'),
  ];
  for (const place of places) {
    for (const empty of ['""', 'null', '~', '[]', '{}', ...(place.includes(', EMPTY]') ? [] : [''])])
      assert.throws(
        () => parse(place.replace('EMPTY', empty)),
        /WEB_CONFIG: web\.yml, line \d+: timbala\./,
        `${place} with ${empty}`,
      );
  }
  assert.throws(() => parse(ofCarol('\n    # carol: [m]')), /line 4: timbala\.series: is empty/);
});

test('braces without quotes are explained, and no error advises to remove a restriction', () => {
  const quotes = /series[\w.]*: .*such as \[?'\{\w+="\w+"\}'/;
  const unquoted = ['[{namespace="shop"}]', '{namespace="shop"}', '[{a=~"b|c", d!="e"}]', `['{a="b"}', {c="d"}]`];
  const mistakes: readonly (readonly [string, RegExp])[] = [
    ...unquoted.flatMap((series) =>
      [
        ofCarol(`{carol: ${series}}`),
        ofToken(`roles: [read], series: ${series}`),
        ofGrant(`claims: {a: b}, roles: [read], series: ${series}`),
      ].map((yaml) => [yaml, quotes] as const),
    ),
    [ofGrant('claims: {a: b}, roles: [read], series: []'), /is empty, so all series would be visible/],
    [ofCarol('{carol: }'), /is empty, so all series would be visible/],
    [
      ofGrant('claims: {a: b}, roles: [read], tenants: []'),
      /is empty, so the grant would not be limited to its tenants/,
    ],
    [ofGrant('claims: {a: b, groups: ""}, roles: [read]'), /is empty, so the grant would match more people/],
    [ofGrant('claims: {groups:shop}, roles: [read]'), /expected a colon, a space and one value/],
    [ofGrant('claims: {groups: shop, bank}, roles: [read]'), /claims\.bank: .*write a grant for each value/],
    [`${carol}timbala:\n  roles:`, /every user could read and write/],
    [`${carol}timbala:\n  tenants:`, /limited to its tenants/],
    ['timbala: {tokens: []}', /anyone could read/],
    ['tls_server_config: {client_auth_type: ""}', /no client would be asked/],
  ];
  for (const [yaml, expected] of mistakes)
    assert.throws(
      () => parse(yaml),
      ({ message }: Error) => expected.test(message) && !/remove|delete the|leave/.test(message),
      yaml,
    );
});

test('a login needs no audience, and neither do listed clients, but a provider needs one of the three', () => {
  const login = '{client_id: a, client_secret: b}';
  const without = (more: Record<string, string>): string => ofOidc(more).replace('    audiences: [timbala]\n', '');
  for (const yaml of [
    without({ login }),
    ofOidc({ audiences: '[]', login }),
    without({ clients_without_audience: '[a]' }),
  ])
    assert.deepEqual(parse(yaml).oidc?.audiences, []);
  assert.deepEqual(parse(ofOidc({})).oidc?.clientIds, []);
  assert.throws(() => parse(without({})), /timbala\.oidc\.audiences: nobody could use the provider/);
});

test('an error names its line and its remedy', () => {
  const grants = `[${'{claims: {a: b}, roles: [read]},'.repeat(1001)}]`;
  const mistakes: readonly (readonly [string, RegExp])[] = [
    [ofCarol('{dave: [m]}'), /line 4: timbala\.series\.dave: there is no such user/],
    [ofCarol('{carol: [m]}', '{}'), /timbala\.series\.carol: this user has no role/],
    [
      ofCarol('{carol: [m]}', '{carol: [read, write]}'),
      /timbala\.series\.carol: needs roles: \[read\] and no other role/,
    ],
    [ofToken('roles: [admin], series: [m]'), /timbala\.tokens\.0\.series: needs roles: \[read\] and no other role/],
    [
      ofGrant('claims: {a: b}, roles: [rules], series: [m]'),
      /grants\.0\.series: needs roles: \[read\] and no other role/,
    ],
    [ofGrant('claims: {a: b}'), /grants\.0\.roles: expected a list of at least one role/],
    [ofGrant('roles: [read]'), /grants\.0\.claims: expected claims such as/],
    [ofGrant('claims: {groups: [a, b]}, roles: [read]'), /claims\.groups: expected one value; write a grant for each/],
    [ofGrant('claims: {a: b}, roles: [read], serie: [m]'), /serie is unknown/],
    [ofCarol('{carol: [{namespace: shop}]}'), /expected a selector in quotes/],
    [ofCarol(`{carol: ['{a="b"']}`), /timbala\.series\.carol\.0: .*expected a selector/],
    [ofCarol(`{carol: ['sum(m)']}`), /expected a selector/],
    [ofCarol(`{carol: ['{__tenant__="a"}']}`), /__tenant__ is reserved/],
    [ofCarol(`{carol: ['{a="b", __value_kind__=""}']}`), /__value_kind__ is reserved/],
    [ofCarol(`{carol: ['{namespace=""}']}`), /add a matcher that needs a value/],
    [ofCarol(`{carol: ['{a!="b", c=~".*"}']}`), /add a matcher that needs a value/],
    [ofOidc({ issuer: 'http://id.example' }), /line 3: timbala\.oidc\.issuer: expected a URL with https/],
    [ofOidc({ issuer: 'http://127.0.0.1.example' }), /expected a URL with https/],
    [ofOidc({ issuer: 'https://me:secret@id.example' }), /has no user, query or spaces/],
    [ofOidc({ grants }), /at most 1000 grants/],
    [ofOidc({ login: '{client_id: a}' }), /expected either client_secret_file or client_secret/],
    [ofOidc({ login: '{client_id: a, client_secret_file: empty}' }), /login: empty is empty/],
    [ofOidc({ no_proxy: 'a' }), /needs proxy_url/],
  ];
  for (const [yaml, expected] of mistakes) assert.throws(() => parse(yaml), expected);
  for (const issuer of ['http://localhost:8080/a', 'http://127.0.0.1', '"http://[::1]:1"'])
    assert.ok(parse(ofOidc({ issuer })).oidc);
});

test('the JSON Schema is up to date, accepts the files of the manual, and refuses typing errors', () => {
  assert.ok(readFileSync(webSchemaFile, 'utf8') === webSchemaText(), 'run `npm run schema`');
  const examples = pages
    .filter(({ file }) => /(?:log-in|sign-on|tenants)\.md$/.test(file))
    .flatMap(({ text }) => blocksOf(text, 'yaml'))
    .filter((yaml) => isWebConfig(yaml, 'web.yml'));
  assert.ok(examples.length >= 4, `only ${examples.length} examples`);
  for (const yaml of examples) assert.ok(validate(parseYaml(yaml)), `${yaml}\n${JSON.stringify(validate.errors)}`);
  for (const yaml of [
    ofOidc({ audience: '[a]' }),
    ofGrant('claims: {a: b}, roles: [reed]'),
    ofGrant('claims: {a: b}'),
    ofCarol('[m]'),
  ])
    assert.equal(validate(parseYaml(yaml)), false, yaml);
});

test('its keys tell a web configuration file from that of --config-file', () => {
  for (const yaml of [carol, ofOidc({}), ofToken('roles: [read]')]) assert.ok(isWebConfig(yaml, 'a'), yaml);
  for (const yaml of ['', 'a', 'global: {}', 'timbala: {limits: {}}', `global: {}\n${ofOidc({})}`])
    assert.ok(!isWebConfig(yaml, 'a'), yaml);
});
