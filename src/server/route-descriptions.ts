// Purpose and parameters of the HTTP routes, for the OpenAPI document. A test calls every route. It fails if a route is
// missing here, or if it reads other parameters than this table says.

interface ParameterDescription {
  readonly type: 'string' | 'integer' | 'boolean';
  readonly text: string;
  readonly example: string;
  /** The parameter may occur several times. */
  readonly isRepeated?: true;
}

const parameter = (type: ParameterDescription['type'], example: string, text: string): ParameterDescription => ({
  type,
  text,
  example,
});
const repeated = (example: string, text: string): ParameterDescription => ({
  ...parameter('string', example, text),
  isRepeated: true,
});

/** A parameter's name has the same meaning in all routes. */
export const parameterDescriptions: Readonly<Record<string, ParameterDescription>> = {
  batch_size: parameter('integer', '100', 'results in each line of the answer'),
  case_sensitive: parameter('boolean', 'true', 'false: upper and lower case are the same'),
  end: parameter('string', '1766260800', 'end of the range, inclusive: seconds since 1970, or RFC 3339'),
  exclude_alerts: parameter('boolean', 'false', 'leaves out the alerts of each rule'),
  explain: parameter('boolean', 'false', 'adds what the node did for each part of the expression'),
  extra_label: repeated('job=backup', 'NAME=VALUE: a label that each series gets'),
  force: parameter('boolean', 'true', 'decommissions the node even if fewer than three would remain'),
  fuzz_alg: parameter('string', 'subsequence', 'how texts are compared: subsequence or jarowinkler'),
  fuzz_threshold: parameter('integer', '0', 'least score of a match, in percent'),
  group_limit: parameter('integer', '10', 'most groups in the answer'),
  group_next_token: parameter('string', 'x', 'where the answer before has ended'),
  id: parameter('string', 'mjeqk2ab-17', 'the query, as the list of active queries names it'),
  include_metadata: parameter('boolean', 'false', 'adds type, help and unit'),
  include_score: parameter('boolean', 'false', 'adds how well each result matches, from 0 to 1'),
  label: parameter('string', 'job', 'name of the label'),
  labels: parameter('string', '{}', 'labels of a target, as JSON'),
  limit: parameter('integer', '10', 'most results in the answer'),
  limit_per_metric: parameter('integer', '1', 'most entries for each metric'),
  lookback_delta: parameter('string', '5m', 'how long a sample counts'),
  'match[]': repeated('up', 'a selector; series count that one of them matches'),
  metric: parameter('string', 'up', 'name of the metric'),
  metric_name_pattern: parameter('string', 'timbala_.*', 'a regular expression that whole names have to match'),
  node: parameter('string', '10.0.0.3:7946', 'name of the node'),
  partial_response: parameter('boolean', 'true', 'false: an error instead of an answer that may lack samples'),
  query: parameter('string', 'up', 'a PromQL expression'),
  scrapePool: parameter('string', 'x', 'name of the scrape pool'),
  'search[]': repeated('http', 'what to search for; one of them has to match'),
  skip_head: parameter('boolean', 'false', 'leaves out what is only in memory'),
  sort: parameter('string', 'series', 'what comes first: series or growth'),
  sort_by: parameter('string', 'alpha', 'order of the results: alpha or score'),
  sort_dir: parameter('string', 'asc', 'asc or dsc'),
  spanId: parameter('string', '00f067aa0ba902b7', 'one request of the trace, as the list of top queries names it'),
  start: parameter('string', '1766257200', 'start of the range, inclusive: seconds since 1970, or RFC 3339'),
  stats: parameter('string', 'all', 'adds how long the query took and what it read'),
  step: parameter('string', '60', 'time between two results: seconds, or a duration such as 5m'),
  time: parameter('string', '1766260800', 'the time to evaluate at; now if it is missing'),
  timeout: parameter('string', '30s', 'how long the query may take'),
  timestamp: parameter(
    'integer',
    '1766260800000',
    'milliseconds since 1970 for samples without a time; by default now',
  ),
  type: parameter('string', 'alert', 'alert or record'),
};

export interface RouteDescription {
  readonly text: string;
  /** Names of the parameters. */
  readonly parameters?: readonly string[];
  /** Media type of the request body, if the route takes one. Its parameters are then in the query string. */
  readonly bodyType?: string;
  /** Media type of the answer, if it is not JSON. Empty: the answer is 204 without a body. */
  readonly answerType?: string;
}

const route = (text: string, parameters = '', others: Omit<RouteDescription, 'text'> = {}): RouteDescription => ({
  text,
  ...(parameters !== '' && { parameters: parameters.split(' ') }),
  ...others,
});
const nothing = { answerType: '' };
const text = { answerType: 'text/plain' };
const binary = 'application/octet-stream';
const protobuf = 'application/x-protobuf';
const lines = { answerType: 'application/x-ndjson' };
const range = 'match[] start end limit partial_response';
const evaluation = 'query timeout limit lookback_delta stats explain partial_response';
const search =
  'search[] fuzz_alg fuzz_threshold case_sensitive include_score sort_by sort_dir limit batch_size match[] start end partial_response';

