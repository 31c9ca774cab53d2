// What stands around every result: progress, errors, warnings and infos of each expression, its size, and files to take along.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { CsvSample } from '../../base/csv.ts';
import type { Loaded } from '../../base/loaded.ts';
import { shortNumber } from '../../base/numbers.ts';
import { saveFile } from '../../base/save-file.ts';
import { NotLoaded } from '../loaded-component.tsx';
import { Annotations, FailureNotice, isPartial } from '../notice.tsx';
import { type Outcome, type Run, seriesCount } from './runs.ts';

interface ResultProps<Frame> {
  readonly loaded: Loaded<Run<Frame>>;
  /** Its size, in a few words. Screen readers say it when it changes. */
  summary(run: Run<Frame>): string;
  /** What else to say of it; may change with each answer. */
  detail?(run: Run<Frame>): string;
  /** Instead of a result without series. */
  readonly empty?: ComponentChildren;
  /** For a file to take along. */
  samplesOf(run: Run<Frame>): readonly CsvSample[];
  children(run: Run<Frame>): ComponentChildren;
}

export function Result<Frame>({ loaded, summary, detail, empty, samplesOf, children }: ResultProps<Frame>) {
  const { value: run, error, isLoading } = loaded;
  const isEmpty = run?.outcomes.every(({ series, failure }) => series.length === 0 && !failure) ?? false;
  const isCut = run?.outcomes.some(({ warnings }) => warnings.some(isPartial)) ?? false;
  const [isCsvMissing, setCsvMissing] = useState(false);
  const saveCsv = (shown: Run<Frame>) =>
    import('../../base/csv.ts').then(
      ({ samplesCsv }) => saveFile('query.csv', 'text/csv', samplesCsv(samplesOf(shown))),
      () => setCsvMissing(true),
    );
  return (
    <section aria-busy={isLoading} class={`result ${error ? 'outdated' : ''} ${isCut ? 'partial' : ''}`}>
      <div class={isLoading ? 'progress' : 'progress progress-done'} />
      {error && <FailureNotice failure={error} />}
      {isCsvMissing && <NotLoaded title="The file could not be created." />}
      {run &&
        !error &&
        run.outcomes.map((outcome) => (
          <OutcomeNotices key={`${outcome.badge} ${outcome.expression}`} outcome={outcome} />
        ))}
      {!run && isLoading && <p class="result-empty">Loading …</p>}
      {run && isEmpty && !error && <div class="result-empty">{empty ?? 'No series match.'}</div>}
      {run && seriesCount(run.outcomes) > 0 && (
        <>
          <div class="result-head">
            <p>
              <span role="status">{`${isCut ? 'Partial: ' : ''}${summary(run)}`}</span>
              {detail && ` ${detail(run)}`}
              <span class="result-took">, took {tookText(run)}</span>
            </p>
            <button type="button" class="quiet" onClick={() => void saveCsv(run)}>
              CSV
            </button>
            <button type="button" class="quiet" title="The whole response" onClick={() => saveJson(run)}>
              JSON
            </button>
          </div>
          {children(run)}
        </>
      )}
    </section>
  );
}

/** The expressions are sent together, so the slowest one counts. */
function tookText({ outcomes }: Run<unknown>): string {
  const tookMs = Math.max(1, ...outcomes.map((outcome) => Math.round(outcome.tookMs)));
  return shortNumber(tookMs / 1000, 'seconds', 3);
}

/** As the node gave it, one element for each expression. */
function saveJson({ outcomes }: Run<unknown>): void {
  saveFile('query.json', 'application/json', JSON.stringify(outcomes.map(({ data }) => data ?? null)));
}

function OutcomeNotices({ outcome: { failure, badge, warnings, infos } }: { readonly outcome: Outcome }) {
  return failure ? (
    <FailureNotice failure={failure} badge={badge} />
  ) : (
    <Annotations warnings={warnings} infos={infos} />
  );
}

export const countOf = (count: number, what: string): string =>
  `${count.toLocaleString('en')} ${what}${count === 1 || what === 'series' ? '' : 's'}`;
