// The settings in force on this node: its configuration, its own choices, limits, drops, retention, backups and the bucket, each with
// where it comes from and how to change it.
import { Link } from 'wouter-preact';
import type { SettingGroup, SettingsPage, ShownSetting } from '../../../src/api/settings-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { FailureNotice, Notice } from '../../parts/notice.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { withCodeAndLinks, withManualLinks } from '../../parts/manual-links.tsx';
import { Alertmanagers, Configuration } from './configuration.tsx';

const refreshMs = 5_000;

const groups = [
  {
    key: 'externalLabels',
    title: 'External labels',
    about: 'Whether scraped series get the external labels. Alerts and forwarded series always do.',
    none: 'This node scrapes nothing with external labels.',
  },
  {
    key: 'ruleOffset',
    title: 'Rule offset',
    about: 'How far in the past rules query, so that samples can arrive. Alerts fire that much later.',
  },
  {
    key: 'limits',
    title: 'Limits',
    about: 'When a limit is reached, new series are refused. Existing series still accept samples.',
  },
  {
    key: 'drops',
    title: 'Drops',
    about: 'Samples of these series are discarded when they arrive.',
    none: 'No series are dropped.',
  },
  {
    key: 'retention',
    title: 'Retention',
    about: 'How long samples are kept. If several periods apply, the shortest one wins.',
  },
  {
    key: 'backups',
    title: 'Backups',
    about: 'Where and when this node makes backups, and how long it keeps them.',
    none: 'This node makes no scheduled backups.',
  },
  {
    key: 'bucket',
    title: 'Bucket',
    about: 'Old samples move from the disk of this node to object storage.',
    none: 'This node has no bucket: all samples stay on its disk.',
  },
] as const;

export default function Settings() {
  const { value, error } = useLoaded(
    'settings',
    async (signal) => (await ask<SettingsPage>('status/settings', {}, signal)).data,
    refreshMs,
  );
  return (
    <div class="settings">
      <h1>Settings</h1>
      <p class="quiet-text settings-subject">
        These settings are in effect on the node that serves this page. The <Link href="/status#options">Status</Link>{' '}
        page lists its flags.
      </p>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      {value?.mistake && (
        <Notice kind="error" title="The configuration file has an error, so the settings below may differ from it">
          <p class="notice-text">{withManualLinks(value.mistake)}</p>
        </Notice>
      )}
      {value && <Configuration file={value.file} refreshMs={refreshMs} />}
      {value && <Alertmanagers refreshMs={refreshMs} />}
      {value && groups.map(({ key, ...texts }) => <Group key={key} group={value[key]} {...texts} />)}
    </div>
  );
}

function Origin({ setting: { source, place, reason } }: { readonly setting: ShownSetting }) {
  if (source === 'data') return <>chosen by the node: {reason}</>;
  if (source === 'default') return <span class="quiet-text">default</span>;
  if (source === 'api') return <>timbala config set, or the API</>;
  if (source === 'option')
    return (
      <>
        {place === null
          ? '--retention of an earlier start, or of another member'
          : `${place.startsWith('--') ? 'flag' : 'variable'} ${place}`}
      </>
    );
  return <bdi>{place ?? 'the file of another member, or an earlier file of this node'}</bdi>;
}

const columns: readonly Column<ShownSetting>[] = [
  {
    title: 'Setting',
    cell: ({ name, tenant, match }) => (
      <>
        <code>{name}</code> {match !== null && <bdi class="series-name">{visible(match)}</bdi>}
        {tenant !== null && <p class="quiet-text">tenant {tenant}</p>}
      </>
    ),
    text: ({ name, tenant, match }) => [name, tenant, match].join(' '),
  },
  {
    title: 'Value',
    cell: (setting) => (
      <>
        <bdi class="series-name">{visible(setting.value)}</bdi>
        <p class="narrow quiet-text">
          <Origin setting={setting} />
        </p>
      </>
    ),
    text: ({ value }) => value,
  },
  { title: 'Source', cell: (setting) => <Origin setting={setting} />, isExtra: true },
];

interface GroupProps {
  readonly title: string;
  readonly about: string;
  /** Stands in for `about` if the group has no settings. */
  readonly none?: string;
  readonly group: SettingGroup;
}

function Group({ title, about, none, group: { settings, change } }: GroupProps) {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <p class="quiet-text">{settings.length > 0 ? about : none}</p>
      {settings.length > 0 && (
        <Table label={title} columns={columns} rows={settings} rowKey={(setting) => settings.indexOf(setting)} />
      )}
      <p class="settings-change">
        <strong>To change:</strong> {withCodeAndLinks(change)}
      </p>
    </section>
  );
}
