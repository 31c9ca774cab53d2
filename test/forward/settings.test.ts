// Which entries of `remote_write` a node reads, and what it says about the others.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { problemsPage } from '../../src/server/status/cluster-problems.ts';
import { forwarding, parsedFile } from './site.ts';

test('a file without timbala.forward forwards nothing, and a misplaced section refuses it', () => {
  const files = [
    'remote_write: [{name: a, url: "http://a"}, {name: a, sigv4: {}, unknown: 1}, null]',
    'remote_write: text',
    'remote_writes: []',
  ];
  for (const yaml of files) {
    const { mistake, settings } = parsedFile(yaml);
    assert.deepEqual([mistake, settings.forward.entries], [undefined, []], yaml);
  }
  for (const name of ['forward', 'prometheus_operator_directories'])
    assert.throws(() => parsedFile(`${name}: []`), /belongs below timbala/);
  assert.match(
    parsedFile(files[0] ?? '').settings.forward.ignored.join(),
    /line 1: .*add \{name: "a"\} to the list timbala.forward/,
  );
});

test('a mistake in a named entry has its line', () => {
  const good = forwarding({ a: {} });
  const cases = [
    [{ ...good, remote_write: [] }, /line 4: .*no entry of remote_write has the name a/],
    [{ ...good, remote_write: [{ name: 'a' }, { name: 'a' }] }, /line 3: .*another entry has this name/],
    [{ ...good, timbala: { forward: [{ name: 'a' }, { name: 'a' }] } }, /line 7: .*listed twice/],
    [{ ...good, timbala: { forward: [{ name: 'a', tenant: '*' }] } }, /line 7: .*tenant/],
    [forwarding(Object.fromEntries([...'abcdefghi'].map((name) => [name, {}]))), /line 30: .*at most 8/],
    [forwarding({ a: { url: 'central:9090' } }), /line 3: .*expected a URL/],
    [forwarding({ a: { protobuf_message: 'io.prometheus.write.v2.Request' } }), /line 4: .*only remote write 1.0/],
    [forwarding({ a: { headers: { Authorization: 'a' } } }), /line 5: .*can't be set here/],
    [forwarding({ a: { headers: { 'X-Key': 'a\nb' } } }), /line 4: .*invalid in an HTTP header/],
    [forwarding({ a: { send_exemplar: true } }), /line \d: .*send_exemplar is unknown/],
    ...['sigv4', 'azuread', 'google_iam'].map(
      (key) => [forwarding({ a: { [key]: {} } }), /line 4: .*not supported/] as const,
    ),
  ] as const;
  for (const [content, expected] of cases) assert.throws(() => parsedFile(stringify(content)), expected);
});

test('keys that only tune Prometheus are named', () => {
  const entry = {
    queue_config: { max_shards: 5, max_samples_per_send: 9 },
    metadata_config: { max_samples_per_send: 5 },
  };
  assert.deepEqual(parsedFile(stringify(forwarding({ a: entry }))).settings.forward.idle, [
    'p.yml, line 5: queue_config.max_shards',
    'p.yml, line 8: metadata_config.max_samples_per_send',
  ]);
});

test('retry_on_http_429 and send_interval have defaults, and an invalid value refuses the file', () => {
  const read = (retry_on_http_429: unknown, send_interval: unknown) => {
    const file = forwarding({ a: { queue_config: { retry_on_http_429 }, metadata_config: { send_interval } } });
    const { entries, idle } = parsedFile(stringify(file)).settings.forward;
    return [entries[0]?.queue_config.retry_on_http_429, entries[0]?.metadata_config.send_interval, idle.length];
  };
  assert.deepEqual(read(undefined, undefined), [true, 60_000, 0]);
  assert.deepEqual(read(null, null), [true, 60_000, 0]);
  assert.deepEqual(read(false, '10m'), [false, 600_000, 0]);
  assert.deepEqual(read(true, '0s'), [true, 60_000, 0]);
  assert.throws(() => read('perhaps', '1m'), /retry_on_http_429/);
  assert.throws(() => read(true, 'often'), /send_interval/);
});

test('members that lack an entry are named', () => {
  const told = (forwardNames?: string[]) => ({ problems: [], alerting: 'unneeded' as const, forwardNames });
  const { problems } = problemsPage(
    [],
    [
      ['a', told(['central'])],
      ['b', told([])],
      ['c', told()],
    ],
    true,
  );
  assert.deepEqual(
    problems.map(({ nodes, what }) => [nodes, what.split(',')[0]]),
    [[['b', 'c'], 'The node does not forward to central']],
  );
});

test('members that lack pushed: true are named if others have it, also one of the last release', () => {
  const entry = {
    name: 'central',
    state: 'working',
    delayMs: 0,
    acceptedAgoMs: 0,
    sentCount: 0,
    rejectedCount: 0,
    pushed: false,
    unsentCounts: {},
    outageMsMax: null,
  } as const;
  const nodesOf = (...keys: object[]) => {
    const told = (key: object) => ({ problems: [], alerting: 'unneeded' as const, forwarding: [{ ...entry, ...key }] });
    const members = keys.map((key, index) => [`n${index}`, told(key)] as const);
    return problemsPage([], members, true).problems.map(({ nodes }) => nodes);
  };
  assert.deepEqual(nodesOf({ pushed: true }, { pushed: false }, {}), [['n1', 'n2']]);
  assert.deepEqual([nodesOf({ pushed: true }, { pushed: true }), nodesOf({ pushed: false }, {})], [[], []]);
});
