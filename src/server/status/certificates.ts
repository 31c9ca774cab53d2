// The problems and metrics of certificates that end. Those of a cluster are often made on one day, so all members would fail together.
import type { Problem } from '../../api/index.ts';
import { dayMs, secondMs, minuteText } from '../../base/index.ts';
import type { Certificates, HttpTls, Validity } from '../../ports/index.ts';
import type { PeerProtection } from '../cluster/peer-protection.ts';
import { Metric, type MetricFamily } from '../common/metric-registry.ts';

const titles = {
  peer: 'The certificate in --peer-tls-cert',
  peer_ca: 'The CA certificate in --peer-tls-ca',
  web: 'The certificate in tls_server_config',
  web_client_ca: 'The CA certificate for clients in tls_server_config',
};

export type CertificateUse = keyof typeof titles;

/** A short-lived certificate is renewed by a program, usually with a third of its life left. */
const isDue = ({ fromMs, toMs }: Validity, nowMs: number): boolean =>
  toMs - nowMs < Math.min(21 * dayMs, (toMs - fromMs) / 5);

const byEnd = (validities: readonly Validity[]): Validity[] => validities.toSorted((a, b) => a.toMs - b.toMs);

export interface CertificateSources {
  readonly peers: Pick<PeerProtection, 'certificates' | 'hasRefusedFiles'> | undefined;
  readonly web: HttpTls | undefined;
  readonly certificates: Certificates;
}

/** Those that are in use. */
function validitiesOf({ peers, web, certificates }: CertificateSources): [CertificateUse, Validity][] {
  const all = {
    peer: peers?.certificates?.validity,
    peer_ca: peers?.certificates?.authorityValidity,
    // A chain ends with its first certificate that does, and a list of authorities with its last.
    web: byEnd(certificates.validitiesIn(web?.certificate ?? '')).at(0),
    web_client_ca: byEnd(certificates.validitiesIn(web?.clientAuthority ?? '')).at(-1),
  };
  return Object.entries(all).filter((entry): entry is [CertificateUse, Validity] => entry[1] !== undefined);
}

function problemOf(use: CertificateUse, validity: Validity, nowMs: number): Problem[] {
  const refusing = use.startsWith('peer') ? 'members refuse new connections' : 'clients cannot connect';
  if (nowMs < validity.fromMs)
    return [
      {
        level: 'error',
        what: `${titles[use]} is not valid before ${minuteText(validity.fromMs)}.`,
        remedy: 'Check the clock.',
      },
    ];
  if (!isDue(validity, nowMs)) return [];
  const hasEnded = nowMs > validity.toMs;
  const end = minuteText(validity.toMs);
  const restarts = hasEnded && use.startsWith('peer') ? ' Stop no member until all have valid certificates.' : '';
  return [
    {
      level: hasEnded ? 'error' : 'warning',
      what: `${titles[use]} ${hasEnded ? `expired on ${end}, so` : `expires on ${end}. After that,`} ${refusing}.`,
      remedy: `Renew it, and replace the file. The node reads it within seconds.${restarts}`,
    },
  ];
}

export function certificateProblems(sources: CertificateSources, nowMs: number): Problem[] {
  const refused: Problem = {
    level: 'error',
    what: 'The new certificates for peers are refused, so the node keeps the previous ones.',
    remedy: 'Correct them before the node restarts. In the log, the event peer-certificates-not-read has the error.',
  };
  const ending = validitiesOf(sources).flatMap(([use, validity]) => problemOf(use, validity, nowMs));
  return sources.peers?.hasRefusedFiles ? [refused, ...ending] : ending;
}

export function certificateMetrics(sources: CertificateSources, nowMs: number): MetricFamily[] {
  const gauge = (name: string, help: string): Metric => new Metric(name, 'gauge', help, ['use']);
  const end = gauge('timbala_certificate_expiry_timestamp_seconds', 'When a certificate in use expires.');
  const due = gauge('timbala_certificate_expiring', 'Whether a certificate in use expires soon, or has expired.');
  const validities = validitiesOf(sources);
  for (const [use, validity] of validities) {
    end.set(validity.toMs / secondMs, use);
    due.set(Number(isDue(validity, nowMs)), use);
  }
  return validities.length > 0 ? [end.family(), due.family()] : [];
}
