// Series of several teams, users that may read some of them, and for each user a node that holds only those. The users' series are chosen
// by plain conditions, and not by the matchers under test.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { hashSync } from 'bcryptjs';
import { dayMs, hourMs, SeededRandom } from '../../src/base/index.ts';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { startTestNode, type TestNode, until, writeHeaders } from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { textOf } from '../tenants/support.ts';
import { randomTargets, sendUntilAccepted, sentSeries } from '../view/targets.ts';

type SeriesLabels = Readonly<Record<string, string | undefined>>;

interface Reader {
  readonly series: readonly string[];
  readonly tenant?: string;
  readonly sees: (labels: SeriesLabels) => boolean;
}

export const readers = {
  shop: { series: ['{namespace="shop"}'], sees: ({ namespace }) => namespace === 'shop' },
  joined: {
    series: ['{namespace="shop"}', '{namespace="a.b"}'],
    sees: ({ namespace }) => namespace === 'shop' || namespace === 'a.b',
  },
  overlapping: {
    series: ['{namespace="shop"}', '{job="node"}'],
    sees: ({ namespace, job }) => namespace === 'shop' || job === 'node',
  },
  // This reader's first selector is that of `overlapping`, so both merge the same cached list.
  other: {
    series: ['{namespace=~"ax.+"}', '{job="node"}'],
    sees: ({ namespace, job }) => namespace === 'axb' || job === 'node',
  },
  'one-server': {
    series: ['{prometheus_replica="b"}', 'target_info'],
    sees: (labels) => labels['prometheus_replica'] === 'b' || labels['__name__'] === 'target_info',
  },
  'of-tenant': {
    series: ['{namespace="axb"}', '{job="api", namespace="shop"}'],
    tenant: 'east',
    sees: ({ namespace, job }) => namespace === 'axb' || (job === 'api' && namespace === 'shop'),
  },
} satisfies Readonly<Record<string, Reader>>;
export type ReaderName = keyof typeof readers;
export const readerNames = Object.keys(readers) as ReaderName[];

const tokenOf = (name: string, permissions: object): object => ({
  name,
  sha256: createHash('sha256').update(name).digest('hex'),
  ...permissions,
});
export const unrestrictedTokens = [
  tokenOf('root', { roles: ['admin'] }),
  tokenOf('east', { roles: ['admin'], tenants: ['east'] }),
];

/** The secret of a token is its name. `shop` is a user with this password. */
export const webConfig = {
  basic_auth_users: { shop: hashSync('shop', 4) },
  timbala: {
    roles: { shop: ['read'] },
    series: { shop: readers.shop.series },
    tokens: [
      ...unrestrictedTokens,
      ...Object.entries<Reader>(readers).map(([name, { series, tenant }]) =>
        tokenOf(name, { roles: ['read'], series, tenants: tenant && [tenant] }),
      ),
    ],
  },
};

export const headersOf = (name: string) => ({
  authorization: name === 'shop' ? `Basic ${btoa('shop:shop')}` : `Bearer ${name}`,
});
export const replicaOption = { 'replica-labels': 'prometheus_replica' };

const middleMs = Math.floor(Date.now() / dayMs) * dayMs - 3 * dayMs + hourMs;
const targets = randomTargets(new SeededRandom(1), 'm', middleMs);
const teamOf = (index: number) => ({
  namespace: ['shop', 'a.b', 'axb', ''][index % 4] ?? '',
  job: index % 3 === 0 ? 'node' : 'api',
});
const labelsOf = ({ labels }: SymbolizedSeries): SeriesLabels =>
  Object.fromEntries(labels.flatMap((name, at) => (at % 2 === 0 ? [[name, labels[at + 1]]] : [])));

