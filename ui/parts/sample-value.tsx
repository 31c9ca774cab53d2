// The value of a sample in a table. A native histogram shows its count and sum, and opens to its buckets.
import { shortNumber } from '../base/numbers.ts';
import { bucketTexts, histogramSummary, parseValue, type SampleValue } from '../base/series.ts';
import { Fold } from './fold.tsx';

export function ValueCell({ value }: { readonly value: SampleValue }) {
  if (typeof value === 'string') return <>{value}</>;
  return (
    <Fold class="histogram-value" summary={histogramSummary(value)}>
      {bucketTexts(value, (bound) => shortNumber(parseValue(bound), '', 6)).map((text) => (
        <div key={text}>{text}</div>
      ))}
    </Fold>
  );
}
