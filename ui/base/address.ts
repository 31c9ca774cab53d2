// The parameters of the page's URL. Only this file reads them: the `useSearch` of wouter's main module has decoded its text already, so a
// second decoding would turn the label value `/a%20b` into `/a b`, which is another series.
import { useMemo } from 'preact/hooks';
import { useLocation } from 'wouter-preact';
import { useSearch as useEncodedSearch } from 'wouter-preact/use-browser-location';
import type { Labels } from './series.ts';

export function useAddress(): URLSearchParams {
  const search = useEncodedSearch();
  return useMemo(() => new URLSearchParams(search), [search]);
}

/** The function sets parameters, removes those with an empty value, and keeps the rest. With `replace`, Back skips the earlier URL. */
export function useAddressChange(): (changes: Readonly<Record<string, string>>, how?: { replace: boolean }) => void {
  const [path, navigate] = useLocation();
  return (changes, how) => {
    const next = new URLSearchParams(location.search);
    for (const [name, value] of Object.entries(changes)) {
      if (value === '') next.delete(name);
      else next.set(name, value);
    }
    navigate(next.size > 0 ? `${path}?${next}` : path, how);
  };
}

const labelPrefix = 'label.';

/** `label.job=api` narrows a page down to the series with this label. */
export const labelParameter = (name: string): string => labelPrefix + name;

export function labelsIn(address: URLSearchParams): Labels {
  const own = [...address].filter(([name]) => name.startsWith(labelPrefix));
  return Object.fromEntries(own.map(([name, value]) => [name.slice(labelPrefix.length), value]));
}