/** Floats, histograms and pairs, with exemplars. Values are whole numbers, so their sums are exact in any order. */
function seriesAt(offset: number, recentMs: number): SymbolizedSeries[] {
  const scraped = targets.flatMap(({ labels, replicaLabel, sent }, index) =>
    sent.map(({ server, scrapes }) =>
      sentSeries(
        { ...labels, ...teamOf(index), [replicaLabel]: server },
        scrapes.map((each) => ({ ...each, value: each.value + offset })),
      ),
    ),
  );
  const constant = (labels: Record<string, string>, type: number): SymbolizedSeries => ({
    ...sentSeries(
      labels,
      [middleMs, recentMs].map((timeMs) => ({ timeMs, kind: 'float', value: 1 + offset, startMs: 0 })),
    ),
    metadata: { type, help: `Of ${labels['__name__']}.`, unit: '' },
  });
  const ofEachTeam = Array.from({ length: 12 }, (_, index) => {
    const team = teamOf(index);
    const instance = `host-${index}`;
    return [
      constant({ __name__: 'm_recent', instance, ...team }, 2),
      constant({ __name__: `m_only_${index}_total`, [`label_${index}`]: 'x', ...team }, 1),
      // Those who may see a series need not be permitted to see the info of its target.
      constant(
        {
          __name__: 'target_info',
          instance,
          job: team.job,
          namespace: teamOf(index >> 1).namespace,
          owner: `${index}`,
        },
        2,
      ),
    ];
  });
  return [...scraped, ...ofEachTeam.flat()];
}

export async function post(url: string, user: string, series: readonly SymbolizedSeries[]): Promise<void> {
  const headers = {
    ...writeHeaders,
    ...headersOf(user),
    'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
  };
  await sendUntilAccepted(() =>
    fetch(`${url}/api/v1/write`, { method: 'POST', headers, body: wrapSnappy(encodeSymbolizedRequest(series)) }),
  );
}

export type Question = readonly [path: string, init?: RequestInit];

const range = { start: (middleMs - dayMs) / 1000, end: (middleMs + dayMs) / 1000 };
const steps = { start: (middleMs - hourMs) / 1000, end: (middleMs + hourMs) / 1000, step: 600 };
const all = { 'match[]': '{__name__=~"m_.*|target_info"}', ...range };
const metrics = [...new Set(targets.map(({ labels }) => labels.__name__))];
export const api = (path: string, form: Parameters<typeof textOf>[0]): Question => [`/api/v1/${path}?${textOf(form)}`];

export const aggregations = metrics
  .flatMap((metric) => [`sum by (namespace) (${metric})`, `count by (job) (${metric})`])
  .map((query) => api('query_range', { query, ...steps }));

export const questions: readonly Question[] = [
  ...aggregations,
  ...metrics.map((metric) => api('query', { query: `${metric}[2d]`, time: range.end })),
  ...[
    'info(m_recent)',
    'info(m_recent, {owner=~".+"})',
    'm_recent * on (instance) group_left (owner) target_info',
    'count({namespace=~"axb|a.b"}) or vector(0)',
    'absent(m_recent{namespace="axb"})',
    'count(m_recent{namespace!="shop"})',
    'm_float_prometheus_replica{prometheus_replica=~"a|b"}',
    'count({__value_kind__=~".+"}) or count({__tenant__="east"})',
  ].map((query) => api('query', { query, time: middleMs / 1000 })),
  api('query_range', { query: 'max_over_time(m_float_none[6h])', ...range, step: '6h' }),
  [
    api('query_range', { query: 'start_timestamp(m_float_none)', ...steps })[0],
    { headers: { 'x-prometheus-use-start-timestamps': 'true' } },
  ],
  api('query_exemplars', { query: all['match[]'], ...range }),
  ...['series', 'labels', 'cardinality', 'label/namespace/values'].map((path) => api(path, all)),
  ...['labels', 'label/__name__/values', 'label/instance/values', 'search/label_names', 'cardinality'].map((path) =>
    api(path, range),
  ),
  api('labels', { ...all, limit: 3 }),
  // Among floats and histograms, it depends on the data files which series a limit keeps.
  api('series', { ...all, 'match[]': '{__name__=~"m_recent|target_info"}', limit: 3 }),
  api('search/metric_names', { 'search[]': 'm_', include_metadata: 'true', ...range }),
  api('search/label_values', { label: 'namespace', ...range }),
  ...[{}, { limit: 2 }, { metric: 'm_only_1_total' }, { metric: 'm_only_1' }].map((form) => api('metadata', form)),
  api('export', { ...all, skip_histograms: 'true' }),
  api('format_query', { query: 'm_recent' }),
  api('parse_query', { query: 'm_recent' }),
  [`/federate?${textOf({ 'match[]': all['match[]'] })}`],
  ...(['samples', 'chunks'] as const).map((kind): Question => {
    const matchers = [{ name: '__name__', operator: '=~', value: 'm_.*' }] as const;
    const body = wrapSnappy(
      encodeReadRequest([{ startMs: 1000 * range.start, endMs: 1000 * range.end, matchers }], kind),
    );
    return ['/api/v1/read', { method: 'POST', headers: writeHeaders, body }];
  }),
];

