// Writes to the past at three members, by every protocol: they are in the audit log, and `max_sample_age` refuses them. The clock of the
// third member is 60 days ahead.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { dayMs, minuteMs, present, SeededRandom } from '../../src/base/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy } from '../../src/wire/index.ts';
import { floatChunk, putBlock, putFile, walRecords, walSegment } from '../fixtures/import/sources.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, startTestNode, type TestNode, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { bearer } from '../fixtures/server/tokens.ts';
import { bytesField, fixed64Field, labelField, sampleField, varintField } from '../fixtures/wasm/wire-requests.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { atMs, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { serve, textType } from '../scrape/support.ts';
import { Shell } from '../support/documented-commands.ts';
import { freePorts } from '../support/ports.ts';

const nowMs = Date.now() - minuteMs;
const oldMs = nowMs - 40 * dayMs;
const histogram = present(countingHistograms(new SeededRandom(1), 1, 5)[0], 'a histogram');

/** Each stores, at each time, a float of `NAME` with an exemplar, and a histogram of `NAME_seconds`. Text has only the float. */
const protocols = {
  v1: (name: string, timesMs: readonly number[]) => {
    const exemplar = (timeMs: number) =>
      Buffer.concat([labelField('trace_id', 'a'), fixed64Field(2, 0n), varintField(3, timeMs)]);
    const series = (metric: string, fields: readonly Buffer[]) =>
      bytesField(1, Buffer.concat([encodeLabelFields([['__name__', metric]]), ...fields]));
    const floats = series(name, [
      ...timesMs.map((timeMs) => sampleField(timeMs)),
      ...timesMs.map((timeMs) => bytesField(3, exemplar(timeMs))),
    ]);
    const histograms = series(
      `${name}_seconds`,
      timesMs.map((timeMs) => bytesField(4, encodeHistogramMessage(histogram, timeMs))),
    );
    return { path: 'write', headers: writeHeaders, body: wrapSnappy(Buffer.concat([floats, histograms])) };
  },
  v2: (name: string, timesMs: readonly number[]) => ({
    path: 'write',
    headers: { ...writeHeaders, 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' },
    body: wrapSnappy(
      encodeSymbolizedRequest([
        {
          labels: ['__name__', name],
          timestampsMs: timesMs,
          values: Float64Array.from(timesMs, () => 1),
          // A counter that began long ago changes nothing there.
          starts: new Map(timesMs.map((timeMs) => [timeMs, oldMs - dayMs])),
          exemplars: timesMs.map((timestampMs) => ({ labels: ['trace_id', 'a'], value: 1, timestampMs })),
        },
        {
          labels: ['__name__', `${name}_seconds`],
          histograms: timesMs.map((timeMs) => encodeHistogramMessage(histogram, timeMs)),
        },
      ]),
    ),
  }),
  otlp: (name: string, timesMs: readonly number[]) => {
    const floats = timesMs.map((timeMs) => ({
      ...atMs(timeMs),
      asDouble: 1,
      exemplars: [{ ...atMs(timeMs), asDouble: 1, traceId: 'ab'.repeat(16) }],
    }));
    const histograms = timesMs.map((timeMs) => ({
      ...atMs(timeMs),
      count: 1,
      sum: 1,
      positive: { bucketCounts: [1] },
    }));
    const body = otlpJson({}, [
      { name, gauge: { dataPoints: floats } },
      { name: `${name}_seconds`, exponentialHistogram: { aggregationTemporality: 2, dataPoints: histograms } },
    ]);
    return { path: 'otlp/v1/metrics', headers: { 'content-type': 'application/json' }, body };
  },
  text: (name: string, timesMs: readonly number[]) => ({
    path: 'import/prometheus',
    headers: {},
    body: timesMs.map((timeMs) => `${name} 1 ${timeMs}\n`).join(''),
  }),
};
type Protocol = keyof typeof protocols;
const names = Object.keys(protocols) as Protocol[];
/** What a request has at one time. */
const countsOf = (protocol: Protocol) =>
  protocol === 'text' ? { samplesCount: 1, exemplarsCount: 0 } : { samplesCount: 2, exemplarsCount: 1 };

const shell = new Shell();
const tokens = Object.entries({
  ...Object.fromEntries(names.map((name) => [`sender-${name}`, { roles: ['write'] }])),
  sender: { roles: ['write', 'read'] },
  importer: { roles: ['import', 'read'] },
  admin: { roles: ['admin'] },
  shop: { roles: ['read', 'write'], tenants: ['shop'] },
  lab: { roles: ['read', 'write'], tenants: ['lab'] },
}).map(([name, rights]) => ({ name, sha256: createHash('sha256').update(name).digest('hex'), ...rights }));
const webFile = join(shell.directory, 'web.yml');
writeFileSync(webFile, JSON.stringify({ timbala: { tokens } }));
const cluster = new TestCluster(await freePorts(3), [0, 0, 60 * dayMs], { 'web-config-file': webFile });

before(async () => {
  await cluster.start();
  await cluster.ready();
  await until(
    () => cluster.at(2).log.lines.some(({ event }) => event === 'clock-wrong'),
    'the members have compared their clocks',
  );
});
after(() => cluster.close().finally(() => shell.close()));

function send(
  { url }: TestNode,
  user: string | undefined,
  protocol: Protocol,
  name: string,
  timesMs: readonly number[],
): Promise<Response> {
  const { path, headers, body } = protocols[protocol](name, timesMs);
  const credential = user === undefined ? {} : bearer(user);
  return fetch(`${url}/api/v1/${path}`, {
    method: 'POST',
    headers: { ...headers, ...credential, 'x-forwarded-for': '10.1.2.3' },
    body,
  });
}

const get = async ({ url }: TestNode, path: string, user = 'admin'): Promise<string> =>
  (await fetch(`${url}${path}`, { headers: bearer(user) })).text();

/** The samples and the exemplars at a time, as another member finds them. */
async function storedAt(name: string, timeMs: number, user = 'admin') {
  const ask = async (path: string, form: Record<string, string>) =>
    (
      JSON.parse(await get(cluster.at(1), `/api/v1/${path}?${new URLSearchParams(form)}`, user)) as {
        data: { result: []; length: number };
      }
    ).data;
  const time = `${timeMs / 1000}`;
  const { result } = await ask('query', { query: `{__name__=~"${name}(_seconds)?"}`, time });
  const exemplars = await ask('query_exemplars', { query: name, start: time, end: time });
  return { samplesCount: result.length, exemplarsCount: exemplars.length };
}

const auditOf = ({ log }: TestNode, user: string | undefined) =>
  [...log.infos, ...log.lines].flatMap(({ event, fields }) =>
    event === 'past-written' && fields['user'] === user ? [fields] : [],
  );

async function setLimits(limits: object): Promise<void> {
  const body = JSON.stringify({ documents: [{ name: 'limits', text: JSON.stringify(limits) }] });
  const response = await fetch(`${cluster.at(0).url}/api/v1/documents`, {
    method: 'POST',
    headers: bearer('admin'),
    body,
  });
  assert.equal(response.status, 200, await response.text());
  for (const node of cluster.nodes)
    await until(
      async () => /"max_sample_age"[^}]*"api"/.test(await get(node, '/api/v1/status/settings')),
      'every member has the limits',
    );
}

