// Why a query takes as long as it does: what each part of it read and gave, and where the time of the request went, on all nodes.
import { Fragment } from 'preact';
import { useLoaded } from '../../base/loaded.ts';
import { ApiFailure, ask, askByForm, evenIfPartial } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { selectorOf } from '../../base/series.ts';
import { user } from '../../base/user.ts';
import { FailureNotice } from '../../parts/notice.tsx';
import { windowFor } from '../../parts/results/range-run.ts';
import { badgeOf, failureIn } from '../../parts/results/runs.ts';
import { SeriesName } from '../../parts/series-name.tsx';
import { TablePlace } from '../../parts/table.tsx';
import { type WaitSeconds, waitedText } from '../../parts/waits.ts';
import { barOf, Way } from '../../parts/way.tsx';
import type { Span } from '../../parts/way-rows.ts';
import { type Pairing, type Part, partRows, type Read, readSentence, type Unmatched } from './explained.ts';
import type { ViewProps } from './view-props.ts';

interface Explained {
  readonly expression: string;
  readonly badge: string | undefined;
  readonly failure: ApiFailure | undefined;
  readonly parts: readonly Part[];
  /** Until the series were found. */
  readonly selectTime: number;
  readonly waitTime?: WaitSeconds;
  /** A single node has none. */
  readonly reads: readonly Read[];
  readonly spans: readonly Span[];
}

interface Answer {
  readonly explain?: { readonly selectTime: number; readonly parts: readonly Part[]; readonly reads?: readonly Read[] };
}

const randomHex = (length: number): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(length)), (byte) => byte.toString(16).padStart(2, '0')).join('');

async function explain(
  expression: string,
  badge: string | undefined,
  range: { readonly start: number; readonly end: number; readonly step: number },
  signal: AbortSignal,
): Promise<Explained> {
  const none = { expression, badge, failure: undefined, parts: [], selectTime: 0, reads: [], spans: [] };
  const traceId = randomHex(16);
  try {
    // All is evaluated, and one series is sent: the result is shown by the other views.
    const parameters = { query: expression, ...range, explain: 'true', limit: 1 };
    const headers = { traceparent: `00-${traceId}-${randomHex(8)}-00` };
    const { data } = await askByForm<Answer>('query_range', { ...parameters, ...evenIfPartial }, signal, headers);
    const way = user.peek()?.series
      ? undefined
      : await ask<Pick<Explained, 'spans'>>(`status/trace/${traceId}`, {}, signal);
    return { ...none, ...data.explain, spans: way?.data.spans ?? [] };
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    return { ...none, failure: failureIn(expression, error) };
  }
}

export default function ExplainView({ state: { expressions, rangeS, endMs, stepS }, runsCount }: ViewProps) {
  const load = (signal: AbortSignal): Promise<Explained[]> => {
    const { startS, endS, stepS: step } = windowFor({ expressions, rangeS, endMs, stepS });
    const range = { start: startS, end: endS, step };
    return Promise.all(
      expressions.map((each, index) => explain(each, badgeOf(index, expressions.length), range, signal)),
    );
  };
  const { value, error, isLoading } = useLoaded(JSON.stringify([expressions, rangeS, endMs, stepS, runsCount]), load);
  return (
    <section aria-busy={isLoading} class="result">
      <div class={isLoading ? 'progress' : 'progress progress-done'} />
      {error && <FailureNotice failure={error} />}
      {value?.map((explained) => (
        <Explanation key={`${explained.badge} ${explained.expression}`} explained={explained} />
      ))}
    </section>
  );
}

function Explanation({ explained }: { readonly explained: Explained }) {
  const { badge, expression, failure, parts, selectTime, waitTime, reads, spans } = explained;
  if (failure) return <FailureNotice failure={failure} badge={badge} />;
  const rows = partRows(parts);
  const longestS = Math.max(0, ...parts.map(({ totalTime }) => totalTime));
  const waited = waitedText(waitTime, (seconds) => shortNumber(seconds, 'seconds', 3));
  return (
    <div class="explanation">
      {badge && (
        <h2>
          <span class="badge">{badge}</span> <code>{expression}</code>
        </h2>
      )}
      {waited && <p>{`The query ${waited}.`}</p>}
      <p>{`The series were found in ${shortNumber(selectTime, 'seconds', 3)}. The time of each part includes those below it.`}</p>
      {rows.length === 0 ? (
        <p class="result-empty">This expression reads no series.</p>
      ) : (
        <TablePlace hasExtras>
          <table aria-label="Parts of the expression">
            <thead>
              <tr>
                <th scope="col">Part</th>
                <th scope="col" class="number">
                  Series
                </th>
                <th scope="col" class="number extra">
                  Points
                </th>
                <th scope="col" class="number extra">
                  Samples read
                </th>
                <th
                  scope="col"
                  class="number extra"
                  title="Samples that were not read, because hourly rollups were used instead"
                >
                  From rollups
                </th>
                <th scope="col" class="number">
                  Time
                </th>
              </tr>
            </thead>
            <tbody>
              {rows.map(({ part, depth, key }) => (
                <Fragment key={key}>
                  <tr>
                    <td class="explained-part">
                      <code style={{ paddingLeft: `${depth * 16}px` }} title={part.query}>
                        {part.query}
                      </code>
                    </td>
                    <td class="number">{part.series.toLocaleString('en')}</td>
                    <td class="number extra">{part.totalTime > 0 && shortNumber(part.points)}</td>
                    <td class="number extra">{part.totalTime > 0 && shortNumber(part.samplesRead)}</td>
                    <td class="number extra">{part.totalTime > 0 && shortNumber(part.samplesFromRollups)}</td>
                    <td class="number explained-time" style={barOf(0, longestS > 0 ? part.totalTime / longestS : 0)}>
                      {part.totalTime > 0 ? shortNumber(part.totalTime, 'seconds', 3) : ''}
                    </td>
                  </tr>
                  {part.unmatched && <Unpaired {...part.unmatched} indent={`${depth * 16}px`} />}
                </Fragment>
              ))}
            </tbody>
          </table>
        </TablePlace>
      )}
      <Reads reads={reads} />
      {spans.length > 0 && (
        <>
          <h3>Trace of the request</h3>
          <Way spans={spans} />
        </>
      )}
    </div>
  );
}

function Reads({ reads }: Pick<Explained, 'reads'>) {
  if (reads.length === 0) return null;
  return (
    <>
      <h3>Reads of the cluster</h3>
      <ol>
        {reads.map((read) => (
          <li key={readSentence(read)} title={read.detail}>
            {readSentence(read)}
          </li>
        ))}
      </ol>
    </>
  );
}

interface UnpairedProps extends Pairing {
  readonly indent: string;
}

/** What a reader looks for whose result lacks series. */
function Unpaired({ left, right, indent }: UnpairedProps) {
  if (left.series + right.series === 0) return null;
  return (
    <tr>
      <td colSpan={6} class="explained-alone" style={{ paddingLeft: indent }}>
        <Alone side="left" {...left} />
        <Alone side="right" {...right} />
      </td>
    </tr>
  );
}

function Alone({ side, series, examples }: Unmatched & { readonly side: 'left' | 'right' }) {
  if (series === 0) return null;
  return (
    <>
      <p>{`${series.toLocaleString('en')} on the ${side} without a match${series > examples.length ? ', such as' : ''}:`}</p>
      <ul>
        {examples.map((labels) => (
          <li key={selectorOf(labels)}>
            <SeriesName labels={labels} />
          </li>
        ))}
      </ul>
    </>
  );
}
