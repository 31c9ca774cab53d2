// Where the time of a request went: what was done for it, on which node, from when to when.
import { shortNumber } from '../base/numbers.ts';
import { TablePlace } from './table.tsx';
import { type Span, spanRows } from './way-rows.ts';

/** For a cell whose background is a bar; shares of its width. */
export const barOf = (from: number, share: number): Record<string, string> => ({
  '--from': `${(from * 100).toFixed(1)}%`,
  '--to': `${((from + share) * 100).toFixed(1)}%`,
});

export function Way({ spans }: { readonly spans: readonly Span[] }) {
  return (
    <TablePlace hasExtras={spans.some(({ node }) => node)}>
      <table aria-label="Trace of the request">
        <tbody>
          {spanRows(spans).map(({ key, text, depth, node, from, share, durationMs }) => (
            <tr key={key}>
              <td style={{ paddingLeft: `${depth * 16}px` }}>{text}</td>
              <td class="extra">{node}</td>
              <td class="way-bar" style={barOf(from, share)} />
              <td class="number">{shortNumber(durationMs / 1000, 'seconds', 3)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </TablePlace>
  );
}
