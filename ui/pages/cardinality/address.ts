// What the page shows, as parameters of its address: `label.job=api` narrows it down to series with this label.
import type { Labels } from '../../base/series.ts';
import { formatDuration, parseDuration } from '../../base/time.ts';

export interface CardinalityState {
  /** Labels that all series shown have. */
  readonly filters: Labels;
  /** The label whose values are listed; '': of all labels. */
  readonly label: string;
  readonly rangeS: number;
  readonly sort: 'series' | 'growth';
}

const prefix = 'label.';
const ofUsage = ['usage', 'unread_days', 'search'];
const rangeDefaultS = 3_600;

export function readAddress(search: string): CardinalityState {
  const parameters = new URLSearchParams(search);
  const filters = [...parameters].filter(([name]) => name.startsWith(prefix));
  return {
    filters: Object.fromEntries(filters.map(([name, value]) => [name.slice(prefix.length), value])),
    label: parameters.get('values_of') ?? '',
    rangeS: parseDuration(parameters.get('range') ?? '') ?? rangeDefaultS,
    sort: parameters.get('sort') === 'growth' ? 'growth' : 'series',
  };
}

/** The part of the address behind `?`. It keeps the view of the usage report that `earlier` has. */
export function writeAddress({ filters, label, rangeS, sort }: CardinalityState, earlier = ''): string {
  const parameters = new URLSearchParams([...new URLSearchParams(earlier)].filter(([name]) => ofUsage.includes(name)));
  for (const [name, value] of Object.entries(filters)) parameters.set(prefix + name, value);
  if (label !== '') parameters.set('values_of', label);
  if (rangeS !== rangeDefaultS) parameters.set('range', formatDuration(rangeS));
  if (sort !== 'series') parameters.set('sort', sort);
  return parameters.toString();
}
