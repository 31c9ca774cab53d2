// The environment variables that tell a command where its node is, and how to authenticate there.

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Address of the node with its log-in. Other users of the machine can't see environment variables, unlike the command
 * line.
 */
export const httpAddressVariable = 'TIMBALA_HTTP_ADDR';

/** A bearer token, in place of a name and a password in the address. */
export const tokenVariables = { text: 'TIMBALA_TOKEN', file: 'TIMBALA_TOKEN_FILE' } as const;

/** The key of the node makes a command an admin. The flag --key-file becomes this parameter of the node's address. */
export const keyFileNames = { variable: 'TIMBALA_KEY_FILE', parameter: 'cluster_key_file' } as const;

/** The files for a node with HTTPS, by the parameters of its address that replace them. */
export const tlsVariables = {
  ca_file: 'TIMBALA_NODE_CA_FILE',
  cert_file: 'TIMBALA_CLIENT_CERT_FILE',
  key_file: 'TIMBALA_CLIENT_KEY_FILE',
} as const;