/** This answer names nodes, so only a single node gives the answer of another. */
export const placedSeries = api('series/nodes', all);

/** On a busy machine, members miss each other's deadlines, and rightly refuse to answer. */
export async function answerOf(url: string, user: string, [path, init]: Question): Promise<string> {
  let text = '';
  await until(async () => {
    const headers = { ...(init?.headers as object), ...headersOf(user) };
    const response = await fetch(`${url}${path}${path.includes('?') ? '&' : '?'}partial_response=false`, {
      ...init,
      headers,
    });
    text = `${response.status} ${Buffer.from(await response.arrayBuffer()).toString('latin1')}`;
    return response.status !== 503;
  }, path);
  return text;
}

/** An oracle also has the metadata of its own metrics, whose series no reader may see. */
async function expectedOf(url: string, question: Question): Promise<string> {
  const [path] = question;
  if (!path.startsWith('/api/v1/metadata?')) return answerOf(url, '', question);
  const [limitText = '', limit = Infinity] = /limit=(\d+)/.exec(path) ?? [];
  const { data } = (await (await fetch(url + path.replace(limitText, ''))).json()) as { data: object };
  const entries = Object.entries(data).filter(([metric]) => !/^(?:process|timbala)_/.test(metric));
  return `200 ${JSON.stringify({ status: 'success', data: Object.fromEntries(entries.slice(0, Number(limit))) })}`;
}

export class Oracles {
  readonly #nodes = new Map<ReaderName, TestNode>();

  async start(): Promise<void> {
    for (const name of readerNames) this.#nodes.set(name, await startTestNode(undefined, replicaOption));
    await Promise.all(Array.from(this.#nodes.values(), ({ node }) => node.ready));
  }

  /** Gives all series to `url`, and to each oracle those of its reader. Federation shows the last samples for five minutes. */
  async fill(url: string): Promise<void> {
    const recentMs = Date.now();
    await this.write(url, seriesAt(0, recentMs));
    await this.write(url, seriesAt(1000, recentMs), 'east');
  }

  async write(url: string, series: readonly SymbolizedSeries[], tenant?: string): Promise<void> {
    await post(url, tenant ?? 'root', series);
    for (const [name, { url: ofOracle }] of this.#nodes) {
      const reader: Reader = readers[name];
      const seen = series.filter((each) => reader.sees(labelsOf(each)));
      if (reader.tenant === tenant && seen.length > 0) await post(ofOracle, '', seen);
    }
  }

  /** The readers take turns, so that each meets what the others have left in the caches. */
  async assertAlike(urls: readonly string[], asked: readonly Question[], names = readerNames): Promise<void> {
    for (const [index, question] of asked.entries()) {
      const url = urls[index % urls.length] ?? '';
      await answerOf(url, 'root', question);
      for (const name of names) {
        const expected = await expectedOf(this.#nodes.get(name)?.url ?? '', question);
        assert.match(expected, /^200 /, question[0]);
        assert.equal(await answerOf(url, name, question), expected, `${name}: ${question[0]}`);
      }
    }
  }

  /** Whether any answer differs. */
  differ(urls: readonly string[], asked: readonly Question[]): Promise<boolean> {
    return this.assertAlike(urls, asked).then(
      () => false,
      (error: unknown) => error instanceof assert.AssertionError || Promise.reject(error),
    );
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#nodes.values(), ({ node }) => node.close()));
  }
}
