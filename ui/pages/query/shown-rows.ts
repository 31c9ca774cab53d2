// The rows that a table of results shows, which are also those of its downloads.
import { useMemo, useState } from 'preact/hooks';
import type { Series } from '../../base/series.ts';

export function useShownRows<Row extends { readonly series: Series }>() {
  const [rows, onShown] = useState<readonly Row[]>([]);
  const shownSeries = useMemo(() => new Set(rows.map(({ series }) => series)), [rows]);
  return { rows, onShown, isShown: (series: Series): boolean => shownSeries.has(series) };
}
