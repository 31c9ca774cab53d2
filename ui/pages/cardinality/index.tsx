// Which metrics and labels cost series and disk, and what has grown since the day before. A click narrows down, as far as to what one
// might want to delete.
import { useState } from 'preact/hooks';
import { labelParameter, labelsIn, useAddress, useAddressChange } from '../../base/address.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { counted } from '../../base/numbers.ts';
import { nameLabel, quoted, selectorOf, visible } from '../../base/series.ts';
import { formatDuration, parseDuration } from '../../base/time.ts';
import { isAdmin, isUnrestricted } from '../../base/user.ts';
import { AdminNeeded } from '../../parts/admin-needed.tsx';
import { Caveat } from '../../parts/caveat.tsx';
import { firstClick } from '../../parts/clicks.ts';
import { SearchField } from '../../parts/filters.tsx';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';
import { ActiveSeries } from './active-series.tsx';
import { allTimeS, type Cardinality, changeText, rounded, rowsMax, withinText } from './cardinality.ts';
import { DeleteDialog } from './delete-dialog.tsx';
import { narrowedSelector, pastedSelector } from './search.ts';
import { LabelTable, MetricTable, PairTable } from './tables.tsx';
import { Usage } from './usage.tsx';

const rangesS = [900, 3_600, 21_600, 86_400, 604_800, 2_592_000, 31_536_000, allTimeS];
const rangeDefaultS = 3_600;

