// The queries that run now. Nothing moves while somebody is among them, by pointer or keyboard.
import { useRef, useState } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { ApiFailure, ask, changeByForm } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { AdminNeeded } from '../../parts/admin-needed.tsx';
import { Caveat } from '../../parts/caveat.tsx';
import { isUnclear } from '../../parts/change.tsx';
import { FailureNotice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { AskedQueryText } from './asked-query.tsx';
import { CoverageNotice } from './coverage.tsx';
import { EndButton, endings } from './end-button.tsx';
import { type WaitSeconds, waitedText, waitWords } from '../../parts/waits.ts';
import { type AskedQuery, type Coverage, expressionOf, type QuerySender, secondsText } from './query-texts.ts';
import { type Cancellation, covers, endingOf, type SteadyRow, steadyRows } from './steady-rows.ts';

const refreshMs = 2_000;

interface ActiveQuery extends AskedQuery, SteadyRow {
  readonly state: 'waiting' | 'running' | 'ending';
  readonly node?: string;
  readonly startTime: string;
  readonly execQueueTime: number;
  readonly waitingFor?: keyof WaitSeconds;
  readonly waitTime: WaitSeconds;
  readonly evalTotalTime: number;
  readonly samplesRead: number;
  readonly httpRequest: QuerySender;
}

interface ActiveData extends Coverage {
  readonly mayCancel: boolean;
  readonly activeCount: number;
  readonly waitingCount: number;
  readonly queries: readonly ActiveQuery[];
}

export function ActiveQueries() {
  const place = useRef<HTMLDivElement>(null);
  const rows = useRef<readonly ActiveQuery[]>([]);
  const cancellations = useRef(new Map<string, Cancellation>()).current;
  const [endsCount, setEndsCount] = useState(0);
  const [failed, setFailed] = useState<{ readonly query: ActiveQuery; readonly failure: ApiFailure }>();
  const { value, error } = useLoaded(
    `active ${endsCount}`,
    async (signal) => {
      const { data } = await ask<ActiveData>('status/active_queries', {}, signal);
      // A query that goes on after an unconfirmed cancellation has not got it.
      for (const { id, state } of data.queries)
        if (state !== 'ending' && cancellations.get(id) === 'unconfirmed') cancellations.delete(id);
      // A failure to cancel no longer matters once the query is known to be over.
      const isOver = (query: ActiveQuery): boolean =>
        covers(data, query) && !data.queries.some(({ id }) => id === query.id);
      setFailed((last) => (last && isOver(last.query) ? undefined : last));
      const isHeld = place.current?.matches(':hover, :focus-within') ?? false;
      rows.current = steadyRows(rows.current, data.queries, isHeld);
      return { ...data, queries: rows.current };
    },
    refreshMs,
  );
  const end = async (query: ActiveQuery): Promise<void> => {
    const { id } = query;
    try {
      setFailed(undefined);
      await changeByForm('admin/queries/end', { id });
      cancellations.set(id, 'confirmed');
    } catch (thrown) {
      if (!(thrown instanceof ApiFailure)) throw thrown;
      if (isUnclear(thrown)) cancellations.set(id, 'unconfirmed');
      // A query that is not found has ended by itself.
      if (thrown.type !== 'not_found') setFailed({ query, failure: thrown });
    }
    setEndsCount((count) => count + 1);
  };
  const cancelColumn = (coverage: Coverage): Column<ActiveQuery> => ({
    title: 'Cancel',
    cell: (query) => (
      <EndButton
        state={query.isOver ? endingOf(query, cancellations.get(query.id), coverage) : query.state}
        onEnd={() => end(query)}
      />
    ),
    isNumber: true,
  });
  return (
    <section class="queries-section">
      <h2>Running now</h2>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      {value && (
        <>
          <Counts {...value} />
          {value.queries.length > 0 && (
            <div ref={place} class={`active-queries ${error ? 'outdated' : ''}`}>
              <Table
                label="Running queries"
                columns={[...columns, value.mayCancel ? cancelColumn(value) : stateColumn(value)]}
                rows={value.queries}
                rowKey={({ id }) => id}
              />
            </div>
          )}
          {value.queries.length > 0 && <AdminNeeded purpose="cancel a query" />}
          {/* Below the rows, so that they do not move them. */}
          {failed && (
            <FailureNotice
              failure={failed.failure}
              title={isUnclear(failed.failure) ? 'The cancellation is not confirmed' : 'The query was not cancelled'}
            />
          )}
          <CoverageNotice coverage={value} />
        </>
      )}
    </section>
  );
}

function Counts({ activeCount, waitingCount, queries, isComplete }: ActiveData) {
  const count = activeCount + waitingCount;
  if (count === 0)
    return <p class="quiet-text">None {isComplete ? 'at the moment' : 'on the members that respond'}.</p>;
  const listedCount = queries.filter(({ isOver }) => !isOver).length;
  const waiting = waitingCount > 0 ? `, ${waitingCount.toLocaleString('en')} queued` : '';
  const counts = `${activeCount.toLocaleString('en')} running${waiting}.`;
  // Both forms take one line, so that the rows do not move.
  return listedCount < count ? (
    <Caveat kind="cut">
      {counts} The first {listedCount} are listed.
    </Caveat>
  ) : (
    <p class="quiet-text">{counts}</p>
  );
}

/** For a user who may not cancel. */
const stateColumn = (coverage: Coverage): Column<ActiveQuery> => ({
  title: 'State',
  cell: (query) =>
    query.isOver ? endings[endingOf(query, undefined, coverage)] : query.state === 'waiting' ? 'Waiting' : 'Running',
  isNumber: true,
});

const columns: readonly Column<ActiveQuery>[] = [
  {
    title: 'Query',
    cell: (query) => (
      <AskedQueryText asked={query} sender={query.httpRequest} startTime={query.startTime} node={query.node} />
    ),
    text: ({ params }) => expressionOf(params),
  },
  {
    title: 'Samples read',
    cell: ({ samplesRead }) => shortNumber(samplesRead, '', 3),
    isNumber: true,
    isExtra: true,
  },
  {
    title: 'Time',
    cell: ({ state, evalTotalTime, execQueueTime, waitingFor, waitTime }) => (
      <>
        {state === 'waiting' ? `waits ${secondsText(execQueueTime)}` : secondsText(evalTotalTime)}
        <div class="quiet-text">{waitingFor ? `for ${waitWords[waitingFor]}` : waitedText(waitTime, secondsText)}</div>
      </>
    ),
    isNumber: true,
  },
];
