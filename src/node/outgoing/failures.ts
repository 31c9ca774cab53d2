// Says in an operator's words why a request has failed. The texts of OpenSSL name its source files, and those of the system only a number.
import { codeOf, errorText } from '../../base/index.ts';

/** The error's own text. Of one from OpenSSL, only the reason. */
export function networkReason(error: unknown): string {
  const text = errorText(error).trim();
  return /:SSL routines:[^:]*:([^:]+)/.exec(text)?.[1] ?? text;
}

type Explanations = readonly (readonly [cause: RegExp, explanation: string])[];

const speaksHttps = 'set scheme: https, or use https:// in its URL';
const clientCertificate = 'check cert_file and key_file';

const ofAnyScheme: Explanations = [
  [/ECONNREFUSED/, 'connection refused; check that the server is running and listens on this port'],
  [/E(?:HOST|NET)UNREACH/, 'no route to the host; check its address and the network'],
  [/ETIMEDOUT/, 'the connection timed out; check the address and any firewall'],
  [/EAI_AGAIN|ESERVFAIL/, 'the DNS lookup failed; check the name servers'],
  [/ENOTFOUND/, 'no such host'],
  [/E[MN]FILE/, 'this node has too many open files; raise its limit with LimitNOFILE or ulimit -n'],
];

const ofHttp: Explanations = [
  [/ECONNRESET|EPIPE/, `the server closed the connection; if it speaks HTTPS, ${speaksHttps}`],
  [/^HPE_/, `the response is not valid HTTP; check the port. If the server speaks HTTPS, ${speaksHttps}`],
];

const ofHttps: Explanations = [
  [
    /wrong version number|packet length too long/,
    'the server speaks HTTP, not HTTPS; set scheme: http, or use http:// in its URL',
  ],
  [
    /SELF_SIGNED|UNABLE_TO_(?:VERIFY|GET_ISSUER)|CERT_UNTRUSTED/,
    "the server's certificate is signed by an unknown CA; set ca_file",
  ],
  [/ALTNAME_INVALID/, "the server's certificate is for another name; use that name, or set server_name"],
  [
    /CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/,
    "the server's certificate is not valid now; renew it, or correct this node's clock",
  ],
  [
    /alert (?:certificate|bad certificate|unknown ca)/,
    `the server requires a client certificate that it trusts; ${clientCertificate}`,
  ],
  [
    /protocol version|unsupported protocol/,
    'the server supports none of the allowed TLS versions; check min_version and max_version',
  ],
  [/handshake failure/, `the TLS handshake failed; if the server requires a client certificate, ${clientCertificate}`],
  [/ECONNRESET|EPIPE/, `the server closed the connection; if it requires a client certificate, ${clientCertificate}`],
  [/^HPE_/, 'the response is not valid HTTP; check the port'],
];

/** For a request that got no response. The original reason follows in brackets, because people search for it. */
export function explainedFailure(error: unknown, url: string): string {
  const code = codeOf(error);
  const reason = networkReason(error);
  // Other reasons have the name of the host, which may be any text.
  const cause = /^(?:EPROTO|ERR_SSL_)/.test(code) ? reason : code;
  const [, explanation] =
    [...ofAnyScheme, ...(/^https:/i.test(url) ? ofHttps : ofHttp)].find(([each]) => each.test(cause)) ?? [];
  return explanation ? `${explanation} (${reason})` : reason;
}