export default function CardinalityPage() {
  const address = useAddress();
  const change = useAddressChange();
  const filters = labelsIn(address);
  /** The label whose values are listed; '': those of all labels. */
  const label = address.get('values_of') ?? '';
  const search = address.get('find') ?? '';
  const rangeS = parseDuration(address.get('range') ?? '') ?? rangeDefaultS;
  const sort = address.get('sort') === 'growth' ? 'growth' : 'series';
  const [isDeleting, setIsDeleting] = useState(false);
  /** Counts what was deleted here: all is counted anew then. */
  const [deletesCount, setDeletesCount] = useState(0);
  const isNarrowed = Object.keys(filters).length > 0;
  const pasted = pastedSelector(search);
  const selector = pasted ? narrowedSelector(filters, pasted) : isNarrowed ? selectorOf(filters) : undefined;
  /** A pasted selector stays when the lists change. Words were meant for the list that is left. */
  const [words, keptSearch] = pasted ? ['', search] : [search, ''];
  const key = JSON.stringify([selector, label, words, rangeS, sort, deletesCount]);
  const { value, error, isLoading } = useLoaded(key, async (signal) => {
    const end = nodeNowMs() / 1000;
    const parameters = {
      start: end - rangeS,
      end,
      sort,
      label,
      search: words,
      limit: rowsMax + 1,
      'match[]': selector ?? [],
    };
    const { data, warnings, infos } = await ask<Cardinality>('cardinality', parameters, signal);
    return { data: rounded(data), warnings, infos, words };
  });
  const narrow = (name: string, labelValue: string): void =>
    change({ [labelParameter(name)]: labelValue, values_of: '', find: keptSearch });
  const searchAllTime = rangeS < allTimeS && (
    <button type="button" class="link" onClick={() => change({ range: formatDuration(allTimeS) })}>
      Search all time
    </button>
  );
  return (
    <>
      <h1>Cardinality</h1>
      {!isNarrowed && isUnrestricted() && <ActiveSeries />}
      {!isNarrowed && isUnrestricted() && <Usage />}
      <div class="cardinality-head">
        <h2>Stored series</h2>
        <div class="range">
          <SearchField
            label="Find a metric, label or value"
            placeholder="Words or a selector"
            filters={{ search, setSearch: (find) => change({ find }, { replace: true }) }}
          />
          <div class="joined" role="group" aria-label="Order">
            <button type="button" aria-pressed={sort === 'series'} onClick={() => change({ sort: '' })}>
              Largest
            </button>
            <button type="button" aria-pressed={sort === 'growth'} onClick={() => change({ sort: 'growth' })}>
              Grown most
            </button>
          </div>
          <select
            aria-label="Range"
            value={String(rangeS)}
            onChange={({ currentTarget }) => change({ range: formatDuration(Number(currentTarget.value)) })}
          >
            {[...new Set([...rangesS, rangeS])].map((each) => (
              <option key={each} value={String(each)}>
                {each === allTimeS ? 'all time' : `last ${formatDuration(each)}`}
              </option>
            ))}
          </select>
          {isAdmin() && (
            <button
              type="button"
              disabled={selector === undefined}
              title={selector === undefined ? 'Choose a metric or a value first' : undefined}
              onClick={() => setIsDeleting(true)}
            >
              Delete …
            </button>
          )}
        </div>
      </div>
      <ul class="cardinality-filters" aria-label="Narrowed down to">
        {Object.entries(filters).map(([name, labelValue]) => (
          <li key={name}>
            <button type="button" onClick={firstClick(() => change({ [labelParameter(name)]: '' }))}>
              <bdi class="series-name">
                {name === nameLabel ? visible(labelValue) : `${visible(name)}=${quoted(labelValue)}`}
              </bdi>
              <span aria-hidden="true"> ✕</span>
              <span class="hidden-text"> remove</span>
            </button>
          </li>
        ))}
      </ul>
      {selector !== undefined && <AdminNeeded purpose="delete these series" />}
      <div class={isLoading ? 'progress' : 'progress progress-done'} aria-hidden="true" />
      {error && <FailureNotice failure={error} />}
      {value && <Annotations warnings={value.warnings} infos={value.infos} />}
      {!value && !error && <p class="result-empty">Counting series …</p>}
      {value && (
        <div aria-busy={isLoading} class={isLoading ? 'outdated' : ''}>
          <Summary cardinality={value.data} />
          {value.data.seriesCount === 0 ? (
            <p class="result-empty">
              There are no series {withinText(rangeS)}
              {selector === undefined ? '' : ' with these labels'}. {searchAllTime}
            </p>
          ) : value.words !== '' && isEmpty(value.data) ? (
            <p class="result-empty">
              No metric, label or value {withinText(rangeS)} contains <bdi>{quoted(value.words)}</bdi>.
              {value.data.sampledShare < 1 &&
                ' A rare value may be missing from the counted series: search for label="value".'}{' '}
              {searchAllTime}
            </p>
          ) : (
            <div class="cardinality-tables">
              {!(nameLabel in filters) && (
                <MetricTable cardinality={value.data} onChoose={(metric) => narrow(nameLabel, metric)} />
              )}
              <LabelTable cardinality={value.data} onChoose={(name) => change({ values_of: name, find: keptSearch })} />
              <PairTable
                cardinality={value.data}
                label={label}
                onChoose={narrow}
                onAll={() => change({ values_of: '' })}
              />
            </div>
          )}
        </div>
      )}
      {isDeleting && selector !== undefined && (
        <DeleteDialog
          // Back may change the page below the dialog. What was confirmed for one selector does not hold for the next.
          key={`${selector} ${rangeS}`}
          selector={selector}
          rangeS={rangeS}
          onDeleted={() => setDeletesCount((count) => count + 1)}
          onClose={() => setIsDeleting(false)}
        />
      )}
    </>
  );
}

const isEmpty = ({ metrics, labelsBySeries, pairs }: Cardinality): boolean =>
  metrics.length + labelsBySeries.length + pairs.length === 0;

function Summary({ cardinality }: { readonly cardinality: Cardinality }) {
  const { seriesCount, seriesCountBefore, metricsCount, metricsCountBefore, sampledShare } = cardinality;
  const about = sampledShare < 1 ? 'about ' : '';
  const change = changeText(seriesCount, seriesCountBefore);
  const metricsChange = changeText(metricsCount, metricsCountBefore);
  return (
    <>
      <p class="cardinality-summary" role="status">
        <strong>
          {about}
          {seriesCount.toLocaleString('en')} series
        </strong>{' '}
        of {counted(metricsCount, 'metric')}.{' '}
        <span class="quiet-text">
          {seriesCountBefore === 0
            ? 'There were none in the same range of the day before.'
            : `Change since the day before: ${change || 'no more'} series, ${metricsChange || 'no more'} metrics.`}
        </span>
      </p>
      {sampledShare < 1 && (
        <Caveat kind="estimated">
          One series in {(1 / sampledShare).toLocaleString('en')} was counted, so all numbers are estimates, especially
          small ones.
        </Caveat>
      )}
    </>
  );
}
