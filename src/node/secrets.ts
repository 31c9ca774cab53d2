// Reads the keys of --key-file. Its content is never logged.
import { TimbalaError } from '../base/index.ts';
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
