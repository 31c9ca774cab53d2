import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filesOf, jobsOf } from '../../../sim/scrape/written.ts';

const withJob = (...lines: string[]): string =>
  `scrape_configs:\n  - job_name: shop\n${lines.map((line) => `    ${line}\n`).join('')}`;

test('a mistake names the file, the line, the job and the remedy', () => {
  const mistakes = {
    'azure_sd_configs: []':
      /azure_sd_configs: this service discovery is not supported; .* file_sd_configs, .* http_sd_configs/,
    'kubernetes_sd_configs: [{role: pod, kubeconfig_file: a}]': /kubeconfig_file: is not supported; set api_server/,
    'kubernetes_sd_configs: [{role: node, selectors: [{role: pod}]}]': /selectors: expected at most one/,
    'scrape_intervall: 5s': /is unknown; write scrape_interval/,
    'scrape_timeout: 2m': /must not be longer than scrape_interval/,
    'scrape_protocols: [OpenMetricsText2.0.0]': /expected PrometheusProto, /,
    'static_configs: [{targets: ["http://a:1"]}]': /expected HOST:PORT/,
    'relabel_configs: [{regex: "(", target_label: a}]': /missing closing/,
    'body_size_limit: 10 apples': /expected a size such as 10MB/,
  };
  for (const [line, expected] of Object.entries(mistakes)) {
    assert.throws(() => jobsOf(withJob(line)), /CONFIG_FILE: prometheus.yml, line 3: job shop: /);
    assert.throws(() => jobsOf(withJob(line)), expected);
  }
  assert.throws(
    () => jobsOf(withJob('bearer_token_file: missing', 'basic_auth: {username: a}')),
    /only one of basic_auth/,
  );
  const twice = `${withJob()}scrape_config_files: [jobs/more.yml]`;
  assert.throws(
    () => jobsOf(twice, filesOf({ 'jobs/more.yml': withJob() })),
    /jobs\/more.yml, line 2: job shop: the job in prometheus.yml, line 2/,
  );
});

test('a job inherits from global, and a key without a value is not set', () => {
  const global =
    'global: {scrape_interval: 5s, sample_limit: 7, body_size_limit: 1MB512KiB, scrape_native_histograms: true}\n';
  const [job] = jobsOf(
    global +
      withJob(
        'scrape_interval: 1m',
        'scrape_native_histograms: false',
        'sample_limit:',
        'static_configs:',
        'basic_auth:',
      ),
  );
  assert.partialDeepStrictEqual(job, {
    scrape_interval: 60_000,
    scrape_timeout: 5000,
    sample_limit: 7,
    body_size_limit: 1_572_864,
  });
  assert.equal(job?.scrape_protocols?.[0], 'OpenMetricsText1.0.0');
  assert.deepEqual(jobsOf('scrape_configs:\nglobal:\n'), []);
});

test('the shown settings have no secret', () => {
  const [job] = jobsOf(
    withJob(
      'params: {token: [hush]}',
      'proxy_url: user:hush@proxy:1',
      'http_headers: {X-Key: {values: [hush]}}',
      'oauth2: {client_id: shop, client_secret: hush, token_url: "https://u:hush@idp/token?key=hush", endpoint_params: {a: hush}}',
      'static_configs: [{targets: [a], labels: {__param_key: hush}}]',
      'relabel_configs: [{target_label: __param_key, replacement: hush}]',
      'http_sd_configs: [{url: "http://list?key=hush", basic_auth: {username: u, password: hush}, tls_config: {cert: c, key: hush}}]',
      'consul_sd_configs: [{token: hush}, {authorization: {credentials: hush}}, {bearer_token: hush}]',
    ),
  );
  assert.doesNotMatch(job?.shownJson ?? 'hush', /hush/);
  assert.match(job?.shownJson ?? '', /"client_id":"shop"/);
});
