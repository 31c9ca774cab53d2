// What replaces each flag of Prometheus 2 and 3, the hidden ones too. The program loads this only after it has met an unknown flag.
import { TimbalaError } from '../base/index.ts';

export const prometheusFlags: readonly (readonly [names: readonly string[], advice: string])[] = [
  [['config.file'], 'use --config-file, and add --scrape=on to scrape its targets'],
  [
    ['config.auto-reload', 'config.auto-reload-interval'],
    'not needed: a node reloads its files within seconds of a change',
  ],
  [['web.listen-address'], 'use --http-bind-addr'],
  [['web.config.file'], 'use --web-config-file'],
  [['web.external-url'], 'use --web-external-url'],
  [['web.route-prefix'], 'not needed: every route is served both at / and below the path of --web-external-url'],
  [['web.cors.origin'], 'use --http-cors-origin'],
  [['web.enable-admin-api'], 'not needed: the admin API is enabled unless you set --http-admin=off'],
  [
    ['web.enable-lifecycle'],
    'not needed: /-/reload is always enabled. There is no /-/quit, so stop a node with SIGTERM',
  ],
  [
    ['web.enable-remote-write-receiver', 'web.remote-write-receiver.accepted-protobuf-messages'],
    'not needed: /api/v1/write always accepts remote write 1.0 and 2.0',
  ],
  [['web.enable-otlp-receiver'], 'not needed: OTLP is always enabled'],
  [['web.read-timeout'], 'not configurable: a request must arrive within 5 minutes'],
  [['web.max-connections'], 'not configurable: to limit requests, set rate_limit in the file of --web-config-file'],
  [
    ['web.max-notifications-subscribers'],
    'not needed: the Status page shows problems, and there is no notification stream',
  ],
  [
    ['web.console.templates', 'web.console.libraries', 'web.user-assets', 'web.local-assets'],
    'not supported: Timbala serves no console templates or user assets',
  ],
  [['web.page-title'], 'not supported: the title of the web interface is fixed'],
  [
    ['web.metadata.default-time-range'],
    'not configurable: without start and end, a list of labels or series covers all time',
  ],
  [['web.search.max-limit'], 'not configurable: a search returns at most 10,000 results'],
  [['auto-gomaxprocs'], "not needed: a node detects its container's CPU limit, which --processors overrides"],
  [
    ['auto-gomemlimit', 'auto-gomemlimit.ratio', 'auto-gomemlimit.refresh-interval'],
    "not needed: a node detects its container's memory limit at startup, which --memory overrides",
  ],
  [['storage.tsdb.path'], "use --data-directory with a new directory, and copy Prometheus's data with timbala import"],
  [['storage.tsdb.retention.time', 'storage.tsdb.retention'], 'use --retention, such as --retention=90d'],
  [['storage.tsdb.retention.size'], 'use --retention, such as --retention=500GB or --retention=90d,500GB'],
  [['storage.tsdb.no-lockfile'], 'not supported: a node always locks its data directory'],
  [['storage.tsdb.use-lockfile'], 'not needed: a node always locks its data directory'],
  [
    [
      'storage.tsdb.min-block-duration',
      'storage.tsdb.max-block-duration',
      'storage.tsdb.max-block-chunk-segment-size',
      'storage.tsdb.samples-per-chunk',
      'storage.tsdb.head-chunks-write-queue-size',
      'storage.tsdb.block-reload-interval',
      'storage.tsdb.delayed-compaction.max-percent',
    ],
    'not needed: Timbala has its own storage format, and sizes and compacts its data files automatically',
  ],
  [
    ['storage.tsdb.allow-overlapping-blocks', 'storage.tsdb.allow-overlapping-compaction'],
    'not needed: overlapping data files are always merged',
  ],
  [
    ['storage.tsdb.wal-segment-size', 'storage.tsdb.wal-compression', 'storage.tsdb.wal-compression-type'],
    'not needed: the WAL has its own format, which has no settings',
  ],
  [
    ['storage.tsdb.delay-compact-file.path'],
    'not needed: instead of a Thanos sidecar, use timbala.bucket in the configuration file',
  ],
  [
    [
      'agent',
      'storage.agent.path',
      'storage.agent.wal-segment-size',
      'storage.agent.wal-compression',
      'storage.agent.wal-compression-type',
      'storage.agent.wal-truncate-frequency',
      'storage.agent.retention.min-time',
      'storage.agent.retention.max-time',
      'storage.agent.checkpoint-from-in-memory-series',
      'storage.agent.checkpoint-batch-size',
      'storage.agent.no-lockfile',
      'storage.agent.use-lockfile',
    ],
    'not supported: Timbala has no agent mode, but a Prometheus agent can write to it',
  ],
  [['storage.remote.flush-deadline'], 'not needed: Timbala does not send remote write'],
  [
    ['storage.remote.read-sample-limit', 'storage.remote.read-concurrent-limit'],
    'not configurable: remote read has the same limits as queries',
  ],
  [['storage.remote.read-max-bytes-in-frame'], 'not configurable: a node chooses the frame size of remote read'],
  [
    ['rules.alert.for-outage-tolerance', 'rules.alert.for-grace-period'],
    'not configurable: an outage of up to an hour counts towards "for" if the samples confirm the alert',
  ],
  [['rules.alert.resend-delay'], 'not configurable: firing alerts are sent again after a minute'],
  [['rules.max-concurrent-evals'], 'not needed: independent rules of a group can always run concurrently'],
  [
    ['alertmanager.notification-queue-capacity', 'alertmanager.notification-batch-size'],
    'not configurable: a queue holds 10,000 alerts, which are sent in batches of up to 256',
  ],
  [
    ['alertmanager.drain-notification-queue-on-shutdown'],
    'not configurable: alerts that still fire are sent again after a restart or a failover',
  ],
  [['alertmanager.timeout'], 'use timeout under alerting.alertmanagers in the configuration file'],
  [['query.lookback-delta'], 'not configurable: the default is 5m, and a query can set the lookback_delta parameter'],
  [['query.timeout'], 'not configurable: the limit is 2m, and a query can lower it with the timeout parameter'],
  [['query.max-concurrency'], 'not configurable: a node runs up to 20 queries at once, and queues the others'],
  [
    ['query.max-samples'],
    'not configurable: a query can hold 50 million samples at once, and --memory limits its memory',
  ],
  [
    ['scrape.adjust-timestamps', 'scrape.timestamp-tolerance'],
    'not configurable: a node aligns scrape timestamps automatically',
  ],
  [['scrape.discovery-reload-interval'], 'not configurable: changes from service discovery take effect within seconds'],
  [['scrape.name-escaping-scheme'], 'use metric_name_escaping_scheme in the configuration file'],
  [['log.level'], 'use --log-level'],
  [['log.format'], 'not configurable: the log is always JSON, on standard output'],
  [['help-long', 'help-man', 'write-documentation'], 'use --help'],
];

/** Answers all of Prometheus's flags at once, so that one attempt is enough to convert a command line. Undefined if it has none. */
export function prometheusFlagsError(argv: readonly string[]): TimbalaError | undefined {
  const lines = argv.flatMap((argument) => {
    const [flag, name = ''] = /^--?(?:no-)?([^=]+)/.exec(argument) ?? [];
    const [, advice] = prometheusFlags.find(([names]) => names.includes(name)) ?? [];
    return advice === undefined ? [] : `${flag} is a Prometheus flag; ${advice}`;
  });
  if (lines.length === 0) return undefined;
  return new TimbalaError('OPTION_UNKNOWN', [...new Set(lines), 'See docs/operating/prometheus-flags.md'].join('.\n'));
}
