// `timbala key` and `timbala token`. Secrets are made here, and a node learns only the hash of a token.
import { checkedToken, type StoredToken, tokenPrefix } from '../access/index.ts';
import { tableRows, TimbalaError } from '../base/index.ts';
import { createSecretFile, NodeHashes, readGossipKeys } from '../node/index.ts';
import type { Random } from '../ports/index.ts';
import type { KeyCommand, TokenCommand, TokenCreation } from './access-arguments.ts';
import { askApi, type AskedNode, nodeAt } from '../client/index.ts';

export interface AccessCommandPorts {
  readonly random: Random;
  print(text: string): void;
  tell(text: string): void;
}

const secretBytes = 32;

/** Throws FILE_NOT_WRITTEN, and GOSSIP_KEY if the file exists but has no key. */
export async function runKeyCommand({ path }: KeyCommand, { random, print }: AccessCommandPorts): Promise<void> {
  if (createSecretFile(path, `${secretOf(random).toString('base64')}\n`)) return print(`Wrote a new key to ${path}.\n`);
  await readGossipKeys(path);
  print(`${path} has a key already, which is kept.\n`);
}

function secretOf(random: Random): Buffer {
  const secret = Buffer.alloc(secretBytes);
  random.fill(secret);
  return secret;
}

/** Throws CLUSTER_NOT_REACHED, FILE_NOT_WRITTEN, and the errors of the node. */
export async function runTokenCommand(command: TokenCommand, ports: AccessCommandPorts): Promise<void> {
  const node = nodeAt(command.httpAddress);
  if (command.action === 'create') return create(command, node, ports);
  if (command.action === 'list') {
    const tokens = await askApi<StoredToken[]>(node, 'admin/tokens', undefined, 'admin');
    if (tokens.length === 0) return ports.tell('There are no tokens, besides any in the web configuration file.\n');
    return ports.print(`${(command.isYaml ? yamlRows(tokens) : tokenRows(tokens)).join('\n')}\n`);
  }
  const { name } = command;
  const form = new URLSearchParams({ name });
  const { missedBy, uncheckedMembers = [] } = await askApi<{ missedBy: string[]; uncheckedMembers?: string[] }>(
    node,
    'admin/tokens/revoke',
    form,
    'admin',
  );
  ports.print(`Revoked the token ${name}.\n`);
  if (missedBy.length > 0)
    ports.tell(
      `These members did not respond, and accept it until they reach another member: ${missedBy.join(', ')}.\n`,
    );
  if (uncheckedMembers.length > 0)
    ports.tell(
      `If these members have a web configuration file, check that it lacks the token: ${uncheckedMembers.join(', ')}.\n`,
    );
}

async function create(
  { name, roles, tenants, output }: TokenCreation,
  node: AskedNode,
  ports: AccessCommandPorts,
): Promise<void> {
  const secret = tokenPrefix + secretOf(ports.random).toString('hex');
  const { sha256 } = checkedToken({
    name,
    roles,
    sha256: new NodeHashes().plain(secret),
    ...(tenants.length > 0 && { tenants }),
  });
  // The file comes first, because a token whose secret can't be saved would only block its name.
  const removeFile = output === undefined ? () => {} : createSecretFile(output, secret);
  if (!removeFile)
    throw new TimbalaError('FILE_NOT_WRITTEN', `${output} exists; choose another --output. No token was created`);
  const form = new URLSearchParams({ name, sha256 });
  for (const role of roles) form.append('role', role);
  for (const tenant of tenants) form.append('tenant', tenant);
  try {
    await askApi(node, 'admin/tokens/create', form, 'admin');
  } catch (error) {
    removeFile();
    throw error;
  }
  if (output === undefined) ports.print(`${secret}\n`);
  else ports.print(`Wrote the token ${name} to ${output}.\n`);
}

export const tokenRows = (tokens: readonly StoredToken[]): string[] =>
  tableRows([
    ['NAME', 'ROLES', 'TENANTS'],
    ...tokens.map(({ name, roles, tenants }) => [name, roles.join(), tenants?.join() ?? '']),
  ]);

/** JSON is YAML too, and quotes what needs it. */
const yamlRows = (tokens: readonly StoredToken[]): string[] => [
  'timbala:',
  '  tokens:',
  ...tokens.map((token) => `    - ${JSON.stringify(token, undefined, 1).replaceAll(/\n */g, ' ')}`),
];
