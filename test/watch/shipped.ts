// The alerts and the dashboard of deploy/, as tests read them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { repositoryRoot } from '../support/servers.ts';

export interface ShippedAlert {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly runbook_url: string };
}

export const alertsPath = join(repositoryRoot, 'deploy', 'alerts.yml');
export const alertsText = readFileSync(alertsPath, 'utf8');
export const alerts = (parse(alertsText) as { groups: { rules: ShippedAlert[] }[] }).groups.flatMap(
  ({ rules }) => rules,
);

export const dashboard = JSON.parse(readFileSync(join(repositoryRoot, 'deploy', 'dashboard.json'), 'utf8')) as {
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
};

/** The names of all metrics that the alerts read. */
export const alertMetrics: ReadonlySet<string> = new Set(
  alerts.flatMap(({ expr }) => expr.match(/\b(?:timbala|process)_\w+/g) ?? []),
);
