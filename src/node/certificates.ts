// Checks the certificates of peers, and finds problems of this node's own one.
// OpenSSL accepts a certificate if any certificate from the authority has signed it, as long as that one may sign.
// Certificates of nodes may sign if they were made without `CA:FALSE`. Anyone with the key of one node could then make
// certificates for all others. So this only accepts signatures of the authority itself, and of intermediate authorities
// in this node's own files.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { dayMs, errorMessage, TimbalaError } from '../base/index.ts';

const certificateBlock = /-----BEGIN (?:X509 )?CERTIFICATE-----[^-]+-----END (?:X509 )?CERTIFICATE-----/g;
/** A certificate that expires within this time gives a warning. */
const renewalMs = 14 * dayMs;

/** All certificates in a PEM text. `what` names the text in errors. Throws PEER_TLS if there is none. */
export function parseCertificates(pem: string, what: string): readonly [X509Certificate, ...X509Certificate[]] {
  try {
    const [first, ...more] = (pem.match(certificateBlock) ?? []).map((block) => new X509Certificate(block));
    if (first) return [first, ...more];
  } catch (cause) {
    throw new TimbalaError('PEER_TLS', `${what} has a damaged certificate: ${errorMessage(cause)}`, { cause });
  }
  throw new TimbalaError('PEER_TLS', `${what} has no certificate in PEM format`);
}

/** Throws PEER_TLS if the key is invalid, or does not belong to the certificate. */
export function checkKey(pem: string, certificate: X509Certificate, what: string): void {
  let isItsKey: boolean;
  try {
    isItsKey = certificate.checkPrivateKey(createPrivateKey(pem));
  } catch (cause) {
    throw new TimbalaError('PEER_TLS', `${what} has no private key in PEM format: ${errorMessage(cause)}`, { cause });
  }
  if (!isItsKey)
    throw new TimbalaError('PEER_TLS', `${what} has a key that does not match the certificate in --peer-tls-cert`);
}

/** Whether a certificate is for hosts, like those of nodes, and unlike those of authorities. */
function isForHosts({ subjectAltName }: X509Certificate): boolean {
  return /\b(?:DNS|IP Address):/.test(subjectAltName ?? '');
}

const isFor = (certificate: X509Certificate, host: string): boolean =>
  (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;

export class Authority {
  readonly #own: X509Certificate;
  readonly #signers: readonly X509Certificate[];
  /** Certificates that are in the file of the authority. They are accepted without a check of their signer. */
  readonly #known: ReadonlySet<string>;

  /** `chain`: this node's certificate, then the intermediate authorities between it and those in `authorities`. */
  constructor(
    authorities: readonly X509Certificate[],
    [own, ...intermediate]: readonly [X509Certificate, ...X509Certificate[]],
  ) {
    this.#own = own;
    this.#signers = [...authorities, ...intermediate.filter((each) => each.ca && !isForHosts(each))];
    this.#known = new Set(authorities.map(({ fingerprint256 }) => fingerprint256));
  }

  #hasSigned(certificate: X509Certificate): boolean {
    if (this.#known.has(certificate.fingerprint256)) return true;
    return this.#signers.some((signer) => certificate.checkIssued(signer) && certificate.verify(signer.publicKey));
  }

  /** Why a peer's certificate does not prove that it is the node at `host`. Undefined if it does. */
  faultOf(certificate: X509Certificate | undefined, host: string): string | undefined {
    if (!certificate) return 'it presented no certificate';
    if (!isFor(certificate, host)) return `its certificate is not for ${host}`;
    if (this.#hasSigned(certificate)) return undefined;
    const issuer = certificate.issuer.replaceAll('\n', ', ');
    const rule = "a node's certificate must not sign others, and intermediate CAs must be in --peer-tls-ca";
    return `its certificate was signed by "${issuer}": ${rule}`;
  }

  isOwnFor(host: string): boolean {
    return isFor(this.#own, host);
  }

  /** Problems of this node's certificate because of which peers may refuse it, now or later, each with a remedy. */
  doubts(nowMs: number): string[] {
    const own = this.#own;
    const doubts: string[] = [];
    if (own.ca && isForHosts(own)) {
      doubts.push(
        'the certificate of this node can sign certificates for other nodes; make it again with -addext basicConstraints=critical,CA:FALSE',
      );
    }
    if (!this.#hasSigned(own)) {
      doubts.push('the certificate of this node is not signed by a CA in --peer-tls-ca; other nodes may reject it');
    }
    const [fromMs, toMs] = [Date.parse(own.validFrom), Date.parse(own.validTo)];
    if (nowMs < fromMs)
      doubts.push(`the certificate of this node is not valid before ${own.validFrom}; check the clock`);
    if (nowMs > toMs - renewalMs) {
      doubts.push(`the certificate of this node is valid only until ${own.validTo}; renew it, and restart the node`);
    }
    return doubts;
  }
}
