// Checks the certificates of peers, and finds problems of this node's own one.
// OpenSSL accepts a certificate if any certificate from the authority has signed it, as long as that one may sign.
// Certificates of nodes may sign if they were made without `CA:FALSE`. Anyone with the key of one node could then make
// certificates for all others. So this only accepts signatures of the authority itself, and of intermediate authorities
// in this node's own files.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { errorMessage, reportIfBug, TimbalaError } from '../base/index.ts';
import type { Certificates, OwnCertificates, PeerCertificates, Validity } from '../ports/index.ts';

const certificateBlock = /-----BEGIN (?:X509 )?CERTIFICATE-----[^-]+-----END (?:X509 )?CERTIFICATE-----/g;
/** The extended key usages for servers and for clients. Every member is both. */
const usages = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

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
function checkKey(pem: string, certificate: X509Certificate, what: string): void {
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

const validityOf = ({ validFromDate, validToDate }: X509Certificate): Validity => ({
  fromMs: validFromDate.getTime(),
  toMs: validToDate.getTime(),
});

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

  /** There are several while an authority is being renewed with the same key. */
  #signersOf(certificate: X509Certificate): X509Certificate[] {
    return this.#signers.filter((signer) => certificate.checkIssued(signer) && certificate.verify(signer.publicKey));
  }

  #hasSigned(certificate: X509Certificate): boolean {
    return this.#known.has(certificate.fingerprint256) || this.#signersOf(certificate).length > 0;
  }

  /** Of the authority that ends first, on the way from a certificate to its root. */
  #validityAbove(certificate: X509Certificate, depthLeft = this.#signers.length): Validity | undefined {
    const [signer] = this.#signersOf(certificate).sort((a, b) => validityOf(b).toMs - validityOf(a).toMs);
    if (!signer || signer === certificate || depthLeft === 0) return undefined;
    const own = validityOf(signer);
    const above = this.#validityAbove(signer, depthLeft - 1);
    return above && above.toMs < own.toMs ? above : own;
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

  get own(): OwnCertificates {
    const own = this.#own;
    return {
      validity: validityOf(own),
      authorityValidity: this.#validityAbove(own),
      doubts: this.#doubts(),
      isFor: (host) => isFor(own, host),
    };
  }

  #doubts(): string[] {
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
    return doubts;
  }
}

function checkOwn(texts: PeerCertificates, paths: PeerCertificates): OwnCertificates {
  const named = `--peer-tls-cert ${paths.certificate}`;
  const authorities = parseCertificates(texts.authority, `--peer-tls-ca ${paths.authority}`);
  const chain = parseCertificates(texts.certificate, named);
  checkKey(texts.key, chain[0], `--peer-tls-key ${paths.key}`);
  // A certificate without the extension may be used for anything.
  const allowed = chain[0].keyUsage as readonly string[] | undefined;
  for (const [name, usage] of Object.entries(usages)) {
    if (!allowed || allowed.includes(usage)) continue;
    const remedy = 'Have it issued with both serverAuth and clientAuth';
    throw new TimbalaError(
      'PEER_TLS',
      `${named}: the certificate lacks the usage ${name}, so other members would refuse it. ${remedy}`,
    );
  }
  return new Authority(authorities, chain).own;
}

export const certificates: Certificates = {
  checkOwn,
  validitiesIn(pem) {
    try {
      return parseCertificates(pem, 'a text').map(validityOf);
    } catch (error) {
      return reportIfBug(error) ?? [];
    }
  },
};
