// Whether the alerts of this node reach an Alertmanager, and the problems if they do not.
import type { Problem } from '../../api/index.ts';
import type { AlertingState, FileInForce } from '../common/feature.ts';
import type { AlertDelivery } from './protocol.ts';

export function alertingStateOf(
  { hasAlertingRules, queues }: AlertDelivery,
  file: FileInForce,
  isConfigured: boolean,
): AlertingState {
  if (!hasAlertingRules || file.declined.includes('alerting')) return 'unneeded';
  if (!isConfigured) return 'unset';
  // An Alertmanager that responds with 400 has taken the valid alerts.
  if (queues.some(({ failure, isTried }) => (failure ? failure.status === 400 : isTried))) return 'working';
  return queues.every(({ failure }) => failure) ? 'failing' : 'untried';
}

/** The answer of an Alertmanager may quote the alerts of any tenant, so only an operator gets it. */
export function alertProblems(
  state: AlertingState,
  delivery: AlertDelivery,
  file: FileInForce,
  isForOperator: boolean,
): Problem[] {
  const common = { level: 'warning', topic: 'alerts' } as const;
  if (state === 'unset') {
    const { line, where } = file.offer(
      ['alerting'],
      "{alertmanagers: [{static_configs: [{targets: ['localhost:9093']}]}]}",
    );
    return [
      {
        ...common,
        what: 'There are alerting rules, but no Alertmanager is configured.',
        remedy: `Put this line, with the address of your Alertmanager, ${where}. To do without one, write alerting: null instead.`,
        line,
      },
    ];
  }
  const placeOf = (isGenerated = false, ...at: string[]): string =>
    isGenerated ? 'spec.alerting of the Prometheus object' : file.placeOf(['alerting', 'alertmanagers', ...at]);
  const place = [...new Set(delivery.entries.map(({ isGenerated }) => placeOf(isGenerated)))].join(' or ');
  const unfound = (state === 'unneeded' ? [] : delivery.entries).flatMap(({ isEmpty, failure, isGenerated }, index) => {
    if (!isEmpty && !failure) return [];
    const what = isEmpty
      ? 'An entry in the alerting section has found no Alertmanager yet, so its alerts are waiting'
      : 'Service discovery of Alertmanagers is failing, so alerts go to the last known ones';
    const remedy = `Check the targets, service discovery and relabel_configs in ${placeOf(isGenerated, `${index}`)}.`;
    return { ...common, what: `${what}${failure && isForOperator ? `: ${failure}` : ''}.`, remedy };
  });
  const unsent = delivery.queues.flatMap(({ url, failure }) => {
    if (!failure) return [];
    // The error of a connection begins with a code and the URL.
    const cause = failure.status === 0 ? failure.text.split(`${url}: `).at(-1) : failure.text;
    const reason = isForOperator || failure.status === 0 ? cause : `it responds with ${failure.status}`;
    const check = failure.status === 0 ? 'Start this Alertmanager' : 'See the log of this Alertmanager';
    const remedy = `${check}, or correct its settings in ${place}. The node retries automatically.`;
    return { ...common, what: `Sending to the Alertmanager ${url} fails: ${reason}.`, remedy };
  });
  return [...unfound, ...unsent];
}
