// Advice for a request to a path of Mimir, Cortex, Thanos, VictoriaMetrics, InfluxDB or a Pushgateway. Senders log the body of a 404,
// so that is where an operator who has changed only the host in a URL will look.

type AdviceByPath = readonly (readonly [path: RegExp, advice: string])[];

const ofSenders: AdviceByPath = [
  [/\/v1\/metrics$|^\/(?:opentelemetry\/api\/v1\/push|(?:api\/v1\/)?otlp)$/, 'send OTLP to /v1/metrics'],
  [/^\/metrics\/job[/@]/, 'push the text format to /api/v1/import/prometheus/metrics/job/JOB'],
  [
    /\/influx\/|^\/api\/v2\/write$/,
    'the InfluxDB line protocol is not supported, so send remote write to /api/v1/write',
  ],
  [/\/(?:push|receive|write|remote_write)$|^\/insert\/[^/]+\/prometheus$/, 'send remote write to /api/v1/write'],
  [/\/api\/v1\/import(?:\/\w+)?$/, 'use timbala import, or send the text format to /api/v1/import/prometheus'],
];

const ofOthers: AdviceByPath = [
  [/\/v1\/(?:traces|logs)$/, 'this server stores only metrics; send traces and logs elsewhere'],
  [/\/api\/v1\/export(?:\/\w+)?$/, 'use timbala export'],
  [
    /^\/(?:prometheus|api\/prom|api\/v1|select\/[^/]+\/prometheus)\/api\/v1\//,
    'remove the prefix from the URL: queries go to /api/v1/query',
  ],
  [/^\/-\/quit$/, 'stop the node with SIGTERM'],
];

/** No advice repeats a part of the path. */
export function adviceForPath(path: string): { readonly advice: string; readonly isOfSender: boolean } | undefined {
  const bare = path.replace(/\/$/, '');
  const found = [...ofSenders, ...ofOthers].find(([pattern]) => pattern.test(bare));
  return found && { advice: found[1], isOfSender: ofSenders.includes(found) };
}
