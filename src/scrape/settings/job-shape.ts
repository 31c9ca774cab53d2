// The keys of a job, and those of `global` that give it defaults. As in Prometheus, a number or a time of 0 counts as not set.
import * as z from 'zod';
import {
  anyText,
  duration,
  flag,
  list,
  mapOf,
  numberOf,
  oneOf,
  optionalText,
  section,
  wholeNumber,
} from '../../documents/yaml/index.ts';
import { relabelStep } from '../../relabel/index.ts';
import { discoveries, logInKeys } from '../../targets/index.ts';

export const intervalMsMin = 100;

/** In the usual order of preference. */
export const protocolTypes = {
  PrometheusProto: 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited',
  'OpenMetricsText1.0.0': 'application/openmetrics-text;version=1.0.0',
  'OpenMetricsText0.0.1': 'application/openmetrics-text;version=0.0.1',
  'PrometheusText1.0.0': 'text/plain;version=1.0.0',
  'PrometheusText0.0.4': 'text/plain;version=0.0.4',
};
export const protocolNames = Object.keys(protocolTypes) as [keyof typeof protocolTypes];
const protocol = oneOf(...protocolNames);

const size = anyText
  .regex(/^(?:0|(?:\d+(?:\.\d+)?(?:[KMGT]i?)?B)+)$/, 'expected a size such as 10MB')
  .transform((text) =>
    text
      .matchAll(/([\d.]+)([BKMGT])/g)
      .reduce((bytes, [, count, unit = '']) => bytes + Math.floor(Number(count) * 1024 ** 'BKMGT'.indexOf(unit)), 0),
  );
const limit = wholeNumber.default(0);

export const inheritedKeys = {
  scrape_interval: duration
    .refine((ms) => ms === 0 || ms >= intervalMsMin, `expected at least ${intervalMsMin}ms`)
    .default(0),
  scrape_timeout: duration.default(0),
  scrape_protocols: z.array(protocol, 'expected a list of protocols').min(1, 'expected at least one').optional(),
  scrape_native_histograms: flag.optional(),
  always_scrape_classic_histograms: flag.optional(),
  convert_classic_histograms_to_nhcb: flag.optional(),
  extra_scrape_metrics: flag.optional(),
  body_size_limit: size.default(0),
  sample_limit: limit,
  target_limit: limit,
  label_limit: limit,
  label_name_length_limit: limit,
  label_value_length_limit: limit,
  keep_dropped_targets: limit,
  metric_name_validation_scheme: oneOf('utf8', 'legacy').optional(),
  metric_name_escaping_scheme: oneOf('allow-utf-8', 'underscores', 'dots', 'values').optional(),
  scrape_failure_log_file: optionalText,
};

export const jobShape = section({
  job_name: z.string('each job needs a name').min(1, 'each job needs a name'),
  ...inheritedKeys,
  metrics_path: anyText.default('/metrics'),
  scheme: oneOf('http', 'https').default('http'),
  params: mapOf(anyText, list(anyText)),
  honor_labels: flag.default(false),
  honor_timestamps: flag.default(true),
  track_timestamps_staleness: flag.default(false),
  fallback_scrape_protocol: protocol.optional(),
  enable_compression: flag.default(true),
  native_histogram_bucket_limit: limit,
  native_histogram_min_bucket_factor: anyText
    .transform(numberOf)
    .pipe(z.number('expected a number such as 1.1'))
    .default(0),
  relabel_configs: list(relabelStep),
  metric_relabel_configs: list(relabelStep),
  ...discoveries,
  ...logInKeys,
});
