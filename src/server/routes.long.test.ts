// The access that each route needs, and what it means for tenants. A new route fails here until it is in the table. Routes that change
// something are tested with the requests that a foreign web page could send.
import assert from 'node:assert/strict';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { test } from 'node:test';
import { protocol, protocolHeader } from '../model/index.ts';
import type { Http } from '../ports/index.ts';
import type { Access, NodeRoute, RouteTenancy } from './common/route.ts';
import { routesOfNode, startTestNode } from '../../test/fixtures/server/node.ts';
import { freeAddress } from '../../test/support/ports.ts';

const ofMimir = (...ends: readonly string[]): string[] =>
  ['/config/v1/rules', '/prometheus/config/v1/rules'].flatMap((path) => ends.map((end) => path + end));
const v1 = (names: string): string[] => names.split(/\s+/).map((name) => `/api/v1/${name}`);

/** By the access that they need, then by what they mean for tenants. */
const table: Readonly<Record<Access, Partial<Record<RouteTenancy, readonly string[]>>>> = {
  public: {
    none: [
      '/-/data-directory',
      '/-/healthy',
      '/-/may-stop',
      '/-/ready',
      '/login',
      '/logout',
      '/oidc-login',
      '/oidc-callback',
    ],
  },
  read: {
    own: [
      ...v1(
        'scrape_pools scrape_pools/config status/jobs targets targets/explain targets/metadata targets/relabel_steps',
      ),
      ...v1('query query_range query_exemplars format_query parse_query read export metadata'),
      ...v1('series series/nodes labels label/:name/values cardinality admin/tsdb/delete_series/preview'),
      ...v1('search/label_names search/label_values search/metric_names'),
      ...v1('rules alerts alertmanagers documents'),
      ...v1(
        'status/config status/problems status/limits status/usage status/active_queries status/top_queries status/trace/:id',
      ),
      '/federate',
    ],
    one: ofMimir('', '/:namespace', '/:namespace/:group'),
    none: [
      ...'/alertmanager-discovery /docs /docs/:a /docs/:a/:b /docs/:a/:b/:c'.split(' '),
      ...'/ /assets/:file /config /flags /graph /query /service-discovery /tsdb-status /version'.split(' '),
      ...v1(
        'features openapi.yaml status/buildinfo status/forwarding status/user status/walreplay notifications notifications/live',
      ),
    ],
    node: [
      ...v1('status/cluster status/node status/storage status/tsdb/blocks'),
      ...v1('status/flags status/runtimeinfo status/self_metrics'),
      '/metrics',
    ],
    all: v1('status/settings status/tsdb admin/retention/preview'),
  },
  write: {
    one: [
      ...v1('write push otlp/v1/metrics import/prometheus import/prometheus/metrics/*'),
      '/write',
      '/v1/metrics',
      '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export',
    ],
  },
  backup: { node: v1('backup') },
  rules: {
    own: v1('documents'),
    one: [...v1('rules/backfill'), ...ofMimir('/:namespace', '/:namespace', '/:namespace/:group')],
  },
  admin: {
    own: v1('admin/queries/end'),
    one: v1('admin/tsdb/delete_series admin/imported'),
    node: [
      ...v1('admin/cluster/decommission admin/cluster/recommission admin/cluster/remove admin/cluster/room'),
      ...v1('admin/bucket/stores admin/bucket/remove admin/forwarding/close_gaps'),
      ...v1('admin/restore admin/tsdb/clean_tombstones admin/tsdb/snapshot'),
      ...v1('admin/tokens admin/tokens/create admin/tokens/revoke'),
      '/-/reload',
      '/debug/pprof/heap',
      '/debug/pprof/profile',
      '/internal/compact',
      '/internal/flush',
    ],
  },
};

/** These routes need `admin`, but change nothing. */
const adminReads = ['/api/v1/admin/tokens', '/api/v1/admin/cluster/room', '/debug/pprof/heap', '/debug/pprof/profile'];

/** The handlers are created, but not called. */
const routes: readonly NodeRoute[] = await routesOfNode();
const changing = routes.filter(({ access }) => access !== 'public' && access !== 'read');

interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
}

function send(url: string, method: string, headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = httpRequest(url, { method, headers, agent: false }, (answer) => {
      let text = '';
      answer.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, headers: answer.headers, text }));
    });
    request.on('error', reject).end();
  });
}

