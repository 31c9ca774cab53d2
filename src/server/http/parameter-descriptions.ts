// The parameters of the HTTP routes, for the OpenAPI document.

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
  allow_full_disk: parameter('boolean', 'true', "goes on even if the node's data would fill the disk of another node"),
  batch_size: parameter('integer', '100', 'results in each line of the response'),
  before: parameter('string', '1766260800', 'only earlier samples count: Unix seconds, or RFC 3339'),
  case_sensitive: parameter('boolean', 'true', 'false: matching ignores case'),
  cursor: parameter('string', '', 'where timbala export continues after an interruption'),
  end: parameter('string', '1766260800', 'end of the range, inclusive: Unix seconds, or RFC 3339'),
  exclude_alerts: parameter('boolean', 'false', 'leaves out the alerts of each rule'),
  explain: parameter('boolean', 'false', 'adds what the node did for each part of the expression'),
  extra_label: repeated('job=backup', 'NAME=VALUE: a label that each series gets'),
  file: repeated('rules.yml', 'as in Mimir: used if file[] is missing'),
  'file[]': repeated('rules.yml', 'only the rule groups of this namespace'),
  force: parameter('boolean', 'true', 'decommissions the node even if fewer than three would remain'),
  format: parameter('string', 'json', 'the format of an export, which can only be json'),
  fuzz_alg: parameter('string', 'subsequence', 'how texts are compared: subsequence or jarowinkler'),
  fuzz_threshold: parameter('integer', '0', 'minimum score of a match, in percent'),
  group_limit: parameter('integer', '10', 'maximum number of rule groups to return'),
  group_next_token: parameter('string', 'x', 'pagination token from the previous response'),
  health: parameter('string', 'down', 'only active targets with this health: up, down or unknown'),
  id: parameter('string', 'mjeqk2ab-17', 'id from the list of active queries'),
  include_metadata: parameter('boolean', 'false', 'adds type, help and unit'),
  include_score: parameter('boolean', 'false', 'adds how well each result matches, from 0 to 1'),
  label: parameter('string', 'job', 'name of the label'),
  labels: parameter('string', '{}', 'labels of a target, as JSON'),
  limit: parameter('integer', '10', 'maximum number of results to return'),
  limit_per_metric: parameter('integer', '1', 'maximum number of entries for each metric'),
  lookback_delta: parameter('string', '5m', 'how far back an instant selector looks for a sample'),
  match: parameter('string', 'up', 'a selector: that of a retention entry, or for an export the same as match[]'),
  'match[]': repeated('up', 'a series selector; a series is selected if any of them matches'),
  match_target: parameter('string', '{job="node"}', 'a selector for the labels of targets'),
  max_rows_per_line: parameter('integer', '1000', 'samples in each line of an export, at most 100,000'),
  metric: parameter('string', 'up', 'name of the metric'),
  metric_name_pattern: parameter('string', 'timbala_.*', 'a regular expression that whole names have to match'),
  name: parameter('string', 'global', 'name of the stored setting, or of the token'),
  node: parameter('string', '10.0.0.3:7946', 'name of the node'),
  store: parameter('string', '0f3c5e7a9b1d4f6082a4c6e8f0b2d4e6', 'id of a data directory in the bucket'),
  partial_response: parameter(
    'boolean',
    'true',
    'true: answer even if samples are known to be missing; false: fail even if they only may be',
  ),
  oldest: parameter('string', '2026-01-01T00:00:00Z', 'the time of the oldest sample'),
  position: parameter('integer', '0', 'which of the rules with this name, from 0'),
  mode: parameter('string', 'fill', 'fill stores what is missing; preview, admit and refill replace a history'),
  query: parameter('string', 'up', 'a PromQL expression'),
  reason: parameter(
    'string',
    'dropped by step 1 of relabel_configs',
    'the reason with which a dropped target is listed',
  ),
  role: repeated('read', 'a role of the token: read, write, rules, backup or admin'),
  rule: parameter('string', 'job:up:sum', 'name of a recording rule'),
  rule_group: repeated('node', 'as in Mimir: used if rule_group[] is missing'),
  'rule_group[]': repeated('node', 'only the rule groups with this name'),
  rule_name: repeated('DiskFull', 'as in Mimir: used if rule_name[] is missing'),
  'rule_name[]': repeated('DiskFull', 'only the rules with this name'),
  samples: parameter('integer', '1', 'the number of samples'),
  scrapePool: parameter('string', 'x', 'name of a job'),
  search: parameter(
    'string',
    'job=node',
    'words that the job, URL, labels or last error of an active target must contain; for usage and cardinality, a row',
  ),
  'search[]': repeated('http', 'what to search for; one of them has to match'),
  sha256: parameter(
    'string',
    '5e'.repeat(32),
    'the SHA-256 of the secret, which should be random and begin with timbala_',
  ),
  skip_head: parameter('boolean', 'false', 'leaves out what is only in memory'),
  skip_histograms: parameter('boolean', 'true', 'leaves out native histograms, which otherwise make an export fail'),
  sort: parameter('string', 'series', 'sort order: series, or else growth for cardinality and disk for usage'),
  unread_days: parameter(
    'integer',
    '35',
    'lists only metrics that nothing has read in so many observed days; at least 35',
  ),
  sort_by: parameter('string', 'alpha', 'order of the results: alpha or score'),
  sort_dir: parameter('string', 'asc', 'asc or dsc'),
  spanId: parameter('string', '00f067aa0ba902b7', 'one request of the trace, as the list of top queries names it'),
  seconds: parameter('integer', '30', 'duration of the profile in seconds, at most 120'),
  start: parameter('string', '1766257200', 'start of the range, inclusive: Unix seconds, or RFC 3339'),
  state: parameter('string', 'any', 'active, dropped or any'),
  stats: parameter('string', 'all', 'adds how long the query took and what it read'),
  step: parameter('string', '60', 'time between two results: seconds, or a duration such as 5m'),
  target_labels: parameter('string', '{}', 'the labels with which an active target is listed, as JSON'),
  tenant: parameter(
    'string',
    'default',
    'the tenant of a retention entry, or all if it is missing. For a token, it may be repeated',
  ),
  time: parameter('string', '1766260800', 'the time to evaluate at; now if it is missing'),
  timeout: parameter('string', '30s', 'how long the query may take'),
  timestamp: parameter(
    'integer',
    '1766260800000',
    'milliseconds since 1970 for samples without a time; by default now',
  ),
  type: parameter('string', 'alert', 'alert or record'),
};