test('by default a write to the past is stored, and only the member that gets it logs, counts and shows it', async () => {
  for (const protocol of names) {
    const user = `sender-${protocol}`;
    const name = `open_${protocol}`;
    for (const index of [0, 2])
      assert.ok((await send(cluster.at(index), user, protocol, name, [nowMs - 6 * dayMs, nowMs])).ok);
    assert.deepEqual(
      cluster.nodes.flatMap((node) => auditOf(node, user)),
      [],
      'six days are no past, whatever the clock says',
    );
    assert.ok((await send(cluster.at(0), user, protocol, name, [oldMs, nowMs])).ok);
    assert.deepEqual(await storedAt(name, oldMs), countsOf(protocol), protocol);
    const [line, ...others] = cluster.nodes.flatMap((node) => auditOf(node, user));
    const expected = {
      ...countsOf(protocol),
      clientIP: '127.0.0.1',
      forwardedFor: '10.1.2.3',
      tenant: 'default',
      ageDays: 40,
      requestsCount: 1,
    };
    assert.deepEqual([line, others], [{ ...line, ...expected }, []]);
    assert.equal(line?.['series'], name);
    const named = `The sender ${user} at 127.0.0.1 (for 10.1.2.3) has written`;
    await until(async () => (await get(cluster.at(1), '/api/v1/status/problems')).includes(named), named);
  }
  const counts = await Promise.all(
    cluster.nodes.map(
      async (node) => /^timbala_past_samples_written_total (\d+)/m.exec(await get(node, '/metrics'))?.[1],
    ),
  );
  assert.deepEqual(counts, ['7', '0', '0']);
  assert.doesNotMatch(await get(cluster.at(0), '/api/v1/status/problems', 'shop'), /sender/);
});