test('the table has the access and the tenancy of every route', () => {
  const listed = Object.entries(table).flatMap(([access, columns]) =>
    Object.entries(columns).flatMap(([tenancy, paths]) => paths.map((path) => `${path} ${access} ${tenancy}`)),
  );
  assert.deepEqual(routes.map(({ path, access, tenancy }) => `${path} ${access} ${tenancy}`).sort(), listed.sort());
});

test('routes that only read accept only methods that read, or POST for a query', () => {
  for (const { access, methods, path } of routes) {
    const ofChanges = adminReads.includes(path) ? ['GET'] : ['POST', 'PUT', 'DELETE'];
    const allowed = access === 'public' || access === 'read' ? ['GET', 'HEAD', 'OPTIONS', 'POST'] : ofChanges;
    assert.ok(
      methods.every((method) => allowed.includes(method)),
      `${path}: ${methods.join()}`,
    );
  }
});

test('changing routes refuse foreign pages and host names, and unknown parameters', async () => {
  const { node, url } = await startTestNode();
  const strangers: [RegExp, Record<string, string>][] = [
    [/ORIGIN_REFUSED/, { origin: 'https://evil.example' }],
    [/ORIGIN_REFUSED/, { 'sec-fetch-site': 'cross-site' }],
    [/ORIGIN_REFUSED/, { 'sec-fetch-site': 'same-site', origin: 'http://127.0.0.1:3000' }],
    [/HOST_REFUSED/, { host: 'evil.example:9080', origin: 'http://evil.example:9080' }],
  ];
  try {
    assert.equal(changing.length, 38);
    for (const { path, methods, access } of changing) {
      for (const method of methods) {
        for (const [expected, headers] of strangers) {
          const answer = await send(url + path, method, headers);
          assert.equal(answer.status, 403, `${method} ${path} ${JSON.stringify(headers)}`);
          assert.match(answer.text, expected);
          assert.equal(answer.headers['access-control-allow-origin'], undefined);
        }
        const preflight = await send(url + path, 'OPTIONS', {
          origin: 'https://evil.example',
          'access-control-request-method': method,
        });
        assert.equal(preflight.headers['access-control-allow-origin'], undefined, path);
        for (const headers of [{}, { origin: url }]) {
          assert.notEqual((await send(url + path, method, headers)).status, 403, `${method} ${path}`);
        }
        if (access !== 'admin' && access !== 'rules') continue;
        const unknown = await send(`${url}${path}?whatever=1`, method, { [protocolHeader]: `${protocol.own}` });
        assert.equal(unknown.status, 400, `${method} ${path}`);
        assert.match(unknown.text, /REQUEST_NOT_UNDERSTOOD: unknown parameter .* nothing was changed/);
      }
    }
  } finally {
    await node.close();
  }
});

test('an origin that an option names may read and change, and others may not read', async () => {
  const { node, url } = await startTestNode(undefined, {
    'http-cors-origin': String.raw`https://ops\.example`,
    'http-host-names': 'metrics.example',
  });
  try {
    const named = { origin: 'https://ops.example', 'sec-fetch-site': 'cross-site' };
    const flushed = await send(`${url}/internal/flush`, 'POST', named);
    assert.equal(flushed.status, 204);
    assert.equal(flushed.headers['access-control-allow-origin'], 'https://ops.example');
    const preflight = await send(`${url}/api/v1/admin/tsdb/delete_series`, 'OPTIONS', named);
    assert.equal(preflight.headers['access-control-allow-methods'], 'POST, PUT, OPTIONS');
    const proxied = { host: 'metrics.example', origin: 'http://metrics.example' };
    assert.equal((await send(`${url}/internal/flush`, 'POST', proxied)).status, 204);
    const query = `${url}/api/v1/query?query=1`;
    assert.equal((await send(query, 'GET', named)).headers['access-control-allow-origin'], 'https://ops.example');
    const other = await send(query, 'GET', { origin: 'https://other.example' });
    assert.equal(other.headers['access-control-allow-origin'], undefined);
  } finally {
    await node.close();
  }
});

