// The authorities that a client trusts, and the certificate that it shows. No error has a line of a file.
import type { SecureContext } from 'node:tls';
import { type ErrorCode, errorMessage, TimbalaError } from '../../base/index.ts';
import type { ClientTls, TlsFiles } from '../../ports/index.ts';

type PemTexts = Pick<ClientTls, 'ca' | 'cert' | 'key'>;

const nodeTls = () => process.getBuiltinModule('node:tls');

/** Each trusted certificate counts by itself, as in Go: an intermediate authority needs no root, and lets in none of its siblings. */
export function secureContextOf({
  ca,
  cert,
  key,
  minVersion,
  maxVersion,
  rejectUnauthorized,
}: Partial<ClientTls>): SecureContext {
  const { createSecureContext, getCACertificates } = nodeTls();
  if (cert !== undefined) checkKeyPair({ ca, cert, key }, 'the client certificate and its key', 'HTTP_TLS');
  if (rejectUnauthorized === false) return createSecureContext({ ca: [], cert, key, minVersion, maxVersion });
  // `default` has the roots that are built into Node, and NODE_EXTRA_CA_CERTS.
  const trusted = ca === undefined ? new Set([...getCACertificates('default'), ...getCACertificates('system')]) : [ca];
  return createSecureContext({ ca: [...trusted], allowPartialTrustChain: true, cert, key, minVersion, maxVersion });
}

/** `what` names the pair. Throws `code`. */
export function checkKeyPair({ cert, key }: PemTexts, what: string, code: ErrorCode): void {
  try {
    nodeTls().createSecureContext({ cert, key });
  } catch (cause) {
    const remedy = 'both must be in PEM format, and belong together. The key must have no passphrase';
    throw new TimbalaError(code, `${what} can't be used: ${errorMessage(cause)}; ${remedy}`, { cause });
  }
}

/** An empty path counts as none, as a variable that is set to nothing does. Throws `code`. */
export function readTlsFiles(
  { caFile, certFile, keyFile }: TlsFiles,
  code: ErrorCode,
  readText: (path: string, code: ErrorCode) => string,
): PemTexts {
  const read = (path: string | undefined, kind: 'certificate' | 'private key'): string | undefined => {
    const text = path ? readText(path, code) : undefined;
    if (text?.includes(`${kind.toUpperCase()}-----`) !== false) return text;
    throw new TimbalaError(code, `${path} has no ${kind}; name a file with one in PEM form`);
  };
  if (!certFile !== !keyFile) {
    const [given, missing] = certFile ? [`certificate ${certFile}`, 'key'] : [`key ${keyFile}`, 'certificate'];
    throw new TimbalaError(code, `the client ${given} needs its ${missing}; name both files, which may be the same`);
  }
  const texts = {
    ca: read(caFile, 'certificate'),
    cert: read(certFile, 'certificate'),
    key: read(keyFile, 'private key'),
  };
  if (certFile) checkKeyPair(texts, `${certFile} and ${keyFile}`, code);
  return texts;
}
