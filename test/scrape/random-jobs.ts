// Random settings of a job, with both kinds of relabeling.
import type { SeededRandom } from '../../src/base/index.ts';
import { pick } from './random-answers.ts';

/** No step changes the address of a target, or the beginning of a metric's name. */
export function randomStep(random: SeededRandom, sources: readonly string[], targets: readonly string[]): object {
  const source = { source_labels: Array.from({ length: 1 + random.below(2) }, () => pick(random, sources)) };
  const target = { ...source, target_label: pick(random, targets) };
  const regex = pick(random, ['(.*)', '(.+)', '(.)(.*)', 'x|1', '(?P<first>[^;]*);(.*)', '(?i)EU-(\\d)', '.*m1.*', '']);
  const replacement = pick(random, ['$1', '${2}_$1', '$1x', '${first}', 'fixed', '', '$$']);
  return pick<object>(random, [
    { ...target, regex, replacement },
    { ...target, regex, replacement, separator: '-' },
    { ...source, regex: '([a-z]+)', target_label: 'of_$1' },
    { ...source, action: 'drop', regex: pick(random, ['x|1', '.*m1.*', 'eu.*']) },
    { ...source, action: 'keep', regex: pick(random, ['[^x]*', '.+']) },
    { ...target, action: pick(random, ['lowercase', 'uppercase', 'dropequal']) },
    { ...target, action: 'hashmod', modulus: 1 + random.below(1000) },
    { action: 'labelmap', regex: pick(random, ['(a|b)', '__meta_(.+)']), replacement: 'mapped_$1' },
    { action: 'labeldrop', regex: pick(random, ['a|b', 'zone', 'exported_.*']) },
    { action: 'labelkeep', regex: '__.*|[i-q].*' },
  ]);
}

export function randomJob(random: SeededRandom): Record<string, unknown> {
  const sometimes = (odds: number, settings: object): object => (random.below(odds) === 0 ? settings : {});
  const steps = Array.from({ length: random.below(4) }, () =>
    randomStep(random, ['__name__', 'a', 'b', 'zone', 'id'], ['a', 'zone', 'new', 'instance']),
  );
  const rename = {
    source_labels: ['__name__'],
    regex: '(.*)m0(.*)',
    target_label: '__name__',
    replacement: '${1}renamed$2',
  };
  return {
    metric_relabel_configs: random.below(5) === 0 ? [...steps, rename] : steps,
    ...sometimes(3, { honor_labels: true }),
    ...sometimes(4, { honor_timestamps: false }),
    ...sometimes(3, { track_timestamps_staleness: true }),
    ...sometimes(2, { scrape_native_histograms: true }),
    ...sometimes(3, { always_scrape_classic_histograms: true }),
    ...sometimes(3, { convert_classic_histograms_to_nhcb: true }),
    ...sometimes(3, { extra_scrape_metrics: true }),
    ...sometimes(4, { enable_compression: false }),
    ...sometimes(4, { native_histogram_min_bucket_factor: pick(random, [1.1, 4]) }),
    ...sometimes(3, { fallback_scrape_protocol: 'PrometheusText0.0.4' }),
    ...sometimes(
      3,
      pick<object>(random, [
        { sample_limit: 10 + random.below(20) },
        { label_limit: 8 },
        { label_name_length_limit: 13 },
        { label_value_length_limit: 18 },
        { body_size_limit: '1KB' },
        { native_histogram_bucket_limit: 2, convert_classic_histograms_to_nhcb: false, scrape_native_histograms: true },
        { metric_name_validation_scheme: 'legacy' },
      ]),
    ),
  };
}
