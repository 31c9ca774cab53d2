// The labels of a series. Values are shown as they are, each in its own direction of writing, so that none can disguise another. Of a
// long text it shows the beginning and the end, where paths and ids differ; the mark between them shows the rest.
import { useState } from 'preact/hooks';
import { endsOf, escaped, type Labels, nameLabel, visible } from '../base/series.ts';

interface SeriesNameProps {
  readonly labels: Labels;
  /** Shown where there is no label. */
  readonly fallback?: string;
  /** It stands where no button can be, such as in another one. */
  readonly isInControl?: boolean;
}

export function SeriesName({ labels, fallback = '{}', isInControl = false }: SeriesNameProps) {
  const { [nameLabel]: name, ...others } = labels;
  const entries = Object.entries(others);
  const short = (text: string, show = visible) =>
    endsOf(text) ? <ShortText text={text} show={show} isInControl={isInControl} /> : show(text);
  if (name === undefined && entries.length === 0) return <span class="series-name">{short(fallback, String)}</span>;
  return (
    <span class="series-name">
      {name !== undefined && <bdi class="series-metric">{short(name)}</bdi>}
      {entries.length > 0 && '{'}
      {entries.map(([label, value], index) => (
        <span key={label}>
          {index > 0 && ', '}
          <bdi class="series-label">{short(label)}</bdi>=<bdi class="series-value">"{short(value, escaped)}"</bdi>
        </span>
      ))}
      {entries.length > 0 && '}'}
    </span>
  );
}

interface ShortTextProps {
  readonly text: string;
  readonly show: (text: string) => string;
  readonly isInControl: boolean;
}

export function ShortText({ text, show, isInControl }: ShortTextProps) {
  const [isWhole, setWhole] = useState(false);
  const ends = endsOf(text);
  if (isWhole || !ends) return <>{show(text)}</>;
  const label = `Show all ${text.length.toLocaleString('en')} characters`;
  return (
    <span title={show(text)}>
      {show(ends[0])}
      {isInControl ? (
        <span class="series-cut">…</span>
      ) : (
        <button type="button" class="series-cut" aria-label={label} title={label} onClick={() => setWhole(true)}>
          …
        </button>
      )}
      {show(ends[1])}
    </span>
  );
}
