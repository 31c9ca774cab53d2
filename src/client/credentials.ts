// How a command logs in at a node: by a name and a password in its address, by a token, or by the key. No error quotes a secret.
import { KeyCredentials } from '../access/index.ts';
import { TimbalaError } from '../base/index.ts';
import { keysIn, NodeHashes, readTextSync, SystemClock } from '../node/index.ts';
import { type Environment, keyFileNames, tokenVariables } from './variables.ts';

export interface Credentials {
  readonly kind: 'password' | 'token' | 'key';
  /** Where the operator has given them, if that is not the address. */
  readonly source?: string;
  /** The value of the header. A file is read each time, because a JWT may expire during a long import. Throws CLUSTER_NOT_REACHED. */
  authorization(): string;
}

const mistake = (what: string): TimbalaError => new TimbalaError('CLUSTER_NOT_REACHED', what);

function ofToken(source: string, read: () => string): Credentials {
  const authorization = (): string => {
    const token = read()
      .trim()
      .replace(/^Bearer +/i, '');
    if (/^[\x21-\x7e]+$/.test(token)) return `Bearer ${token}`;
    throw mistake(
      `${source} ${token === '' ? 'is empty' : 'has spaces, lines or other characters'}; it must hold one token and nothing else`,
    );
  };
  // A mistake shows before the command does anything.
  authorization();
  return { kind: 'token', source, authorization };
}

/** `namedBy`: where the path comes from. A variable may have been set long ago. */
function readNamed(path: string, namedBy: string): string {
  try {
    return readTextSync(path, 'CLUSTER_NOT_REACHED');
  } catch (error) {
    throw error instanceof TimbalaError ? mistake(`${error.fields.what}; ${namedBy} names this file`) : error;
  }
}

const ofTokenFile = (path: string, namedBy: string): Credentials => ofToken(path, () => readNamed(path, namedBy));

/** Throws GOSSIP_KEY. */
function ofKeyFile(path: string, namedBy: string): Credentials {
  const keys = keysIn(readNamed(path, namedBy), path);
  const credentials = new KeyCredentials(new NodeHashes(), () => keys);
  const clock = new SystemClock();
  return { kind: 'key', source: path, authorization: () => `Bearer ${credentials.make(clock.nowMs())}` };
}

/**
 * `pair` is the decoded `NAME:PASSWORD` of the URL. The address wins over the variables, because the two nodes of a comparison may need
 * different logins. The key comes last. Undefined if none is given. Throws CLUSTER_NOT_REACHED.
 */
export function credentialsOf(url: URL, pair: string, environment: Environment): Credentials | undefined {
  const named = url.searchParams.get('token_file');
  if (named !== null && pair !== ':')
    throw mistake('the address of the node has both a password and token_file; give only one');
  if (named !== null) return ofTokenFile(named, 'token_file');
  if (pair !== ':') return { kind: 'password', authorization: () => `Basic ${Buffer.from(pair).toString('base64')}` };
  const text = environment[tokenVariables.text];
  const path = environment[tokenVariables.file];
  if (text && path) throw mistake(`both ${tokenVariables.text} and ${tokenVariables.file} are set; set only one`);
  if (path) return ofTokenFile(path, tokenVariables.file);
  if (text) return ofToken(tokenVariables.text, () => text);
  const keyFile = url.searchParams.get(keyFileNames.parameter);
  if (keyFile !== null) return ofKeyFile(keyFile, '--key-file');
  const keyPath = environment[keyFileNames.variable];
  return keyPath ? ofKeyFile(keyPath, keyFileNames.variable) : undefined;
}
