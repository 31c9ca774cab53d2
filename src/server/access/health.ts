// The problems and metrics that tell whether access is as the web configuration file says. An operator who has edited the file believes
// that some access is gone, so an edit that is not in effect must not go unnoticed.
import type { Problem } from '../../api/index.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';

export interface AccessCondition {
  /** As in WatchedWebConfig. */
  readonly refusedPlace: string | undefined;
  /** The file has settings of TLS that only a restart applies. */
  readonly needsRestart: boolean;
  readonly hasProvider: boolean;
  readonly providerFailure: string | undefined;
}

export interface AccessHealth {
  readonly problems: readonly Problem[];
  readonly metrics: readonly MetricFamily[];
}

export const restartReason =
  'turns TLS on or off, or relaxes the checks of client certificates, which only the next start applies';

export function accessHealth({
  refusedPlace,
  needsRestart,
  hasProvider,
  providerFailure,
}: AccessCondition): AccessHealth {
  const problems: Problem[] = [];
  // Every reader sees problems, and the error may quote a secret or the grants of another team.
  if (refusedPlace !== undefined)
    problems.push({
      level: 'error',
      what: `The web configuration file is refused (${refusedPlace}), so everyone keeps their previous access.`,
      remedy: 'Correct the file before the node restarts. In the log, the event web-config-not-read has the error.',
    });
  if (needsRestart)
    problems.push({
      level: 'warning',
      what: `The web configuration file ${restartReason}.`,
      remedy: 'Check its tls_server_config. Until the next start, the previous certificates stay in use.',
    });
  if (providerFailure !== undefined)
    problems.push({
      level: 'warning',
      what: `Single sign-on fails: ${providerFailure}.`,
      remedy: 'Check the provider, and timbala.oidc in the web configuration file. Local users and tokens still work.',
    });
  const validHelp = 'Whether the web configuration file is valid. If not, the previous one stays in effect.';
  const metrics = [single('timbala_web_config_valid', validHelp, Number(refusedPlace === undefined))];
  if (hasProvider)
    metrics.push(
      single(
        'timbala_oidc_provider_up',
        'Whether the OpenID Connect provider responds as it should.',
        Number(providerFailure === undefined),
      ),
    );
  return { problems, metrics };
}
