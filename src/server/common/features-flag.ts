// Prometheus's flag --enable-feature, of a node and of `timbala rules test`. Timbala needs only one of its names.

const startsFeature = 'use-start-timestamps';
const ofStoredStarts = ['st-storage', 'created-timestamp-zero-ingestion'];

export const usesStartTimestamps = (text: string): boolean => namesIn(text).includes(startsFeature);

const namesIn = (text: string): string[] => text.split(',').flatMap((name) => name.trim() || []);

/** Why the names in the flag are refused. Undefined if they are not. */
export function featuresRefusal(text: string): string | undefined {
  const others = namesIn(text).filter((name) => name !== startsFeature);
  if (others.length === 0) return undefined;
  const advice = others.some((name) => ofStoredStarts.includes(name))
    ? `Start timestamps are always stored, and ${startsFeature} makes queries and rules use them`
    : 'Exemplars, native histograms and experimental PromQL functions are always enabled, and other features are settings';
  return `leave out ${others.join(' and ')}; the only feature is ${startsFeature}. ${advice}. See docs/operating/prometheus-flags.md`;
}