/** By path. Pages of the web interface are left out, and so are routes that only these pages use. */
export const routeDescriptions: Readonly<Record<string, RouteDescription>> = {
  '/-/healthy': route('Tells that the process responds', '', text),
  '/-/ready': route('Tells whether the node answers queries', '', text),
  '/-/may-stop': route('Tells whether the cluster can do without this node now', '', text),
  '/metrics': route('The metrics of the node itself', '', text),
  '/federate': route('The latest samples, for a Prometheus that scrapes them', 'match[] partial_response', text),
  '/version': route('The version of the Prometheus whose API this is'),
  '/write': route('The same as /api/v1/write', '', { bodyType: protobuf, ...nothing }),
  '/api/v1/write': route('Stores samples: remote write 1.0 and 2.0', '', { bodyType: protobuf, ...nothing }),
  '/api/v1/otlp/v1/metrics': route('Stores metrics of OpenTelemetry', '', {
    bodyType: protobuf,
    answerType: protobuf,
  }),
  '/api/v1/import/prometheus': route('Stores samples in the text format', 'extra_label timestamp', {
    bodyType: 'text/plain',
    ...nothing,
  }),
  '/api/v1/import/prometheus/metrics/*': route(
    'The same, with labels in the path as for a Pushgateway: * is job/JOB/NAME/VALUE/…',
    'extra_label timestamp',
    { bodyType: 'text/plain', ...text },
  ),
  '/api/v1/read': route('Samples for a Prometheus or Thanos: remote read', '', {
    bodyType: protobuf,
    answerType: protobuf,
  }),
  '/api/v1/query': route('Evaluates an expression at one time', `${evaluation} time`),
  '/api/v1/query_range': route('Evaluates an expression at each step of a range', `${evaluation} start end step`),
  '/api/v1/query_exemplars': route(
    'Exemplars of the series that an expression selects',
    'query start end partial_response',
  ),
  '/api/v1/format_query': route('An expression, formatted', 'query'),
  '/api/v1/parse_query': route('An expression as a tree', 'query'),
  '/api/v1/series': route('Series that match', range),
  '/api/v1/series/nodes': route('Series that match, and the nodes that store them', range),
  '/api/v1/labels': route('Names of labels', range),
  '/api/v1/label/:name/values': route('Values of a label', range),
  '/api/v1/search/metric_names': route('Searches for metrics', `${search} include_metadata`, lines),
  '/api/v1/search/label_names': route('Searches for names of labels', search, lines),
  '/api/v1/search/label_values': route('Searches for values of a label', `${search} label`, lines),
  '/api/v1/metadata': route('Types, helps and units of metrics', 'metric limit limit_per_metric'),
  '/api/v1/cardinality': route(
    'Counts series by metric, label and value',
    'match[] start end label sort limit partial_response',
  ),
  '/api/v1/rules': route('Always empty', 'match[] type exclude_alerts group_limit group_next_token'),
  '/api/v1/alerts': route('Always empty'),
  '/api/v1/alertmanagers': route('Always empty'),
  '/api/v1/targets': route('Always empty'),
  '/api/v1/targets/metadata': route('Always empty'),
  '/api/v1/targets/relabel_steps': route('Always an error: there are no scrape pools', 'scrapePool labels'),
  '/api/v1/scrape_pools': route('Always empty'),
  '/api/v1/scrape_pools/config': route('Always an error: there are no scrape pools', 'scrapePool'),
  '/api/v1/notifications': route('Always empty'),
  '/api/v1/notifications/live': route('Tells that there is no stream of notifications', '', nothing),
  '/api/v1/features': route('What clients can use'),
  '/api/v1/openapi.yaml': route('This document', '', { answerType: 'application/yaml' }),
  '/api/v1/status/active_queries': route('Running and waiting queries'),
  '/api/v1/status/buildinfo': route('Versions'),
  '/api/v1/status/cluster': route('The cluster as this node sees it'),
  '/api/v1/status/config': route('The options as YAML'),
  '/api/v1/status/flags': route('The options'),
  '/api/v1/status/node': route('This node: versions, problems, memory, limits, options'),
  '/api/v1/status/runtimeinfo': route('The process'),
  '/api/v1/status/self_metrics': route('The metrics of the node itself as JSON', 'metric_name_pattern'),
  '/api/v1/status/storage': route('The disk of this node'),
  '/api/v1/status/top_queries': route('The slowest queries of the last hour'),
  '/api/v1/status/trace/:id': route('The requests of a trace', 'spanId'),
  '/api/v1/status/tsdb': route('What takes most memory in this node', 'limit'),
  '/api/v1/status/tsdb/blocks': route('The parts of this node'),
  '/api/v1/status/user': route('The user who asks'),
  '/api/v1/status/walreplay': route('Always empty'),
  '/api/v1/admin/cluster/decommission': route('This node leaves the cluster', 'force', nothing),
  '/api/v1/admin/cluster/recommission': route('This node takes back its leave', '', nothing),
  '/api/v1/admin/cluster/remove': route('Removes a node that will never return', 'node', nothing),
  '/api/v1/admin/queries/end': route('Ends a query', 'id', nothing),
  '/api/v1/admin/tsdb/clean_tombstones': route('Removes deleted samples from the disk', '', nothing),
  '/api/v1/admin/tsdb/delete_series': route('Deletes samples', 'match[] start end', nothing),
  '/api/v1/admin/tsdb/delete_series/preview': route('What a delete would remove', 'match[] start end partial_response'),
  '/api/v1/backup': route('Serves timbala backup, compare, restore and sync (docs/formats/backup.md)', '', {
    bodyType: binary,
    answerType: binary,
  }),
  '/api/v1/admin/restore': route('Stores what timbala restore or sync has sent (docs/formats/backup.md)', '', {
    bodyType: binary,
    answerType: binary,
  }),
  '/api/v1/admin/tsdb/snapshot': route('Copies the data of this node', 'skip_head'),
};
