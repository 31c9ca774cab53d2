// The node that serves this page: what is wrong with it and how to mend that, versions, memory by use, options and limits.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { zone } from '../../base/settings.ts';
import { roughSpan } from '../../base/spans.ts';
import { formatTime } from '../../base/time.ts';
import { FailureNotice, Notice } from '../../parts/notice.tsx';
import { Table } from '../../parts/table.tsx';
import { TextToCopy } from '../../parts/text-to-copy.tsx';
import type { NodeStatusPage, OptionStatus } from '../../../src/api/status-pages.ts';

const refreshMs = 5_000;
const bytes = (count: number): string => shortNumber(count, 'bytes', 3);

export default function StatusPage() {
  const { value, error } = useLoaded(
    'status',
    async (signal) => (await ask<NodeStatusPage>('status/node', {}, signal)).data,
    refreshMs,
  );
  return (
    <>
      <h1 class="status-title">Status</h1>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      {value && (
        <>
          <Problems status={value} />
          <Facts status={value} />
          <Memory status={value} />
          <Options options={value.options} />
          <Limits status={value} />
        </>
      )}
    </>
  );
}

function Section({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <section class="status-section">
      <h2>{title}</h2>
      {children}
    </section>
  );
}

function Problems({ status: { problems } }: { readonly status: NodeStatusPage }) {
  if (problems.length === 0) {
    return (
      <p class="status-well" role="status">
        <span aria-hidden="true">✓</span>
        Nothing is wrong with this node.
      </p>
    );
  }
  return (
    <div class="status-problems">
      {problems.map(({ level, what, remedy, line }) => (
        <Notice key={what} kind={level} title={what}>
          {remedy}
          {line !== undefined && <TextToCopy text={line} />}
        </Notice>
      ))}
    </div>
  );
}

function Facts({ status }: { readonly status: NodeStatusPage }) {
  const { version, runtimeVersion, prometheusVersion, hostName, processorsCount, startedMs, nowMs } = status;
  const facts: readonly (readonly [title: string, text: string, detail?: string])[] = [
    ['Timbala', version],
    ['Node.js', runtimeVersion.replace(/^v/, '')],
    ['Answers like Prometheus', prometheusVersion],
    ['Host', hostName, `${processorsCount} ${processorsCount === 1 ? 'processor' : 'processors'}`],
    ['Up for', roughSpan(nowMs - startedMs), `since ${formatTime(startedMs, zone.value)}`],
  ];
  return (
    <dl class="status-facts">
      {facts.map(([title, text, detail]) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>
            {text}
            {detail && <span class="quiet-text">{detail}</span>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** What the process takes, as one line as long as what it may take. */
function Memory({ status: { memory } }: { readonly status: NodeStatusPage }) {
  const { limitBytes, residentBytes, headBytes, writesBytes } = memory;
  // A head's memory counts as soon as it is reserved, the process's when it is used.
  const restBytes = Math.max(0, residentBytes - headBytes - writesBytes);
  const uses = [
    ['head', 'Recent samples', headBytes],
    ['writes', 'Writes under way', writesBytes],
    ['rest', 'Program, queries and caches', restBytes],
    ['free', 'Not used', Math.max(0, limitBytes - residentBytes)],
  ] as const;
  const total = uses.reduce((sum, [, , each]) => sum + each, 0);
  return (
    <Section title="Memory">
      <p>
        {bytes(residentBytes)} of {bytes(limitBytes)} that this node may use
      </p>
      <div class="status-bar" aria-hidden="true">
        {uses.map(([use, , each]) => (
          <span key={use} class={`status-${use}`} style={{ width: `${(100 * each) / total}%` }} />
        ))}
      </div>
      <ul class="status-legend">
        {uses.map(([use, title, each]) => (
          <li key={use}>
            <span class={`status-mark status-${use}`} aria-hidden="true" />
            {title} <strong>{bytes(each)}</strong>
          </li>
        ))}
      </ul>
    </Section>
  );
}

const optionColumns = [
  {
    title: 'Option',
    cell: ({ name, variable }: OptionStatus) => (
      <code class="status-option" title={`or the variable ${variable}`}>
        --{name}
      </code>
    ),
    text: ({ name, variable }: OptionStatus) => `${name} ${variable}`,
  },
  {
    title: 'Value',
    cell: ({ value }: OptionStatus) =>
      value === '' ? <span class="quiet-text">not given</span> : <code>{value}</code>,
    text: ({ value }: OptionStatus) => value,
  },
  { title: 'Meaning', cell: ({ help }: OptionStatus) => help, text: ({ help }: OptionStatus) => help, isExtra: true },
];

function Options({ options }: { readonly options: readonly OptionStatus[] }) {
  const given = options.filter(({ isDefault }) => !isDefault);
  const defaults = options.filter(({ isDefault }) => isDefault);
  const rowKey = ({ name }: OptionStatus): string => name;
  const place = useRef<HTMLDivElement>(null);
  // The browser has looked for it before the page was loaded.
  useEffect(() => {
    if (location.hash === '#options') place.current?.scrollIntoView();
  }, []);
  return (
    <div id="options" ref={place}>
      <Section title="Options that differ from their defaults">
        {given.length === 0 ? (
          <p class="quiet-text">None.</p>
        ) : (
          <Table label="Options that differ from their defaults" columns={optionColumns} rows={given} rowKey={rowKey} />
        )}
        <details class="status-defaults">
          <summary>{defaults.length} at their defaults</summary>
          <Table label="Options at their defaults" columns={optionColumns} rows={defaults} rowKey={rowKey} />
        </details>
      </Section>
    </div>
  );
}

function Limits({ status: { limits } }: { readonly status: NodeStatusPage }) {
  const rows: readonly (readonly [what: string, limit: string, beyond: string])[] = [
    ['Queries at work', limits.queriesActive.toLocaleString('en'), 'others wait'],
    ['Queries that wait', limits.queriesWaiting.toLocaleString('en'), 'refused (503)'],
    ['Time of a query', roughSpan(limits.queryMs), 'ended (503)'],
    ['Results of a query in memory', bytes(limits.queryBytes), 'ended (422)'],
    [
      `The same of all queries of a worker; there are ${limits.queryWorkers}`,
      bytes(limits.queryWorkerBytes),
      'the one that asks for more is ended (422)',
    ],
    ['A write, compressed', bytes(limits.writeBytes), 'refused (413)'],
    ['A write, decompressed', bytes(limits.writeDecodedBytes), 'refused (413)'],
    ['Writes under way', bytes(limits.writesBytes), 'refused (503), and sent again'],
    ['Other requests under way', bytes(limits.formsBytes), 'refused (503)'],
    ['Recent samples in memory', bytes(limits.headsBytes), 'written to parts earlier'],
  ];
  return (
    <div class="status-limits">
      <Section title="Limits">
        <p class="quiet-text">Most follow from the memory that the node may use (--memory).</p>
        <Table
          label="Limits"
          columns={[
            { title: 'What', cell: ([what]) => what },
            { title: 'At most', cell: ([, limit]) => limit, isNumber: true },
            { title: 'Beyond', cell: ([, , beyond]) => beyond },
          ]}
          rows={rows}
          rowKey={([what]) => what}
        />
      </Section>
    </div>
  );
}