test('by default no other origin reads, and a browser without a login must use a name of the node', async () => {
  const { node, url } = await startTestNode(undefined, { 'web-external-url': 'https://metrics.example' });
  const browser = { 'user-agent': 'Mozilla/5.0' };
  const forwarded = { 'user-agent': 'Grafana/12', 'accept-language': 'en', 'sec-fetch-site': 'same-origin' };
  const expected: [string, Record<string, string>, number][] = [
    ['evil.example', browser, 403],
    ['evil.example', { 'user-agent': 'Grafana/12', 'accept-language': '', connection: 'keep-alive' }, 403],
    ['timbala:9080', forwarded, 200],
    ['timbala:9080', {}, 200],
    ...['localhost:1', 'box', '[::1]', 'metrics.example'].map((host): (typeof expected)[0] => [host, browser, 200]),
  ];
  try {
    await node.ready;
    for (const path of ['/api/v1/query?query=1', '/metrics', '/api/v1/status/flags']) {
      const foreign = await send(url + path, 'GET', { origin: 'https://evil.example' });
      assert.equal(foreign.headers['access-control-allow-origin'], undefined);
      for (const [host, headers, status] of expected)
        assert.equal((await send(url + path, 'GET', { ...headers, host })).status, status, `${host} ${path}`);
    }
  } finally {
    await node.close();
  }
});

test('probes answer HEAD and OPTIONS with the status of GET', async () => {
  // The node's peer does not run, so it never becomes ready.
  const { node, url } = await startTestNode(undefined, {
    'gossip-bind-addr': await freeAddress(),
    peers: await freeAddress(),
  });
  try {
    for (const method of ['GET', 'HEAD', 'OPTIONS']) {
      const statuses = ['healthy', 'ready', 'may-stop'].map(
        async (name) => (await send(`${url}/-/${name}`, method)).status,
      );
      assert.deepEqual(await Promise.all(statuses), [200, 503, 200], method);
    }
    const preflight = { origin: 'https://a.example', 'access-control-request-method': 'GET' };
    assert.equal((await send(`${url}/-/ready`, 'OPTIONS', preflight)).status, 204);
  } finally {
    await node.close();
  }
});

test('admin routes can be turned off, and health, reading, writing and tokens still work', async () => {
  const { node, url } = await startTestNode(undefined, { 'http-admin': 'off' });
  try {
    await node.ready;
    for (const { path, methods, access } of changing) {
      for (const method of methods) {
        const { status, text } = await send(url + path, method);
        assert.equal(
          status === 403 && text.includes('ADMIN_DISABLED'),
          (access === 'admin' && !path.includes('/tokens')) || access === 'rules',
          `${method} ${path}: ${status}`,
        );
      }
    }
    for (const path of ['/-/healthy', '/-/ready', '/api/v1/query?query=1']) {
      assert.equal((await send(url + path, 'GET', { origin: 'https://evil.example' })).status, 200, path);
    }
  } finally {
    await node.close();
  }
});

test('every answer tells caches that it depends on the origin', async () => {
  const { node, url } = await startTestNode();
  try {
    const paths = [...routes.map(({ path }) => path.replace(':name', 'job')), '/nowhere', '/%ff'];
    for (const path of paths) {
      for (const method of ['GET', 'OPTIONS', 'DELETE']) {
        const { headers } = await send(url + path, method);
        assert.match(headers.vary ?? '', /\borigin\b/i, `${method} ${path}`);
      }
    }
    const compressible = await send(`${url}/api/v1/query?query=1`, 'GET');
    assert.equal(compressible.headers.vary, 'accept-encoding, origin');
  } finally {
    await node.close();
  }
});

/** Listens on loopback, but reports another address. */
const reachableAt =
  (host: string) =>
  (sockets: Http): Http => ({
    listen: async (...socket) => {
      const server = await sockets.listen(...socket);
      return {
        address: { host, port: server.address.port },
        setTls: (tls) => server.setTls(tls),
        close: (graceMs) => server.close(graceMs),
      };
    },
  });

test('a node logs that it is open to the network without a log-in', async () => {
  const lines = async (host: string): Promise<string[]> => {
    const { node, log } = await startTestNode(undefined, {}, reachableAt(host));
    await node.close();
    return log.lines.map(({ level, event }) => `${level} ${event}`);
  };
  for (const host of ['::', '10.0.0.1']) assert.deepEqual(await lines(host), ['warn http-open-to-network'], host);
  for (const host of ['127.0.0.1', '::1']) assert.deepEqual(await lines(host), [], host);
});
