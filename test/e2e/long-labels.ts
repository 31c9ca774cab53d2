// Series with long label sets, and requests for all of them to each route of a query worker.
import type { QueryEndpoint } from '../../src/api/index.ts';
import { minuteMs, SeededRandom } from '../../src/base/index.ts';
import {
  encodeHistogramMessage,
  encodeLabelFields,
  encodeReadRequest,
  type ReadAnswerType,
  wrapSnappy,
  WriteRequestBuilder,
} from '../../src/wire/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { postWrite, until, writeHeaders } from '../fixtures/server/node.ts';

/** As cAdvisor names them: 13 labels and about 500 bytes. A container has a hundred series. */
function ofContainer(index: number): Record<string, string> {
  const pod = Math.floor(index / 100);
  const name = String(pod).padStart(64, 'c');
  return {
    __name__: `container_metric_${index % 100}_total`,
    container: 'app',
    endpoint: 'https-metrics',
    id: `/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod${name.slice(32)}.slice/cri-containerd-${name}.scope`,
    image: `registry.example/shop/app:1.2.${pod % 9}`,
    instance: `192.0.2.${pod % 50}:10250`,
    job: 'kubelet',
    metrics_path: '/metrics/cadvisor',
    name,
    namespace: `team-${pod % 20}`,
    node: `node-${pod % 50}`,
    pod: `app-7d9f8c6b5-${pod}`,
    service: 'kubelet',
  };
}

const further = (count: number, valueOf: (at: number) => string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`label_${at}`, valueOf(at)]));

export interface SeriesShape {
  labelsOf(index: number): Record<string, string>;
  /** Every so many series have a native histogram. */
  readonly histogramEvery?: number;
}

export const shapes = {
  containers: { labelsOf: ofContainer },
  'containers of two servers, with histograms': {
    labelsOf: (index) => ({ ...ofContainer(index >> 1), __replica__: `server-${index % 2}` }),
    histogramEvery: 10,
  },
  'series that share no value': {
    labelsOf: (index) => ({
      __name__: 'request',
      job: 'kubelet',
      id: String(index).padStart(200, 'i'),
      ...further(8, (at) => `${at}-${index}`.padStart(60, 'v')),
    }),
  },
  'series with sixty labels': {
    labelsOf: (index) => ({ ...ofContainer(index), ...further(47, (at) => `value-${(at + index) % 7}`) }),
  },
} satisfies Record<string, SeriesShape>;

const histograms = countingHistograms(new SeededRandom(1), 1, 100);
const seriesPerWrite = 1000;

/** One sample for each of the series from `first` until before `end`. */
export async function store(url: string, shape: SeriesShape, first: number, end: number): Promise<void> {
  const builder = new WriteRequestBuilder();
  const nowMs = Date.now();
  const messages = histograms.map((histogram) => encodeHistogramMessage(histogram, nowMs));
  for (let from = first; from < end; from += seriesPerWrite) {
    for (let index = from; index < Math.min(end, from + seriesPerWrite); index++) {
      const fields = encodeLabelFields(Object.entries(shape.labelsOf(index)).sort(([a], [b]) => (a < b ? -1 : 1)));
      if (index % (shape.histogramEvery ?? Number.NaN) === 0)
        builder.addSeries(fields, [], new Float64Array(), 0, 0, messages);
      else builder.addSeries(fields, [nowMs], Float64Array.of(1));
    }
    const body = wrapSnappy(builder.take());
    await until(async () => (await postWrite(url, body)).status === 204, 'the write is taken');
  }
}

export type RouteRequest = readonly [path: string, init?: RequestInit];

/** The type demands requests for a new route. Those without any read no series. */
export function requestsFor(job: string): Record<QueryEndpoint, RouteRequest[]> {
  const all = `{job="${job}"}`;
  const match = `match[]=${all}`;
  const startMs = Date.now() - 60 * minuteMs;
  const endMs = Date.now() + 60 * minuteMs;
  const api = (...paths: string[]): RouteRequest[] => paths.map((path) => [`/api/v1/${path}`]);
  const read = (type: ReadAnswerType): RouteRequest => {
    const query = { startMs, endMs, matchers: [{ name: 'job', operator: '=', value: job } as const] };
    const body = wrapSnappy(encodeReadRequest([query], type));
    return [`/api/v1/read?for=${type}`, { method: 'POST', headers: writeHeaders, body }];
  };
  const accept = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';
  const instant = (query: string): string => `query?lookback_delta=1h&query=${query}`;
  return {
    federate: [
      [`/federate?${match}`],
      [`/federate?${match}&for=protobuf`, { headers: { accept } }],
      [`/federate?${match}&${match}`],
    ],
    series: api(`series?${match}`, `series?${match}&limit=40000`),
    series_nodes: api(`series/nodes?${match}`),
    query: api(instant(`count(${all})`), instant(all), instant(`${all}[1h]`), instant(`${all}&explain=true`)),
    query_range: api(`query_range?query=${all}&start=${startMs / 1000}&end=${endMs / 1000}&step=5m`),
    remote_read: [read('samples'), read('chunks')],
    export: api(`export?${match}&skip_histograms=true`),
    labels: api(`labels?${match}`),
    label_values: api(`label/id/values?${match}`),
    search_metric_names: api(`search/metric_names?${match}`),
    search_label_names: api(`search/label_names?${match}`),
    search_label_values: api(`search/label_values?${match}&label=id&search[]=1&sort_by=score`),
    query_exemplars: api(`query_exemplars?query=${all}`),
    cardinality: api(`cardinality?${match}`),
    delete_preview: api(`admin/tsdb/delete_series/preview?${match}`),
    retention_preview: api(`admin/retention/preview?match=${all}&before=${endMs / 1000}`),
    tsdb: api('status/tsdb'),
    tsdb_blocks: api('status/tsdb/blocks'),
    metadata: [],
    format_query: [],
    parse_query: [],
  };
}
