// One metric: what its sender says of it, a graph that suits its type, and its labels, by which the graph can be narrowed or split.
import { useState } from 'preact/hooks';
import { Link, useLocation } from 'wouter-preact';
import { labelParameter, labelsIn, useAddress, useAddressChange } from '../../base/address.ts';
import { useLoaded } from '../../base/loaded.ts';
import { metadataOf } from '../../base/metric-names.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { type Labels, nameLabel, previewLabel, selectorOf, visible } from '../../base/series.ts';
import { stepFor } from '../../base/time-window.ts';
import { formatDuration, parseDuration } from '../../base/time.ts';
import { Caveat } from '../../parts/caveat.tsx';
import { Annotations, FailureNotice } from '../../parts/notice.tsx';
import { QueryGraph } from '../../parts/results/query-graph.tsx';
import { emptyPanel, writeAddress } from '../query/address.ts';
import { ShortText } from '../../parts/series-name.tsx';
import Steps from '../../parts/steps/index.tsx';
import { MissesNotice } from '../../parts/steps/misses-notice.tsx';
import { type LabelSummary, summarizeLabels } from './label-values.ts';
import { useSparseInterval } from './sparse-interval.ts';
import { linesMax, type Suited, suitedQueries } from './suited-queries.ts';

const rangeMaxS = 315_360_000;
const rangesS = [900, 3_600, 21_600, 86_400, 604_800, 2_592_000, 31_536_000, rangeMaxS];
const rangeDefaultS = 3_600;
/** Labels are counted of this many series. */
const seriesMax = 10_000;
const valuesShownMax = 12;
const refreshMs = 15_000;

export function MetricPage({ name }: { readonly name: string }) {
  const address = useAddress();
  const change = useAddressChange();
  const rangeS = parseDuration(address.get('range') ?? '') ?? rangeDefaultS;
  const filters = labelsIn(address);
  const splitBy = address.get('split_by') ?? '';
  const { value: metadata } = useLoaded(`metadata ${name}`, () => metadataOf(name));
  // Somebody who looks at a metric before dropping it must not make it count as read.
  const previewFilters = { ...filters, [previewLabel]: '' };
  const selector = selectorOf({ [nameLabel]: name, ...previewFilters });
  const { value, error } = useLoaded(`${selector} ${rangeS}`, async (signal) => {
    const end = nodeNowMs() / 1000;
    const parameters = { 'match[]': selector, start: end - rangeS, end, limit: seriesMax };
    const { data, warnings } = await ask<Labels[]>('series', parameters, signal);
    return {
      seriesCount: data.length,
      labels: summarizeLabels(data),
      isCut: warnings.length > 0 && data.length >= seriesMax,
      warnings,
    };
  });
  const [, navigate] = useLocation();
  const open = (expressions: readonly string[]): void =>
    navigate(`/query?${writeAddress({ ...emptyPanel, expressions, rangeS })}`);
  const toggleFilter = (label: string, labelValue: string): void =>
    change({ [labelParameter(label)]: filters[label] === labelValue ? '' : labelValue });
  const valuesOf = (label: string) => value?.labels.find((each) => each.name === label)?.values ?? [];
  // Until the series are known, the name decides.
  const hasBounds = !value?.seriesCount || valuesOf('le').length > 0;
  const hasDeltas = valuesOf('__temporality__').some(([temporality]) => temporality === 'delta');
  const seriesCount = value?.seriesCount ?? 0;
  const facts = { name, metadata, hasBounds, hasDeltas, seriesCount, filters, splitBy, stepS: stepFor(rangeS) };
  const { intervalS, isPending } = useSparseInterval(selector, rangeS, facts);
  const suited = suitedQueries({ ...facts, intervalS });
  const preview = suitedQueries({ ...facts, intervalS, filters: previewFilters });
  return (
    <>
      <p>
        <Link href="/metrics-explorer">All metrics</Link>
      </p>
      <h1 class="metric-title">
        <bdi>{visible(name)}</bdi>
      </h1>
      <p class="quiet-text">
        {metadata
          ? `${[metadata.type, metadata.unit].filter(Boolean).join(', ')}: ${metadata.help}`
          : 'No type or help text has been received for this metric.'}
      </p>
      {hasDeltas && <p class="quiet-text">Its samples are deltas, which rate and increase add up.</p>}
      {error && <FailureNotice failure={error} />}
      {value && !value.isCut && <Annotations warnings={value.warnings} infos={[]} />}
      <GraphHead
        suited={suited}
        rangeS={rangeS}
        onRange={(chosenS) => change({ range: formatDuration(chosenS) })}
        labels={value?.labels ?? []}
        splitBy={splitBy}
        onSplit={(label) => change({ split_by: label })}
        onOpen={() => open(suited.expressions)}
      />
      {valuesOf(splitBy).length > linesMax && (
        <Caveat kind="cut">At each step, the graph has only the {linesMax} largest values.</Caveat>
      )}
      {value && value.seriesCount > 0 && (
        <QueryGraph
          expressions={preview.expressions}
          names={suited.expressions}
          rangeS={rangeS}
          unit={suited.unit}
          refreshMs={refreshMs}
          Steps={Steps}
          isPlain={address.get('plain') === '1'}
          onPlain={(isPlain) => change({ plain: isPlain ? '1' : '' })}
          notice={(run) => run.frame.isPlain && <MissesNotice run={run} onRun={open} />}
          empty={isPending ? 'Loading …' : 'No step of this graph has a value. A rate needs two samples.'}
        />
      )}
      {value?.seriesCount === 0 && (
        <p class="result-empty">
          There are no series in the last {formatDuration(rangeS)}.
          {rangeS < rangeMaxS && ' A longer range may show some.'}
        </p>
      )}
      {value && (
        <LabelTable
          // A filter that leaves no series must stay in sight, so that it can be removed.
          labels={
            value.seriesCount > 0
              ? value.labels
              : Object.entries(filters).map(([label, chosen]) => ({ name: label, values: [[chosen, 0]] }))
          }
          filters={filters}
          onToggle={toggleFilter}
          seriesCount={value.seriesCount}
          isCut={value.isCut}
        />
      )}
    </>
  );
}

