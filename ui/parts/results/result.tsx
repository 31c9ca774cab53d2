// What stands around every result: progress, errors, warnings and infos of each expression, its size, and files to take along.
import { type ComponentChildren, Fragment } from 'preact';
import { useState } from 'preact/hooks';
import type { CsvSample } from '../../base/csv.ts';
import type { Loaded } from '../../base/loaded.ts';
import { shortNumber } from '../../base/numbers.ts';
import { saveFile } from '../../base/save-file.ts';
import type { Series } from '../../base/series.ts';
import { Caveat } from '../caveat.tsx';
import { NotLoaded } from '../loaded-component.tsx';
import { Annotations, FailureNotice, isPartial, Notice } from '../notice.tsx';
import { type Outcome, type Run, seriesCount } from './runs.ts';

interface ResultProps<Frame> {
  readonly loaded: Loaded<Run<Frame>>;
  /** The result's size, in a few words. Screen readers say it when it changes. */
  summary(run: Run<Frame>): string;
  /** What else to say of it; may change with each answer. */
  detail?(run: Run<Frame>): string;
  /** What the view itself has left out, in whole sentences. The page and the downloads say it. */
  cut?(run: Run<Frame>): string | undefined;
  /** Instead of a result without series. */
  readonly empty?: ComponentChildren;
  /** For an expression without series, beside others that have some or have failed. */
  readonly whyEmpty?: ((outcome: Outcome) => ComponentChildren) | undefined;
  /** Stands above the result, also above an empty one. */
  notice?(run: Run<Frame>): ComponentChildren;
  /** False for a series that the user has hidden, or has filtered out. */
  readonly isShown?: ((series: Series, outcome: Outcome) => boolean) | undefined;
  /** For a file to take along. The run has only the series that are shown. */
  samplesOf(run: Run<Frame>): readonly CsvSample[];
  children(run: Run<Frame>): ComponentChildren;
}

const hasNothing = ({ series, failure }: Outcome): boolean => series.length === 0 && !failure;

export function Result<Frame>(props: ResultProps<Frame>) {
  const { loaded, summary, detail, empty, whyEmpty, samplesOf, children } = props;
  const { value: run, error, isLoading } = loaded;
  const isEmpty = run?.outcomes.every(hasNothing) ?? false;
  const cut = run && props.cut?.(run);
  const isCut = Boolean(cut || run?.outcomes.some(({ warnings }) => warnings.some(isPartial)));
  const [isCsvMissing, setCsvMissing] = useState(false);
  return (
    <section aria-busy={isLoading} class={`result ${error ? 'outdated' : ''} ${isCut ? 'partial' : ''}`}>
      <div class={isLoading ? 'progress' : 'progress progress-done'} />
      {error && <FailureNotice failure={error} />}
      {isCsvMissing && <NotLoaded title="The file could not be created." />}
      {!error &&
        run?.outcomes.map((outcome) => (
          <Fragment key={`${outcome.badge} ${outcome.expression}`}>
            <OutcomeNotices outcome={outcome} />
            {whyEmpty && !isEmpty && hasNothing(outcome) && (
              <Notice kind="info" title={`Expression ${outcome.badge}: No series match`}>
                {whyEmpty(outcome)}
              </Notice>
            )}
          </Fragment>
        ))}
      {run && !error && props.notice?.(run)}
      {cut && <Caveat kind="cut">{cut}</Caveat>}
      {!run && isLoading && <p class="result-empty">Loading …</p>}
      {run && isEmpty && !error && <div class="result-empty">{empty ?? 'No series match.'}</div>}
      {run && seriesCount(run.outcomes) > 0 && (
        <>
          <div class="result-head">
            <p>
              <span role="status">{`${error ? 'Earlier result: ' : ''}${isCut && !cut ? 'Partial: ' : ''}${summary(run)}`}</span>
              {detail && ` ${detail(run)}`}
              <span class="result-took">, took {tookText(run)}</span>
            </p>
            {/* A file would not show that it is the result of an earlier query. */}
            {!error && (
              <Downloads
                run={run}
                cut={cut}
                isCut={isCut}
                isShown={props.isShown}
                samplesOf={(outcomes) => samplesOf({ ...run, outcomes })}
                onMissing={() => setCsvMissing(true)}
              />
            )}
          </div>
          {children(run)}
        </>
      )}
    </section>
  );
}

interface DownloadsProps extends Pick<ResultProps<unknown>, 'isShown'> {
  readonly run: Run<unknown>;
  readonly cut: string | undefined;
  readonly isCut: boolean;
  readonly samplesOf: (shown: readonly Outcome[]) => readonly CsvSample[];
  /** The code that writes CSV could not be loaded. */
  readonly onMissing: () => void;
}

/** Both files have the series that are shown. CSV has no place for a remark, so the name of a file says what it holds. */
function Downloads({ run: { outcomes }, cut, isCut, isShown = () => true, samplesOf, onMissing }: DownloadsProps) {
  const shown = outcomes.map((each) => ({ ...each, series: each.series.filter((series) => isShown(series, each)) }));
  const shownCount = seriesCount(shown);
  const isFiltered = shownCount < seriesCount(outcomes);
  const name = [
    'query',
    ...(outcomes.some(({ askedAs }) => askedAs) ? ['last-of-each-step'] : []),
    ...(isCut || isFiltered || outcomes.some(({ failure }) => failure) ? ['partial'] : []),
  ].join('-');
  const saveCsv = async (): Promise<void> => {
    const csv = await import('../../base/csv.ts').catch(onMissing);
    if (csv) saveFile(`${name}.csv`, 'text/csv', csv.samplesCsv(samplesOf(shown)));
  };
  /** One element for each expression: the node's `data`, with the warnings about it. */
  const saveJson = (): void => {
    const elements = shown.map(({ data, series, askedAs, warnings: ofNode }) => {
      const isScalar = data?.resultType === 'scalar' || data?.resultType === 'string';
      if (!data || (isScalar && series.length === 0)) return null;
      const warnings = [...ofNode, ...(cut ? [cut] : []), ...(isFiltered ? ['Only the series that were shown.'] : [])];
      return {
        ...data,
        ...(!isScalar && { result: series }),
        query: askedAs,
        ...(warnings.length > 0 && { warnings }),
      };
    });
    saveFile(`${name}.json`, 'application/json', JSON.stringify(elements));
  };
  return (
    <>
      {isFiltered && <span>Save the {countOf(shownCount, 'series')} shown as</span>}
      <button type="button" class="quiet" onClick={() => void saveCsv()}>
        CSV
      </button>
      <button type="button" class="quiet" onClick={saveJson}>
        JSON
      </button>
    </>
  );
}

/** The expressions are sent together, so the slowest one counts. */
function tookText({ outcomes }: Run<unknown>): string {
  const tookMs = Math.max(1, ...outcomes.map((outcome) => Math.round(outcome.tookMs)));
  return shortNumber(tookMs / 1000, 'seconds', 3);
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