test('max_sample_age skips older samples at every member, says why, and stores the rest', async () => {
  await setLimits({
    max_sample_age: '30d',
    tenants: { shop: { max_sample_age: '2d' }, lab: { max_sample_age: 'none' } },
  });
  const reason = /older than max_sample_age of the limits, which is 30 days; older samples need the role import/;
  for (const [index, node] of cluster.nodes.entries()) {
    for (const protocol of names) {
      const name = `closed_${protocol}_${index}`;
      const response = await send(node, 'sender', protocol, name, [oldMs, nowMs - 29 * dayMs]);
      const text = await response.text();
      const counts = countsOf(protocol);
      assert.equal(response.status, { v1: 204, v2: 400, otlp: 200, text: 400 }[protocol], text);
      if (protocol === 'otlp') assert.match(text, /"partialSuccess":\{"rejectedDataPoints":"?2\b/);
      else assert.equal(response.headers.get('x-timbala-skipped-samples'), `${counts.samplesCount}`);
      if (protocol !== 'v1') assert.match(text, reason);
      const written = ['samples', 'histograms', 'exemplars'].map((kind) =>
        response.headers.get(`x-prometheus-remote-write-${kind}-written`),
      );
      if (protocol === 'v2') assert.deepEqual(written, ['1', '1', '1']);
      assert.deepEqual(await storedAt(name, oldMs), { samplesCount: 0, exemplarsCount: 0 }, name);
      assert.deepEqual(await storedAt(name, nowMs - 29 * dayMs), counts, name);
    }
    const skipped = node.log.lines.find(
      ({ event, fields }) => event === 'samples-skipped' && fields['reason'] === 'OUT_OF_BOUNDS_OLD',
    );
    assert.match(`${skipped?.fields['user']} ${skipped?.fields['example']}`, new RegExp(`^sender .*${reason.source}`));
  }
});

test('the roles import and admin write older samples, which all owners take, and that is logged too', async () => {
  for (const user of ['importer', 'admin']) {
    for (const protocol of names) {
      const response = await send(cluster.at(0), user, protocol, `${user}_${protocol}`, [oldMs]);
      assert.deepEqual([response.ok, response.headers.get('x-timbala-skipped-samples')], [true, null]);
      assert.deepEqual(await storedAt(`${user}_${protocol}`, oldMs), countsOf(protocol));
    }
    assert.equal(auditOf(cluster.at(0), user).length, 1);
  }
});

test("a tenant's age replaces the general one", async () => {
  assert.match(
    await (await send(cluster.at(0), 'shop', 'text', 'orders', [nowMs - 3 * dayMs])).text(),
    /which is 2 days/,
  );
  assert.equal((await send(cluster.at(0), 'lab', 'text', 'orders', [oldMs])).status, 204);
  assert.equal(auditOf(cluster.at(0), 'lab')[0]?.['tenant'], 'lab');
  assert.doesNotMatch(JSON.stringify(auditOf(cluster.at(0), 'lab')), /__tenant__/);
});

test('timbala import sends nothing if a part is too old for its user', async () => {
  const run = (line: string, user: string) =>
    shell.run(line, {}, { TIMBALA_HTTP_ADDR: cluster.at(0).url, TIMBALA_TOKEN: user });
  const disk = new NodeDisk(shell.directory);
  // The old sample comes after several requests.
  const recent = Array.from({ length: 60_000 }, (_, i) => `from_text 1 ${nowMs - 60_000 + i + 1}\n`).join('');
  putFile(disk, 'late.prom', `${recent}from_text{a="b"} 1 ${oldMs}\n`);
  const series = [
    [
      { __name__: 'from_block' },
      floatChunk([
        [oldMs, 1],
        [nowMs, 1],
      ]),
    ] as const,
  ];
  putBlock(disk, { folder: 'blocks', startMs: oldMs, endMs: nowMs + 1, series });
  putFile(
    disk,
    'head/wal/00000000',
    walSegment([
      walRecords.series(1, { __name__: 'from_wal' }),
      walRecords.floats(1, [
        [oldMs, 1],
        [nowMs, 1],
      ]),
    ]),
  );
  const sources = {
    from_text: 'cat late.prom | timbala import -',
    from_block: 'timbala import blocks',
    from_wal: 'timbala import head',
  };
  for (const [name, line] of Object.entries(sources)) {
    await assert.rejects(
      run(line, 'sender'),
      /IMPORT_REFUSED: .* 30 days; older samples need the role import\. Nothing was sent/,
    );
    assert.equal((await storedAt(name, nowMs)).samplesCount, 0, name);
  }
  assert.match(await run(sources.from_block, 'importer'), /Imported: 2 samples/);
  putFile(disk, 'recent.prom', recent);
  assert.match(await run('cat recent.prom | timbala import -', 'sender'), /Imported: 60,000 samples/);
});

test('the requests of a minute share one line, which a stop does not lose', async () => {
  await cluster.at(0).node.close();
  const lines = auditOf(cluster.at(0), 'importer').map(({ requestsCount, samplesCount }) => [
    requestsCount,
    samplesCount,
  ]);
  assert.deepEqual(lines.at(0), [1, 2]);
  assert.ok(lines.length <= 3);
  assert.deepEqual(
    [0, 1].map((at) => lines.reduce((sum, line) => sum + Number(line[at]), 0)),
    [5, 8],
  );
});

test('repair brings old samples to a member that has missed them', async () => {
  assert.ok((await send(cluster.at(2), 'importer', 'v2', 'missed', [oldMs])).ok);
  // A coordinator that stops leaves its debts to repair.
  await cluster.at(2).node.close();
  await Promise.all([cluster.startAgain(0), cluster.startAgain(2)]);
  await cluster.ready();
  await until(
    async () =>
      /^timbala_cluster_repair_repair_samples_received_total [1-9]/m.test(await get(cluster.at(0), '/metrics')),
    'repair has sent samples',
  );
  assert.doesNotMatch(await get(cluster.at(0), '/metrics'), /^timbala_past_samples_written_total [1-9]/m);
});

test('max_sample_age limits neither scrapes, nor rules, nor a restore', async (t) => {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end(`scraped 1 ${oldMs}\n`));
  const group = { name: 'late', interval: '1s', query_offset: '35d', rules: [{ record: 'ruled', expr: 'vector(1)' }] };
  writeFileSync(join(shell.directory, 'rules.yml'), JSON.stringify({ groups: [group] }));
  const jobs = [{ job_name: 'old', scrape_interval: '1s', static_configs: [{ targets: [address] }] }];
  const startWith = async (file: object) => {
    const configFile = join(shell.directory, 'exempt.yml');
    writeFileSync(configFile, JSON.stringify({ ...file, timbala: { limits: { max_sample_age: '30d' } } }));
    const node = await startTestNode(undefined, {
      'config-file': configFile,
      'web-config-file': webFile,
      scrape: 'on',
    });
    t.after(() => node.node.close());
    await node.node.ready;
    assert.equal((await send(node, 'sender', 'text', 'refused', [oldMs])).status, 400);
    return node;
  };
  const hasBoth = async (node: TestNode): Promise<boolean> => {
    const query = 'count_over_time(scraped[20d] offset 30d) and on () count_over_time(ruled[20d] offset 30d)';
    return (await get(node, `/api/v1/query?${new URLSearchParams({ query })}`)).includes('"value"');
  };
  const run = ({ url }: TestNode, line: string) =>
    shell.run(line, {}, { TIMBALA_HTTP_ADDR: url, TIMBALA_TOKEN: 'admin' });

  const first = await startWith({ rule_files: ['rules.yml'], scrape_configs: jobs });
  await until(() => hasBoth(first), 'the scrape and the rule have stored old samples');
  await run(first, 'timbala backup --to=backups');
  const second = await startWith({});
  await run(second, 'timbala restore --from=backups');
  assert.ok(await hasBoth(second));
});

test('a single node logs an anonymous sender, and a clock that jumps ahead refuses nothing', async (t) => {
  const configFile = join(shell.directory, 'timbala.yml');
  writeFileSync(configFile, 'timbala: {limits: {max_sample_age: 30d}}');
  const given = { 'config-file': configFile, 'allow-anonymous': 'write' };
  const first = await startTestNode(undefined, { ...given, 'allow-anonymous': 'admin' });
  await first.node.ready;
  await fetch(`${first.url}/api/v1/write`, {
    method: 'POST',
    headers: writeHeaders,
    body: writeBody([oneSample({ __name__: 'up' }, nowMs, 1)]),
  });
  await fetch(`${first.url}/internal/flush`, { method: 'POST' });
  await first.node.close();
  const node = await startTestNode(first.disk, given, undefined, 60 * dayMs);
  t.after(() => node.node.close());
  await node.node.ready;
  assert.equal((await send(node, undefined, 'text', 'late', [nowMs - 10 * dayMs, nowMs])).status, 204);
  assert.equal(auditOf(node, undefined)[0]?.['clientIP'], '127.0.0.1');
  assert.equal((await send(node, undefined, 'text', 'late', [oldMs])).status, 400);
});
