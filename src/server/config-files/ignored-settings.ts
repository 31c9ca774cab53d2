// What to use instead of the settings in a prometheus.yml that have no effect here. These are notes, and not warnings, because a
// Prometheus may read the same file.
import type { ConfigFile } from '../../documents/yaml/index.ts';

/** By key: the advice, or that for the keys below it. */
interface Advice {
  readonly [key: string]: string | Advice;
}

const always: Advice = {
  remote_read: 'Timbala queries only its own storage, so copy the history with timbala import',
  storage: {
    tsdb: {
      retention: 'use --retention',
      out_of_order_time_window: 'out-of-order samples are always accepted within the retention period',
    },
    exemplars: 'exemplars are always stored, and are kept as long as samples',
  },
  otlp: {
    translation_strategy: 'use --otlp-translation-strategy',
    promote_resource_attributes: 'use --otlp-promote-resource-attributes',
    promote_all_resource_attributes: 'list the attributes in --otlp-promote-resource-attributes',
    keep_identifying_resource_attributes: 'use --otlp-keep-identifying-resource-attributes',
  },
  tracing: 'use --trace-url',
  runtime: { gogc: 'use --memory to limit memory use', log_level: 'use --log-level' },
};

const turnOn = 'use --scrape=on to scrape these targets';
const unlessScraping: Advice = { scrape_configs: turnOn, scrape_config_files: turnOn };
const forwardAdvice = 'to send the samples that this node scrapes and records, name the entry in timbala.forward';

export function notesOnIgnored(file: ConfigFile, isScraping: boolean): string[] {
  const notesAt = (at: readonly string[], advice: Advice[string]): string[] => {
    const value = file.valueAt(at);
    if (value === undefined || value === null) return [];
    if (typeof advice === 'string') return [`${file.placeOf(at)}: ${at.join('.')} has no effect; ${advice}`];
    const below = new Map(Object.entries(advice));
    const keys = typeof value === 'object' ? Object.keys(value) : [];
    return keys.flatMap((key) => notesAt([...at, key], below.get(key) ?? 'Timbala has no such setting'));
  };
  // A node that scrapes warns of each such entry instead, because its receiver gets no samples.
  const notesRemoteWrite = !isScraping && !file.valueAt(['timbala', 'forward', '0']);
  return [
    ...(notesRemoteWrite ? notesAt(['remote_write'], forwardAdvice) : []),
    ...notesAt(['global', 'query_log_file'], 'the Activity page shows running and slow queries'),
    ...Object.entries({ ...(!isScraping && unlessScraping), ...always }).flatMap(([name, advice]) =>
      notesAt([name], advice),
    ),
  ];
}
