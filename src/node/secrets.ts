// Reads keys and certificates from the files that options name. Their content is never logged.
import { TimbalaError } from '../base/index.ts';
import { Authority, checkKey, parseCertificates } from './certificates.ts';
import type { StreamSecurity } from './network.ts';
import { operatorFiles } from './operator-files.ts';

const base64Key = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
/** For AES-128, AES-192 and AES-256. */
const keyLengths = [16, 24, 32];

/** Throws GOSSIP_KEY. */
export const readGossipKeys = async (path: string): Promise<Uint8Array[]> =>
  keysIn(await operatorFiles.readText(path, 'GOSSIP_KEY'), path);

/** The keys of a file: one per line, in base64. Skips empty lines and comments after #. Throws GOSSIP_KEY. */
export function keysIn(content: string, path: string): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const [index, line] of content.split('\n').entries()) {
    const text = line.replace(/#.*/, '').trim();
    if (text === '') continue;
    const key = Buffer.from(text, 'base64');
    if (!base64Key.test(text) || !keyLengths.includes(key.length)) {
      const remedy = 'timbala key create FILE makes one';
      throw new TimbalaError(
        'GOSSIP_KEY',
        `${path}, line ${index + 1}: expected 16, 24 or 32 bytes in base64; ${remedy}`,
      );
    }
    keys.push(new Uint8Array(key));
  }
  if (keys.length === 0) throw new TimbalaError('GOSSIP_KEY', `${path} has no key, so nothing would be encrypted`);
  return keys;
}

/** Paths of PEM files. */
export interface StreamSecurityFiles {
  readonly certificate: string;
  readonly key: string;
  readonly authority: string;
}

/**
 * Throws PEER_TLS, which names the invalid file. `doubts`: problems of the certificates that do not prevent a start,
 * each with a remedy.
 */
export async function readStreamSecurity(
  files: StreamSecurityFiles,
  nowMs: number,
): Promise<{ readonly security: StreamSecurity; readonly doubts: readonly string[] }> {
  const { certificate, key, authority } = files;
  const security = {
    certificate: await operatorFiles.readText(certificate, 'PEER_TLS'),
    key: await operatorFiles.readText(key, 'PEER_TLS'),
    authority: await operatorFiles.readText(authority, 'PEER_TLS'),
  };
  const authorities = parseCertificates(security.authority, `--peer-tls-ca ${authority}`);
  const chain = parseCertificates(security.certificate, `--peer-tls-cert ${certificate}`);
  checkKey(security.key, chain[0], `--peer-tls-key ${key}`);
  return { security, doubts: new Authority(authorities, chain).doubts(nowMs) };
}
