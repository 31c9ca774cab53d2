// HTTPS: the certificate of the server, and the checks of client certificates.
import type { X509Certificate } from 'node:crypto';
import type { Server as HttpServer } from 'node:http';
import type { Server, ServerOptions } from 'node:https';
import { isIP } from 'node:net';
import { createSecureContext, DEFAULT_CIPHERS, type TLSSocket } from 'node:tls';
import { errorMessage, TimbalaError } from '../../base/index.ts';
import type { HttpTls } from '../../ports/index.ts';

/** Node offers TLS 1.3 only if its ciphers are listed, too. */
const newCiphers = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256'];

/** Throws HTTP_TLS if certificate and key do not match, or are not valid PEM. */
function contextOptions(tls: HttpTls): ServerOptions {
  const { certificate, key, clientAuthority, minVersion, maxVersion, curves } = tls;
  const options: ServerOptions = {
    cert: certificate,
    key,
    minVersion,
    maxVersion,
    ...(clientAuthority === undefined ? {} : { ca: clientAuthority }),
    ciphers: ciphersOf(tls),
    ...(curves.length > 0 ? { ecdhCurve: curves.join(':') } : {}),
  };
  // Node would take an empty text for none, and trust the authorities of browsers.
  if (clientAuthority !== undefined && !/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----/.test(clientAuthority)) {
    throw new TimbalaError('HTTP_TLS', 'client_ca or client_ca_file has no certificate in PEM format');
  }
  try {
    createSecureContext(options);
  } catch (cause) {
    const what = `the certificate and the key do not match, or are not in PEM format: ${errorMessage(cause)}`;
    throw new TimbalaError('HTTP_TLS', what, { cause });
  }
  return options;
}

function ciphersOf({ ciphers, minVersion }: HttpTls): string {
  const offered = ciphers.length > 0 ? [...new Set([...newCiphers, ...ciphers])].join(':') : DEFAULT_CIPHERS;
  // The handshakes before TLS 1.2 sign with SHA-1, which OpenSSL allows only at this level.
  return minVersion === 'TLSv1' || minVersion === 'TLSv1.1' ? `${offered}:@SECLEVEL=0` : offered;
}

/** The fields of Node's server that its methods do not reach. Node reads them for each new connection. */
interface OpenServer extends Server {
  requestCert: boolean;
  readonly _sharedCreds: { readonly context: { setAllowPartialTrustChain(): void } };
}

export interface SecureServer {
  readonly options: ServerOptions;
  attach(server: HttpServer): void;
  change(tls: HttpTls): void;
}

/** Throws HTTP_TLS. */
export function secureServer(tls: HttpTls): SecureServer {
  let current = tls;
  let server: OpenServer | undefined;
  const applyClientRules = (): void => {
    if (!server) return;
    server.requestCert = current.clients !== 'any';
    // As in Go, each authority of the file is trusted by itself, root or not. Node has the option
    // `allowPartialTrustChain` for this, but its servers do not pass it on.
    server['_sharedCreds'].context.setAllowPartialTrustChain();
  };
  // Browsers and Prometheus offer both, and must stay on HTTP/1.1, because HTTP/2 reaches only gRPC.
  const ALPNCallback: ServerOptions['ALPNCallback'] = ({ protocols }) =>
    ['http/1.1', ...(current.offersHttp2 ? ['h2'] : [])].find((name) => protocols.includes(name));
  return {
    // `isLetIn` checks the certificates of clients, so that all rules are in one place.
    options: { ...contextOptions(tls), rejectUnauthorized: false, ALPNCallback },
    attach(attached) {
      server = attached as OpenServer;
      applyClientRules();
      // This listener must come before the listener that hands the socket to a protocol.
      server.prependListener('secureConnection', (socket) => {
        if (!isLetIn(socket, current)) socket.destroy();
      });
      // Without a handshake, no answer can be sent.
      server.prependListener('tlsClientError', (_error, socket) => socket.destroy());
    },
    change(changed) {
      const options = contextOptions(changed);
      server?.setSecureContext(options);
      current = changed;
      applyClientRules();
    },
  };
}

function isLetIn(socket: TLSSocket, { clients, clientNames }: HttpTls): boolean {
  if (clients === 'any') return true;
  const certificate = socket.getPeerX509Certificate();
  if (!certificate) return clients.endsWith('-or-none');
  if (clients.startsWith('verified') && !socket.authorized) return false;
  return clientNames?.some((name) => isFor(certificate, name)) ?? true;
}

const subjectName = /(?:^|, )(?:DNS|email|URI):("(?:[^"\\]|\\.)*"|[^,]*)/g;

/** The name must match exactly; wildcards do not count. */
function isFor(certificate: X509Certificate, name: string): boolean {
  if (isIP(name)) return certificate.checkIP(name) !== undefined;
  const names = (certificate.subjectAltName ?? '').matchAll(subjectName);
  // OpenSSL writes names with unusual characters as JSON.
  return [...names].some(([, each = '']) => (each.startsWith('"') ? JSON.parse(each) : each) === name);
}