interface GraphHeadProps {
  readonly suited: Suited;
  readonly rangeS: number;
  readonly onRange: (rangeS: number) => void;
  readonly labels: readonly LabelSummary[];
  readonly splitBy: string;
  readonly onSplit: (label: string) => void;
  readonly onOpen: () => void;
}

function GraphHead({ suited, rangeS, onRange, labels, splitBy, onSplit, onOpen }: GraphHeadProps) {
  return (
    <div class="toolbar">
      <h2>{suited.title}</h2>
      <div class="range">
        <label>
          Split by{' '}
          <select value={splitBy} onChange={({ currentTarget }) => onSplit(currentTarget.value)}>
            <option value="">nothing</option>
            {labels
              .filter(({ name, values }) => name === splitBy || (values.length > 1 && name !== 'le'))
              .map(({ name }) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
          </select>
        </label>
        <select
          aria-label="Range"
          value={String(rangeS)}
          onChange={({ currentTarget }) => onRange(Number(currentTarget.value))}
        >
          {[...new Set([...rangesS, rangeS])].map((each) => (
            <option key={each} value={String(each)}>
              {formatDuration(each)}
            </option>
          ))}
        </select>
        <button type="button" onClick={onOpen}>
          Open in Query
        </button>
      </div>
    </div>
  );
}

interface LabelTableProps {
  readonly labels: readonly LabelSummary[];
  readonly filters: Labels;
  readonly onToggle: (label: string, value: string) => void;
  readonly seriesCount: number;
  readonly isCut: boolean;
}

function LabelTable({ labels, filters, onToggle, seriesCount, isCut }: LabelTableProps) {
  if (labels.length === 0) return null;
  const count = seriesCount.toLocaleString('en');
  return (
    <section class="metric-labels">
      <h2>Labels</h2>
      {isCut && <Caveat kind="cut">Based on the first {count} series; there are more.</Caveat>}
      <p class="quiet-text">{!isCut && `Based on ${count} series. `}Choose a value to see only its series.</p>
      <dl>
        {labels.map(({ name, values }) => (
          <LabelValues key={name} name={name} values={values} chosen={filters[name]} onToggle={onToggle} />
        ))}
      </dl>
    </section>
  );
}

interface LabelValuesProps extends LabelSummary {
  readonly chosen: string | undefined;
  readonly onToggle: (label: string, value: string) => void;
}

function LabelValues({ name, values, chosen, onToggle }: LabelValuesProps) {
  const [isWhole, setIsWhole] = useState(false);
  const shown = isWhole ? values : values.slice(0, valuesShownMax);
  return (
    <>
      <dt>
        <bdi class="series-name">{visible(name)}</bdi>{' '}
        <span class="quiet-text">{values.length.toLocaleString('en')}</span>
      </dt>
      <dd>
        {shown.map(([value, count]) => (
          <button key={value} type="button" aria-pressed={value === chosen} onClick={() => onToggle(name, value)}>
            <bdi class="series-name">
              <ShortText text={value || '""'} show={visible} isInControl />
            </bdi>{' '}
            <span class="quiet-text">{count.toLocaleString('en')}</span>
          </button>
        ))}
        {shown.length < values.length && (
          <button type="button" class="quiet" onClick={() => setIsWhole(true)}>
            {(values.length - shown.length).toLocaleString('en')} more
          </button>
        )}
      </dd>
    </>
  );
}
