// What a node can learn from X.509 certificates in PEM format.
import type { PeerCertificates } from './network.ts';

export interface Validity {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A node's own certificates for its peers. */
export interface OwnCertificates {
  readonly validity: Validity;
  /** Of the authority that has signed it. Undefined if none of the node's files has. */
  readonly authorityValidity: Validity | undefined;
  /** Why peers may refuse it, each with a remedy. */
  readonly doubts: readonly string[];
  isFor(host: string): boolean;
}

export interface Certificates {
  /** Throws PEER_TLS, which names the unfit one of `paths`. */
  checkOwn(texts: PeerCertificates, paths: PeerCertificates): OwnCertificates;
  /** Of each certificate in a text. Empty if the text is damaged. */
  validitiesIn(pem: string): Validity[];
}
