// Advice for a request to a path of Mimir, Cortex, Thanos, VictoriaMetrics, InfluxDB or a Pushgateway. Senders log the body of a 404,
// so that is where an operator who has changed only the host in a URL will look.

const adviceByPath: readonly (readonly [path: RegExp, advice: string])[] = [
  [/\/v1\/metrics$|^\/opentelemetry\//, 'send OTLP to /api/v1/otlp/v1/metrics'],
  [/^\/metrics\/job[/@]/, 'push the text format to /api/v1/import/prometheus/metrics/job/JOB'],
  [
    /\/influx\/|^\/api\/v2\/write$/,
    'the InfluxDB line protocol is not supported, so send remote write to /api/v1/write',
  ],
  [/\/(?:push|receive|write|remote_write)$|^\/insert\/[^/]+\/prometheus$/, 'send remote write to /api/v1/write'],
  [/\/api\/v1\/import(?:\/\w+)?$/, 'use timbala import, or send the text format to /api/v1/import/prometheus'],
  [/\/api\/v1\/export(?:\/\w+)?$/, 'use timbala export'],
  [
    /^\/(?:prometheus|api\/prom|api\/v1|select\/[^/]+\/prometheus)\/api\/v1\//,
    'remove the prefix from the URL: queries go to /api/v1/query',
  ],
  [/^\/-\/quit$/, 'stop the node with SIGTERM'],
];

/** `url`: the path with its query string. No advice repeats a part of it. */
export function adviceForPath(url: string): string | undefined {
  const path = url.replace(/\/?(?:\?.*)?$/s, '');
  return adviceByPath.find(([pattern]) => pattern.test(path))?.[1];
}
